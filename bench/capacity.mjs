// Measures what users run: the standalone binary with the starter's file, called through Isthmus.Pool. It
// prints how many calls and casts of several sizes the bridge carries per second of CPU time, and its memory.
//
//   node bench/capacity.mjs [--rounds 3] [--ms 1000]
import { setTimeout as sleep } from "node:timers/promises";
import { cpuOf, memoryMib, print, turns } from "./measure.mjs";
import { startStarter } from "./starter-scene.mjs";
import { spread, table } from "./table.mjs";

/**
 * Each request, and how many are in flight. With few callers, the bridge wakes up for almost every signal.
 */
const REQUESTS = {
  "1 Ecto row": ["rows 1", 1000],
  "4 Ecto rows": ["rows 4", 1000],
  "40 Ecto rows": ["rows 40", 200],
  "binary of 100 B": ["binary 100", 1000],
  "binary of 10 KiB": ["binary 10240", 1000],
  "binary of 1 MiB": ["binary 1048576", 16],
};

const { shop, startBridge } = await startStarter();
const { pid } = await startBridge();

await sleep(10_000);
const idleMib = memoryMib([pid], "VmRSS");

const rows = [];
for (const [title, [request, width]] of Object.entries(REQUESTS)) {
  const rates = [];
  for (const kind of ["function", "call", "cast"]) {
    const [rounds] = await turns([shop], async (_, ms) => {
      const before = cpuOf([pid]);
      const count = Number(await shop.ask(`${kind} ${request} ${width} ${ms}`));
      return { count, cpu: cpuOf([pid]) - before };
    });
    rates.push(spread(rounds.map(({ count, cpu }) => (count * 1e6) / cpu)));
  }
  rows.push([title, ...rates]);
}

const heads = [
  "request",
  "function calls per second",
  "GenServer calls per second",
  "GenServer casts per second",
];
const memory = `The bridge's resident memory was ${idleMib.toFixed(0)} MiB when idle, and at most ${memoryMib([pid]).toFixed(0)} MiB.`;
print(`${table(heads, rows)}\n\n${memory}`);
