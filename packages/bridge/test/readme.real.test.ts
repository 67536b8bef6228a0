import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { afterEach, expect, it, vi } from "vitest";
import { freePort } from "../../../test/support/epmd.ts";

const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8");
const examples = [...readme.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, example]) => example!);

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Runs an example on free ports. @returns its output */
async function run(example: string, ports: Readonly<Record<number, number>>): Promise<unknown[][]> {
  let text = example;
  for (const [written, free] of Object.entries(ports)) text = text.replace(written, String(free));
  const file = new URL(`readme-example-${process.pid}-${examples.indexOf(example)}.ts`, import.meta.url);
  const printed = vi.spyOn(console, "log").mockImplementation(() => undefined);
  vi.spyOn(console, "info").mockImplementation(() => undefined);
  writeFileSync(file, `${text}export {};\n`);
  try {
    await import(/* @vite-ignore */ file.href);
  } finally {
    rmSync(file);
  }
  return printed.mock.calls;
}

it("the examples in the README are short enough to read", () => {
  for (const example of examples) expect(example.split("\n").length).toBeLessThanOrEqual(20);
});

it("the first example in the README runs and prints its output", async () => {
  vi.stubEnv("SHOP_COOKIE", "a");
  vi.stubEnv("BILLING_COOKIE", "b");
  expect(await run(examples[0]!, { 4370: await freePort(), 4371: await freePort() })).toEqual([[2]]);
});
