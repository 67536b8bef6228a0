// Measures the cost of the strict boundary against the standard one.
// With --checkout, it compares the standard boundary of another built checkout with ours instead.
//
//   node bench/boundary.mjs [--checkout DIR] [--only call,broadcasts] [--rounds 3] [--ms 1000]
import { beam, bridge, cluster, compare, HOST, options, print, ROWS } from "./measure.mjs";

const { figures } = ROWS.callers;
const rows = [
  ROWS.call,
  ROWS.callers,
  { id: "terms", title: "calls with a 2 KB term, 64 at a time", command: "call 64", figures },
  { id: "broadcasts", title: "broadcasts of 64 bytes", command: "broadcasts 64", figures },
  { id: "large", title: "broadcasts of a 2 KB term", command: "broadcasts", figures },
];

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const other = options.checkout?.[0];
const subjects = await Promise.all([
  isthmus(other ?? "standard", "first", undefined, other),
  other === undefined ? isthmus("strict", "second", "strict") : isthmus("this checkout", "second"),
]);
print(await compare(source, subjects, rows, true));

async function isthmus(title, name, boundary, checkout) {
  const clusters = { a: cluster("a", name), b: cluster("b", name) };
  const routes = [{ from: "a", to: "b", name: "bench", node: `b1@${HOST}` }];
  const groups = [{ from: "a", to: "b", phoenix_pubsub: "Bench", topics: "orders:*" }];
  // The nodes use plain messages to find each other and to count what has arrived.
  const policy = [
    { action: "allow", from: "a", to: "b", names: "bench", operations: "info" },
    { action: "allow", from: "b", to: "a", pid: true, operations: "info" },
  ];
  const { pid } = await bridge(name, { boundary, clusters, routes, groups, policy }, checkout);
  return { title, way: clusters.a.node, pids: [pid] };
}
