// Measures how many calls and one-way messages of several sizes a strict bridge carries per second of CPU time.
//
//   node bench/capacity.mjs [--rounds 3] [--ms 1000]
import { beam, bridge, cluster, measure, print, RECOMMENDED, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

const SIZES = { "100 B": 100, "1 KiB": 1024, "10 KiB": 10_240, "100 KiB": 102_400, "1 MiB": 1_048_576 };
/** With few callers, the bridge wakes up for almost every signal. A saturated one reads many at once. */
const MAX_CALLERS = 2000;
const MAX_BYTES_IN_FLIGHT = 16 * 2 ** 20;

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const clusters = { a: cluster("a", "bridge"), b: cluster("b", "bridge") };
const { pid } = await bridge("bridge", { boundary: "strict", clusters, ...RECOMMENDED });
const subject = { way: clusters.a.node, pids: [pid] };
await source.ask(`up ${subject.way} 0`);

const rows = [];
for (const [title, size] of Object.entries(SIZES)) {
  const callers = Math.min(MAX_CALLERS, Math.floor(MAX_BYTES_IN_FLIGHT / size));
  const rates = [];
  for (const command of [`function ${callers} ${size}`, `call ${callers} ${size}`, `messages ${size}`]) {
    const [rounds] = await turns([subject], (_, ms) => measure(source, subject, command, ms));
    rates.push(rounds.map(({ count, cpu }) => (count * 1e6) / cpu));
  }
  rows.push([title, ...rates.map(spread), spread(rates.at(-1).map((rate) => (rate * size) / 2 ** 20))]);
}
print(
  table(
    [
      "size",
      "function calls per second",
      "GenServer calls per second",
      "one-way messages per second",
      "MiB/s one way",
    ],
    rows,
  ),
);
