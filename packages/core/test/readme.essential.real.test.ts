import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { inspect } from "node:util";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Beam, startBeam } from "../../../test/support/beam.ts";
import { type Epmd, startEpmd } from "../../../test/support/epmd.ts";
import type { HiddenNode } from "../src/index.ts";

const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8");
const [call, serve, test] = Array.from(readme.matchAll(/```js\n([\s\S]*?)```/g), ([, program]) => program!);

let epmd: Epmd;
let beam: Beam;
beforeAll(async () => {
  epmd = await startEpmd();
  vi.stubEnv("ERL_EPMD_PORT", String(epmd.port));
  vi.stubEnv("COOKIE", "secret");
  beam = await startBeam({ name: "shop1@127.0.0.1", cookie: "secret", epmdPort: epmd.port });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await beam.stop();
  await epmd.stop();
});

/** Runs a program of the README. @returns its node, and what it printed */
async function run(program: string | undefined): Promise<{ node: HiddenNode; printed: unknown[][] }> {
  const file = new URL(`readme-example-${process.pid}.mjs`, import.meta.url);
  const log = vi.spyOn(console, "log").mockImplementation(() => undefined);
  writeFileSync(file, `${program}export { node };\n`);
  try {
    const { node } = await import(/* @vite-ignore */ `${file.href}?${program?.length}`);
    return { node, printed: log.mock.calls };
  } finally {
    rmSync(file);
    log.mockRestore();
  }
}

it("the first program calls a server on a BEAM and prints what it says", { tags: ["long"] }, async () => {
  await beam.eval(`register('Elixir.MyApp.Orders', spawn(fun() ->
    receive {'$gen_call', From, {place, Item, Count}} -> gen_server:reply(From, {ok, Item, Count}) end
  end))`);
  expect((await run(call)).printed.flat().map((term) => inspect(term))).toEqual(['{ok, <<"book">>, 2}']);
});

it("the second program serves a BEAM", async () => {
  const { node } = await run(serve);
  expect(await beam.eval(`gen_server:call({'Elixir.MyApp.Adder', '${node.name}'}, [1, 2, 39])`)).toBe("42");
  await node.close();
});

it("the third program tests without a BEAM", async () => {
  expect((await run(test)).printed).toEqual([[42]]);
});
