// Measures how many calls and one-way messages of several sizes a bridge carries per second of CPU time.
//
//   node bench/capacity.mjs [--rounds 3] [--ms 1000]
import { beam, bridge, cluster, HOST, measure, print, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

const SIZES = { "100 B": 100, "1 KiB": 1024, "10 KiB": 10_240, "100 KiB": 102_400, "1 MiB": 1_048_576 };

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const clusters = { a: cluster("a", "bridge"), b: cluster("b", "bridge") };
const routes = [{ from: "a", to: "b", name: "bench", node: `b1@${HOST}` }];
const { pid } = await bridge("bridge", { clusters, routes });
const subject = { way: clusters.a.node, pids: [pid] };
await source.ask(`up ${subject.way} 0`);

const rows = [];
for (const [title, size] of Object.entries(SIZES)) {
  const cells = [];
  for (const command of [`call 16 ${size}`, `messages ${size}`]) {
    const [rounds] = await turns([subject], (_, ms) => measure(source, subject, command, ms));
    const rates = rounds.map(({ count, cpu }) => (count * 1e6) / cpu);
    cells.push(spread(rates), spread(rates.map((rate) => (rate * size) / 2 ** 20)));
  }
  rows.push([title, ...cells]);
}
print(table(["size", "calls per second", "MiB/s each way", "one-way messages per second", "MiB/s"], rows));
