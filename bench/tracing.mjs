// Measures the cost of tracing, with bridges that sample no calls, 1 % of the calls and all calls.
// A collector in this process receives the spans. --checkout adds a column for the bridge of another built
// checkout.
//
//   node bench/tracing.mjs [--checkout DIR] [--only call,callers] [--rounds 3] [--ms 1000]
import { once } from "node:events";
import { createServer } from "node:http";
import { beam, bridge, cluster, compare, HOST, options, print, RECOMMENDED, ROWS } from "./measure.mjs";

let spans = 0;
const collector = createServer(async (request, response) => {
  const chunks = await request.toArray();
  spans += Buffer.concat(chunks).toString("latin1").split('"startTimeUnixNano"').length - 1;
  response.end("{}");
});
await once(collector.listen(0, HOST), "listening");
const otlp = `http://${HOST}:${collector.address().port}`;

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const subjects = await Promise.all([
  ...(options.checkout?.slice(0, 1) ?? []).map((checkout) => isthmus(checkout, "other", undefined, checkout)),
  isthmus("no tracing", "plain"),
  isthmus("1 % sampled", "some", { otlp, sample: "1%" }),
  isthmus("100 % sampled", "all", { otlp, sample: "100%" }),
]);
const table = await compare(source, subjects, [ROWS.messages, ROWS.call, ROWS.callers]);
console.error(`${spans} spans were exported.`);
print(table);

async function isthmus(title, name, tracing, checkout) {
  const clusters = { a: cluster("a", name), b: cluster("b", name) };
  const routes = [{ from: "a", to: "b", name: "bench", node: `b1@${HOST}` }];
  const policy = [
    { action: "allow", names: ["bench"], operations: "send", trace: true },
    ...RECOMMENDED.policy,
  ];
  const { pid } = await bridge(name, { clusters, routes, policy, tracing }, checkout);
  return { title, way: clusters.a.node, pids: [pid] };
}
