import { silentLogger } from "@isthmus/wire/internal";
import { expect, it } from "vitest";
import { discoverOnce } from "../src/discover-once.ts";

it("reports the first failure while it keeps trying, and then gives the answer", async () => {
  const events: string[] = [];
  const resolver = async () => {
    if (events.length === 0) throw new Error("down");
    return ["10.0.0.1"];
  };
  const config = { query: "app.test", resolver, polling_interval: 100 };
  const { answer } = await discoverOnce(
    { strategy: "dns-poll", config },
    {
      self: "app@10.0.0.9",
      timeoutMs: 30_000,
      logger: silentLogger,
      onFailure: ({ code }) => events.push(code),
    },
  );
  expect(events).toEqual(["DISCOVERY_FAILED"]);
  expect(answer).toMatchObject({ ok: true, nodes: ["app@10.0.0.1"] });
});
