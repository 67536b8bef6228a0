// Measures the cost of crossing a bridge, compared with relays written in Erlang and with a direct
// connection. With --checkout, it measures the bridges of one or two built checkouts instead.
//
//   node bench/bridge.mjs [--checkout DIR [--checkout DIR]] [--only messages,call] [--rounds 3] [--ms 1000]
import { fileURLToPath } from "node:url";
import { lookupPort, startEpmdServer } from "@isthmus/epmd-client";
import {
  beam,
  bridge,
  cluster,
  compare,
  HOST,
  options,
  print,
  RECOMMENDED,
  ROWS,
  start,
} from "./measure.mjs";

// The relays cannot carry a gen_server call, because it needs a monitor.
const without = ["one Erlang relay", "two Erlang relays"];
const rows = [
  ROWS.messages,
  ROWS.ask,
  ROWS.terms,
  ROWS.binaries,
  ...[ROWS.call, ROWS.callers].map((row) => ({ ...row, without })),
];

await beam("sink", "b1", "cookie_b");
const source = await beam("source", "a1", "cookie_a");
const ways = options.checkout?.map((checkout, i) => isthmus(checkout, `bridge${i}`, checkout)) ?? [
  isthmus("Isthmus", "bridge"),
  relayCookies(),
  relayTcp(),
  bytes(),
  directly(),
];
print(await compare(source, await Promise.all(ways), rows));

async function isthmus(title, name, checkout) {
  const clusters = { a: cluster("a", name), b: cluster("b", name) };
  const routes = [{ from: "a", to: "b", name: "bench", node: `b1@${HOST}` }];
  const { pid } = await bridge(name, { clusters, routes, policy: RECOMMENDED.policy }, checkout);
  return { title, way: clusters.a.node, pids: [pid] };
}

async function relayCookies() {
  const known = [`a1@${HOST},cookie_a`, `b1@${HOST},cookie_b`];
  const { pid } = await beam("relay", "relay", "its_own", {
    core: 1,
    flags: ["-hidden"],
    args: ["cookies", ...known],
  });
  return { title: "one Erlang relay", way: `relay@${HOST},relay@${HOST},b1@${HOST}`, pids: [pid] };
}

async function relayTcp() {
  const side = (id, port) =>
    beam("relay", `relay_${id}`, `cookie_${id}`, { core: 1, flags: ["-hidden"], args: [port] });
  const a = await side("a", "0");
  const b = await side("b", a.first);
  return {
    title: "two Erlang relays",
    way: `relay_a@${HOST},relay_b@${HOST},b1@${HOST}`,
    pids: [a.pid, b.pid],
  };
}

/**
 * A plain TCP proxy. It registers under the name of the node behind it, so that node needs a separate epmd.
 */
async function bytes() {
  const { port: epmdPort } = await startEpmdServer({ port: 0 });
  await beam("sink", "a3", "cookie_a", { flags: ["-hidden"], epmdPort });
  const { port } = await lookupPort("a3", { port: epmdPort });
  const relay = fileURLToPath(new URL("peers/pipe.mjs", import.meta.url));
  const { pid } = await start(1, "= ", process.execPath, [relay, "a3", String(port)]);
  return { title: "TCP proxy", way: `a3@${HOST}`, pids: [pid] };
}

/** The baseline, which is a direct connection within one cluster. */
async function directly() {
  await beam("sink", "a2", "cookie_a");
  return { title: "one cluster", way: `a2@${HOST}` };
}
