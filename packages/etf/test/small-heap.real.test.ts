import { execFileSync } from "node:child_process";
import { totalmem } from "node:os";
import { expect, it } from "vitest";

const CODEC = new URL("../dist/index.js", import.meta.url).href;

/** Evaluates an expression in a program whose heap has 64 MiB. Returns its value, or the error's code. */
function outcomeOf(expression: string, flags = ["--max-old-space-size=64"]): string {
  const program = `import { decode, inspectTerm, parseTerm } from "${CODEC}";
    import { deflateSync } from "node:zlib";
    const word = (value) => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
    const compressed = (body) => Buffer.concat([Buffer.of(131, 80), word(body.length), deflateSync(body)]);
    const list = (count, one) =>
      Buffer.concat([Buffer.of(108), word(count), Buffer.alloc(count * one.length, one), Buffer.of(106)]);
    try { console.log(${expression}); } catch (error) { console.log(error.code); }`;
  const args = [...flags, "--input-type=module", "-e", program];
  return execFileSync(process.execPath, args, { encoding: "utf8" }).trim();
}

it.each([
  ["decode(compressed(list(3e6, Buffer.of(106))))", "ETF_MEMORY_LIMIT"],
  ["decode(compressed(list(16e6, Buffer.of(97, 1))))", "ETF_MEMORY_LIMIT"],
  ["decode(compressed(list(5e6, Buffer.of(97, 1)))).length", "5000000"],
  ["inspectTerm(Buffer.alloc(4e6, 'a\\n')).length", "6000006"],
  ["inspectTerm(Array(2e6).fill(0)).length", "6000000"],
  [`parseTerm('<<"' + "a".repeat(4e6) + '">>').length`, "4000000"],
  [`parseTerm("<<" + Array(6000).fill("0:99999") + ">>")`, "ETF_TEXT_INVALID"],
  [`parseTerm("16#" + "f".repeat(3e5)) === (1n << 1_200_000n) - 1n`, "true"],
])("with a small heap, %s gives %s", (expression, outcome) => {
  expect(outcomeOf(expression)).toBe(outcome);
});

const TOO_LARGE = "decode(compressed(list(6e6, Buffer.of(106))))";
const MEMORY = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);

it.each([
  [[`--max-old-space-size-percentage=${((100 * 2 ** 26) / MEMORY).toFixed(4)}`]],
  [["--max-heap-size=128"]],
  [["--max-heap-size=160", "--max-semi-space-size=32"]],
])("a term that is too large is refused with %s", (flags) => {
  expect(outcomeOf(TOO_LARGE, flags)).toBe("ETF_MEMORY_LIMIT");
});

it("a term that is too large is refused in a thread with its own limit", () => {
  const thread = `import("${CODEC}").then(({ decode }) => decode(require("node:worker_threads").workerData))`;
  const options =
    "{ eval: true, execArgv: [], workerData: compressed(list(6e6, Buffer.of(106))), resourceLimits: { maxOldGenerationSizeMb: 64 } }";
  const worker = `new (await import("node:worker_threads")).Worker(${JSON.stringify(thread)}, ${options})`;
  expect(outcomeOf(`(await (await import("node:events")).once(${worker}, "error"))[0].code`, [])).toBe(
    "ETF_MEMORY_LIMIT",
  );
});

it("the check leaves V8's flags alone", () => {
  const tag = `(await import("node:v8")).cachedDataVersionTag()`;
  const refusal = `await Promise.try(() => ${TOO_LARGE}).catch(({ code }) => code)`;
  expect(outcomeOf(`[${tag}, ${refusal}, ${tag}].join()`)).toMatch(/^(\d+),ETF_MEMORY_LIMIT,\1$/);
});
