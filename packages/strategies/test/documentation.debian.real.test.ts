import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Beam, startBeam } from "../../../test/support/beam.ts";
import { type Epmd, startEpmd } from "../../../test/support/epmd.ts";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const program = /```ts\n([\s\S]*?)```/.exec(read("../README.md"))?.[1] as string;
const modules = Array.from(
  read("../../../docs/guides/discovery.md").matchAll(/```js\n([\s\S]*?)```/g),
  ([, code]) => code!,
);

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

/** Runs a program that exits by itself. @returns its first output */
async function run(name: string, text: string): Promise<unknown> {
  const file = new URL(`${name}-${process.pid}.ts`, import.meta.url);
  const printed = vi.spyOn(console, "log").mockImplementation(() => undefined);
  writeFileSync(file, text);
  try {
    await import(/* @vite-ignore */ file.href);
    return printed.mock.calls[0]?.[0];
  } finally {
    rmSync(file);
    printed.mockRestore();
  }
}

it("the program in the README connects to a BEAM and prints what it says", async () => {
  expect(await run("readme", program)).toEqual([beam.node]);
});

it("the page of discovery has a module for custom", () => expect(modules).toHaveLength(1));

it.each(modules)("a module for custom finds a BEAM: %s", async (code) => {
  const name = `custom-${modules.indexOf(code)}`;
  const file = new URL(`${name}-${process.pid}.js`, import.meta.url);
  writeFileSync(file, code.replace(/10\.0\.0\.\d+/g, "127.0.0.1"));
  const options = JSON.stringify({ module: file.href });
  const text = program.replace(/epmd\(\{.*?\}\)/, () => `custom(${options})`);
  try {
    expect(await run(name, `import { custom } from "@isthmus/strategies/custom";\n${text}`)).toEqual([
      beam.node,
    ]);
  } finally {
    rmSync(file);
  }
});
