// Discovers a cluster, and prints each node's OTP release and memory.
//   node census.mjs                  finds the nodes of this machine
//   node census.mjs shop.internal    finds a node on each address of a DNS name
import { atom, startNode, toText } from "@isthmus/core";
import { connectNodes, discoverNodes } from "@isthmus/strategies";
import { dnsPoll } from "@isthmus/strategies/dns-poll";
import { localEpmd } from "@isthmus/strategies/local-epmd";

const [query] = process.argv.slice(2);
const strategy = query ? dnsPoll({ query, nodeBasename: "*" }) : localEpmd({});
const node = await startNode({ name: "census@127.0.0.1", cookie: process.env.COOKIE, listen: false });
const failed = await connectNodes(await discoverNodes(strategy, { self: node.name }), { node });
for (const peer of node
  .nodes()
  .map((one) => one.node)
  .sort()) {
  const ask = (name, item) => node.processes.erpc.call(peer, "erlang", name, [atom(item)]);
  const release = toText(await ask("system_info", "otp_release"));
  const megabytes = Math.round(Number(await ask("memory", "total")) / 1e6);
  console.log(`${peer}: OTP ${release}, ${megabytes} MB`);
}
for (const { node: peer, error } of failed) console.log(`${peer}: ${error.message}`);
await node.close();
