// Runs histories and reports the violations. run.mjs bundles this file with the simulated network, and documents the arguments.
import { createHash } from "node:crypto";
import { parseArgs } from "node:util";
import { DEFAULT_CONNECTION_LIMITS } from "@isthmus/core";
import { SIZES } from "@isthmus/core/internal";
import { check } from "./checker.ts";
import { History, type Violation } from "./history.ts";
import { PoolWorld } from "./pool-world.ts";
import { seedRandom } from "./random.ts";
import { simulateTime } from "./time.ts";
import { World } from "./world.ts";

/** How many of the last lines before a violation are printed. */
const TRACE_LINES = 40;

const { values, positionals } = parseArgs({
  options: { trace: { type: "boolean" }, digest: { type: "boolean" }, pool: { type: "boolean" } },
  allowPositionals: true,
});
const [first, last = first] = positionals.map(Number);
const seeds = positionals[0].includes(",")
  ? positionals[0].split(",").map(Number)
  : Array.from({ length: last - first + 1 }, (_, i) => first + i);
const print = (line: string) => process.stdout.write(`${line}\n`);

simulateTime();
// Every failed dial makes several errors, and capturing their stacks is slow.
if (values.trace) History.print = print;
else Error.stackTraceLimit = 0;
Object.assign(SIZES, { largeTermBytes: 400, stepUnits: 48, fragmentBytes: 300, writeBytes: 300 });
Object.assign(DEFAULT_CONNECTION_LIMITS, { highWaterBytes: 1200 });

let world: World | PoolWorld;
const crashed = (error: Error) => world.history.violate("no crash", error.stack);
process.on("uncaughtException", crashed).on("unhandledRejection", crashed);
// A run that ends before its summary has failed.
process.exitCode = 2;

function report(seed: number, { rule, text, about, step }: Violation): void {
  const { history, topology } = world;
  const isRelevant = (line) =>
    line.about.length === 0 || line.about.some((one) => one && about.includes(one));
  const lines = values.trace ? [] : history.trace.slice(0, step).filter(isRelevant).slice(-TRACE_LINES);
  print(`\nSeed ${seed} violates "${rule}": ${text}\n  ${JSON.stringify(topology)}`);
  for (const line of lines) print(`  ${line.at.toFixed(1).padStart(7)} ms  ${line.text()}`);
}

const seedsByRule = new Map<string, number[]>();
let [failed, signals] = [0, 0];
for (const seed of seeds) {
  seedRandom(seed);
  world = values.pool ? new PoolWorld() : new World();
  await world.run().catch(crashed);
  const judged = world instanceof PoolWorld ? [] : check(world);
  const left = judged.length + world.history.violations.length === 0 ? await world.leftovers() : 0;
  if (left > 0) world.history.violate("no leak", `the bridge still remembers ${left} relations`);
  await world.stop().catch(crashed);
  const violations = [...world.history.violations, ...judged];
  for (const rule of new Set(violations.map((one) => one.rule))) {
    if (!seedsByRule.has(rule))
      report(
        seed,
        violations.find((one) => one.rule === rule),
      );
    seedsByRule.set(rule, [...(seedsByRule.get(rule) ?? []), seed]);
  }
  if (violations.length > 0) failed++;
  signals += world.history.sent.length;
  if (values.digest) {
    const lines = world.history.trace.map((line) => `${line.at} ${line.text()}`);
    print(`${seed} ${createHash("sha256").update(lines.join("\n")).digest("hex")}`);
  }
}
for (const [rule, failing] of seedsByRule)
  print(`"${rule}": ${failing.length} seeds, first ${failing.slice(0, 12).join(" ")}`);
print(`${seeds.length} histories, ${signals} signals, ${failed} with a violation`);
process.exitCode = failed === 0 ? 0 : 1;
