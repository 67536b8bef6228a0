// The promise: a real node's result satisfies the generated type, and returns equal inside a received list.
// Each value that arrives is written out as a TypeScript expression, and the compiler judges it.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { kindOf, Tuple } from "@isthmus/etf";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ElixirNodes } from "../../../../test/support/elixir-node.ts";
import { beamFiles, generateTypes } from "../../../isthmus/src/types/generate.ts";
import { originOf } from "../../src/values/memory.ts";
import { DECLARATIONS, samples } from "./specs.ts";

const root = fileURLToPath(new URL("../../../../", import.meta.url));
const folder = join(root, `.test-cache/typed-results-${process.pid}`);
const ebin = join(folder, "lib/shop/ebin");
const SAMPLES = await samples(Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1), 150);
let nodes: ElixirNodes;

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

beforeAll(async () => {
  mkdirSync(ebin, { recursive: true });
  const functions = SAMPLES.map(
    ({ type, value }, i) => `@spec f${i}() :: ${type}\ndef f${i}, do: keep(${value})`,
  );
  const source = `defmodule Shop do
    ${DECLARATIONS}
    ${functions.join("\n")}
    def kept?(value), do: value === :persistent_term.get(Shop)
    defp keep(value), do: tap(value, &:persistent_term.put(Shop, &1))
  end`;
  execFileSync("elixirc", ["-o", ebin, write("shop.ex", source)], { stdio: "pipe" });

  nodes = await ElixirNodes.start();
  const script = write("node.exs", 'IO.puts("ready"); Process.sleep(:infinity)');
  await nodes.node("shop@127.0.0.1", script, "biscuit", ["-pa", ebin]);
});
afterAll(async () => {
  await nodes?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function expressionOf(value: unknown): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (value instanceof Date) return "new Date()";
  if (value instanceof Uint8Array) return "Buffer.of()";
  if (Array.isArray(value))
    return originOf(value) instanceof Tuple
      ? `tuple([${value.map(expressionOf)}])`
      : `list([${value.map(expressionOf)}])`;
  if (value instanceof Set) return `set([${[...value].map(expressionOf)}])`;
  if (value instanceof Map)
    return `map([${[...value].map(([key, part]) => `[${keyOf(key)}, ${expressionOf(part)}]`)}])`;
  if (kindOf(value) !== undefined) return `({} as etf.${value.constructor.name})`;
  return `{${Object.entries(value).map(([name, part]) => `${JSON.stringify(name)}: ${expressionOf(part)}`)}}`;
}

/** The keys of a `Map` stay terms. */
const keyOf = (key: unknown): string => (kindOf(key) === undefined ? "undefined" : "({} as etf.Term)");

/** Each helper gives its contents their narrowest type. */
const PRELUDE = `import type * as etf from "@isthmus/etf";
import type { TupleOf } from "@isthmus/client";
import type { Modules } from "./shop.js";
declare function tuple<const Elements extends unknown[]>(elements: Elements): TupleOf<Elements>;
declare function list<const Elements extends unknown[]>(elements: Elements): Elements[number][];
declare function set<const Element>(elements: Element[]): Set<Element>;
declare function map<const Entries extends [etf.Term, unknown][]>(entries: Entries): Map<etf.Term, Entries[number][1]>;`;

it.each(["elixir", "erlang"] as const)("with the profile %s", async (profile) => {
  await using shop = await nodes.connect("shop@127.0.0.1", { profile });
  const lines = PRELUDE.split("\n");
  for (const [i, { type }] of SAMPLES.entries()) {
    const value = await shop.call("Shop", `f${i}`, []);
    expect(await shop.call("Shop", "kept?", [value]), type).toBe(true);
    lines.push(
      `export const v${i}: ReturnType<Modules["Shop"]["f${i}"]> = ${expressionOf(value)}; // ${type}`,
    );
  }

  write("shop.ts", (await generateTypes(beamFiles([ebin], []), profile)).text);
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: "nodenext",
    types: ["node"],
    paths: { "@isthmus/etf": [join(root, "packages/etf/dist/index.d.ts")] },
  };
  write("tsconfig.json", JSON.stringify({ compilerOptions, files: [write("values.mts", lines.join("\n"))] }));
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const { stdout, status } = spawnSync(process.execPath, [tsc, "--pretty", "false"], {
    cwd: folder,
    encoding: "utf8",
  });

  const wrong = Array.from(stdout.matchAll(/^values\.mts\((\d+)/gm), ([, line]) => lines[Number(line) - 1]);
  expect([...new Set(wrong)]).toEqual([]);
  expect([stdout, status]).toEqual(["", 0]);
});
