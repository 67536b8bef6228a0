// Starts some services on this host, uses them through the name many.test, and prints how that went.
import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { startNode } from "../../packages/core/dist/index.js";
import { lookupPort, startEpmdServer } from "../../packages/epmd-client/dist/index.js";
import { consulLease, kubernetesLease } from "../../packages/isthmus/dist/index.js";

const { leaseMs, delayMs, setupTimeoutMs } = JSON.parse(process.argv[2]);

async function acquireLeases() {
  // This service has no record yet, and accepts every write.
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
  const lease = { name: "bridge", namespace: "default", url: "http://many.test:8500", ttlMs: leaseMs };
  await Promise.all([consulLease(lease).acquire(), kubernetesLease(lease).acquire()]);
}

/** Not every kernel has netem, so this delays the next packet by filling the queue of a slow line. */
async function delayNextPacket() {
  if (delayMs === undefined) return;

  // With its headers, each datagram takes 100 ms. The first two pass at once.
  execFileSync("tc", "qdisc replace dev lo root tbf rate 80kbit burst 2000 limit 100000".split(" "));
  const socket = createSocket("udp4").bind(0);
  await once(socket, "listening");
  for (let left = 2 + delayMs / 100; left > 0; left--)
    await new Promise((sent) => socket.send(Buffer.alloc(958), socket.address().port, "127.0.0.1", sent));
}

async function connectToNode() {
  await startEpmdServer({ addresses: ["0.0.0.0"] });
  const shop = await startNode({ name: "shop@many.test", cookie: "secret" });
  const tool = await startNode({ name: "tool@h1.test", cookie: "secret", listen: false, setupTimeoutMs });

  await delayNextPacket();
  await lookupPort("shop", { host: "many.test" });
  await delayNextPacket();
  await tool.connect(shop.name);
}

await (leaseMs === undefined ? connectToNode() : acquireLeases());
const unfinished = execFileSync("ss", ["-Htn", "state", "syn-sent", "dport != 8500"], { encoding: "utf8" });
process.stdout.write(unfinished === "" ? "connected" : `attempts are left: ${unfinished}`);
process.exit();
