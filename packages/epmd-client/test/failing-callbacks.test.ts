import { listNames, register, startEpmdServer } from "@isthmus/epmd-client";
import { expect, it, onTestFinished } from "vitest";
import { FAILURES, failingLogger } from "../../../test/support/failures.ts";

it.each(FAILURES)(
  "a registration is restored although its listener and logger each %s",
  async (_how, fail) => {
    const logger = failingLogger(fail);
    const first = await startEpmdServer({ port: 0, logger });
    const epmd = { host: "127.0.0.1", port: first.port };
    const retry = { firstMs: 10, maxMs: 10 };
    const registration = await register({ name: "js", port: 5000, epmd, retry, logger, onChange: fail });
    onTestFinished(() => registration.close());

    await first.close();
    const second = await startEpmdServer({ port: epmd.port, logger });
    onTestFinished(() => second.close());
    await expect.poll(() => listNames(epmd)).toMatchObject({ nodes: [{ name: "js" }] });
  },
);
