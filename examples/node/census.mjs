// Discovers a cluster, and prints each node's OTP release and memory.
//   node census.mjs                  finds the nodes of this machine
//   node census.mjs shop.internal    finds a node on each address of a DNS name
import { atom, startNode, toText } from "@isthmus/core";
import { connectNodes, discoverNodes } from "@isthmus/strategies";
import { dnsPoll } from "@isthmus/strategies/dns-poll";
import { localEpmd } from "@isthmus/strategies/local-epmd";

const [query] = process.argv.slice(2);
const strategy = query ? dnsPoll({ query, nodeBasename: "*" }) : localEpmd({});

// A node accepts one connection for each name, so each run needs a name of its own.
const self = `census-${process.pid}@127.0.0.1`;
const node = await startNode({ name: self, cookie: process.env.COOKIE, listen: false });
const unreached = await connectNodes(await discoverNodes(strategy, { self }), { node });

// epmd does not know the host in a node's name. A release with a short name tells us in the handshake.
const hasOtherName = ({ error }) => error.code === "HANDSHAKE_NAME_MISMATCH";
const renamed = unreached.filter(hasOtherName).map(({ node: guessed, error }) => ({
  node: error.context.found,
  endpoint: { host: guessed.split("@")[1] },
}));
const failed = unreached.filter((failure) => !hasOtherName(failure));
failed.push(...(await connectNodes(renamed, { node })));

const peers = node.nodes().map((connection) => connection.node);
for (const peer of peers.sort()) {
  const ask = (name, item) => node.processes.erpc.call(peer, "erlang", name, [atom(item)]);
  const release = toText(await ask("system_info", "otp_release"));
  const megabytes = Math.round(Number(await ask("memory", "total")) / 1e6);
  console.log(`${peer}: OTP ${release}, ${megabytes} MB`);
}
for (const { node: peer, error } of failed) console.log(`${peer}: ${error.message}`);
await node.close();
