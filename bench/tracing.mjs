// What tracing costs: the same calls through bridges without it, with 1 % of them sampled, and with all. A rule lets labels cross, and
// a collector in this process takes the spans. With --checkout the bridge of that checkout, which has to be built, comes first.
//
//   node bench/tracing.mjs [--checkout DIR] [--only call,callers] [--rounds 3] [--ms 1000]
import { once } from "node:events";
import { createServer } from "node:http";
import { beam, bridge, cluster, compare, HOST, options, print, ROWS } from "./measure.mjs";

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
  isthmus("1 %", "some", { otlp, sample: "1%" }),
  isthmus("100 %", "all", { otlp, sample: "100%" }),
]);
const table = await compare(source, subjects, [ROWS.messages, ROWS.call, ROWS.callers]);
print(`${table}\n\n${spans} spans were exported.`);

async function isthmus(title, name, tracing, checkout) {
  const clusters = { a: cluster("a", name), b: cluster("b", name) };
  const routes = [{ from: "a", to: "b", name: "bench", node: `b1@${HOST}` }];
  const policy = [{ action: "allow", names: ["bench"], trace: true }];
  const { pid } = await bridge(name, { clusters, routes, policy, tracing }, checkout);
  return { title, way: clusters.a.node, pids: [pid] };
}
