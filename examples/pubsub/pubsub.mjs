// Subscribes to a topic of Phoenix.PubSub, or broadcasts on it.
//   node pubsub.mjs NODE SERVER TOPIC           prints what is broadcast on the topic, until Ctrl-C
//   node pubsub.mjs NODE SERVER TOPIC TEXT      broadcasts {:say, "js", TEXT}, prints the first answer, and exits
// For example: COOKIE=$(cat ~/.erlang.cookie) node pubsub.mjs chat@127.0.0.1 Chat.PubSub room:lobby "hello"
// Set ERL_EPMD_PORT if epmd does not use the default port. See README.md.
import { setTimeout } from "node:timers/promises";
import { PHOENIX_PUBSUB_SCOPE, startNode, startPhoenixPubSub } from "@isthmus/core";
import { atom, inspectTerm, tuple } from "@isthmus/etf";

const [peer, server, topic, text] = process.argv.slice(2);
const cookie = process.env.COOKIE;
if (topic === undefined || cookie === undefined) {
  console.error("usage: COOKIE=... node pubsub.mjs NODE SERVER TOPIC [TEXT]");
  process.exit(2);
}

const host = peer.slice(peer.indexOf("@") + 1);
const node = await startNode({ name: `js_pubsub_${process.pid}@${host}`, cookie });
const pubsub = startPhoenixPubSub(node, { name: server });
process.once("SIGINT", () => node.close());

// This program also receives its own broadcast, so remember the message in order to skip it.
const mine = tuple(atom("say"), "js", text ?? "");
const received = new Promise((resolve) => {
  pubsub.subscribe(topic, ({ message }) => {
    if (message === mine) return;
    console.log(`${topic}: ${inspectTerm(message, { syntax: "elixir" })}`);
    resolve();
  });
});

async function isKnownToPeer() {
  const group = atom(`Elixir.${server.replace(/^Elixir\./, "")}.Adapter`);
  const members = await node.processes.erpc.call(peer, "pg", "get_members", [
    atom(PHOENIX_PUBSUB_SCOPE),
    group,
  ]);
  return members.some((pid) => pid.node.text === node.name);
}

await node.connect(peer);
console.log(`connected to ${peer}`);
if (text !== undefined) {
  // Each node must know the other's PubSub server first, or the broadcast or its answer would reach nobody.
  while (!pubsub.nodes().includes(peer) || !(await isKnownToPeer())) await setTimeout(20);
  pubsub.broadcast(topic, mine);
  await received;
  await node.close();
}
