import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll } from "vitest";
import { root } from "../support/pages.ts";

export const EXAMPLE = join(root, "examples/service/");

/** Prepares a home folder for the programs of examples/service, and returns their environment. */
export function exampleEnvironment() {
  const home = mkdtempSync(join(tmpdir(), "isthmus-service-"));
  const environment = {
    HOME: home,
    XDG_CACHE_HOME: home,
    ERL_LIBS: home,
    LC_ALL: "C.UTF-8",
    ERL_FLAGS: "+S 1 +sbwt none",
  };
  const run = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { env: { ...process.env, ...environment } });

  beforeAll(async () => {
    // With a Phoenix.PubSub in its path, the shop does not download one.
    const ebin = join(home, "pubsub/ebin");
    mkdirSync(ebin, { recursive: true });
    await run("elixirc", "-o", ebin, join(root, "test/groups/elixir/pubsub.exs"));
    // Two nodes of one service would otherwise compile the Mix package into one folder at once.
    const load = (name: string) =>
      run("elixir", "-r", `${EXAMPLE}service.exs`, "-e", `Service.load_package(:${name})`);
    await Promise.all(["shop", "pricing"].map(load));
  });
  afterAll(() => rmSync(home, { recursive: true, force: true }));
  return environment;
}
