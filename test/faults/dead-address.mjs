// Uses a lease service, an epmd and a node through the name two.test, whose first address drops all packets.
// Each request has less time than a patient dialer spends on that address.
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { startNode } from "../../packages/core/dist/index.js";
import { startEpmdServer } from "../../packages/epmd-client/dist/index.js";
import { consulLease, kubernetesLease } from "../../packages/isthmus/dist/index.js";
import { epmd, startCluster } from "../../packages/strategies/dist/index.js";

const report = (line) => process.stdout.write(`${line}\n`);

/** A lease service that has no record yet, and accepts every write. */
const service = createServer(async (request, response) => {
  if (request.method === "GET") return response.writeHead(404).end("{}");
  const body = await json(request);
  const answer = request.url.startsWith("/v1/txn")
    ? { Results: [{ KV: { ModifyIndex: 1 } }] }
    : { ...body, metadata: { ...body.metadata, resourceVersion: "1" } };
  response.end(JSON.stringify(answer));
}).listen(8500);
await once(service, "listening");

// A new record is renewed for a whole time to live before the lease counts as acquired.
const lease = { name: "bridge", namespace: "default", url: "http://two.test:8500", ttlMs: 8000 };
void consulLease(lease)
  .acquire()
  .then(() => report("consul"));
void kubernetesLease(lease)
  .acquire()
  .then(() => report("kubernetes"));

await startEpmdServer({ addresses: ["0.0.0.0"] });
const shop = await startNode({ name: "shop@two.test", cookie: "secret" });
const tool = await startNode({ name: "tool@h1.test", cookie: "secret", listen: false, setupTimeoutMs: 1490 });
await startCluster({ node: tool, topologies: { shop: { strategy: epmd({ hosts: [shop.name] }) } } });
tool.onNodeEvent(({ type }) => report(`node ${type}`));
