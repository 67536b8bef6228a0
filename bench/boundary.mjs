// Measures what an untrusted caller costs, compared with an ordinary one. With --checkout, it compares the
// boundary of another built checkout with ours instead, for untrusted callers if you add --untrusted.
//
//   node bench/boundary.mjs [--untrusted] [--checkout DIR] [--only call,broadcasts] [--rounds 3] [--ms 1000]
import { beam, bridge, cluster, compare, options, print, RECOMMENDED, ROWS } from "./measure.mjs";

const { figures } = ROWS.callers;
const rows = [
  ROWS.call,
  ROWS.callers,
  { id: "functions", title: "function calls, 64 at a time", command: "function 64 64", figures },
  { id: "terms", title: "calls with a 2 KB term, 64 at a time", command: "call 64", figures },
  { id: "orders", title: "function calls with 40 Ecto rows, 64 at a time", command: "orders 64 40", figures },
  { id: "broadcasts", title: "broadcasts of 64 bytes", command: "broadcasts 64", figures },
  { id: "large", title: "broadcasts of a 2 KB term", command: "broadcasts", figures },
];

/** The atoms in the source's messages. */
const ATOMS =
  "ask up count message type order owner ref total serial id flags undefined timeout items sku qty price tags new discount at".split(
    " ",
  );

const ORDER_ATOMS =
  "__meta__ schema source state loaded prefix context status open email customer_id customer __owner__ __field__ __cardinality__ one inserted_at updated_at Shop.Order".split(
    " ",
  );
const STRUCTS = ["Shop.Order", "Ecto.Schema.Metadata", "Ecto.Association.NotLoaded"];

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const other = options.checkout?.[0];
const untrusted = { untrusted: true, atoms: [...ATOMS, ...ORDER_ATOMS], structs: STRUCTS };
const keys = options.untrusted ? untrusted : {};
const subjects = await Promise.all(
  other === undefined
    ? [isthmus("ordinary", "first", {}), isthmus("untrusted", "second", untrusted)]
    : [isthmus(other, "first", keys, other), isthmus("this checkout", "second", keys)],
);
print(await compare(source, subjects, rows, true));

async function isthmus(title, name, keys, checkout) {
  const clusters = { a: { ...cluster("a", name), ...keys }, b: cluster("b", name) };
  const groups = [{ from: "a", to: "b", phoenix_pubsub: "Bench", topics: "orders:*" }];
  const orders = { from: "a", to: "b", function: "isthmus_bench:count/1", nodes: "b*", structs: STRUCTS };
  const routes = [...RECOMMENDED.routes, orders];
  const { pid } = await bridge(name, { clusters, groups, ...RECOMMENDED, routes }, checkout);
  return { title, way: clusters.a.node, pids: [pid] };
}
