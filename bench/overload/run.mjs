// Runs one workload once, with new nodes and bridges, and prints the result as JSON.
//
//   node bench/overload/run.mjs FOLDER WORKLOAD plain|CHECKOUT[,CHECKOUT]
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { acceptingRisks } from "../accepted-risks.mjs";
import { hasExited, startLine, startLoopback, stopAll } from "./line.mjs";
import { WORKLOADS } from "./workloads.mjs";

/** How long the bystanders start new calls. */
const CALLING_MS = 5000;
/** When nothing has arrived over the fast line for this long, the remaining messages count as lost. */
const SILENCE_MS = { lossLogged: 2500, otherwise: 15_000 };
const LOSS_MESSAGES = ["signal dropped", "node disconnected", "trunk lost", "out of memory"];
/** Both generations of the heap that Node.js takes in the chart's container of 512 MiB. */
const HEAP = ["--max-old-space-size=256", "--max-semi-space-size=4"];
const ERL_FLAGS =
  "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -noshell -start_epmd false -connect_all false";

const [folder, id, column] = process.argv.slice(2);
const { sites, mbit, load, calls, receivers = 1, outageMs, pauseMs, pauseAtMs, isBothWays } = WORKLOADS[id];
const isPlain = column === "plain";
const env = { PATH: process.env.PATH, HOME: folder };
const secret = randomBytes(16).toString("hex");

const line = await (mbit === undefined ? startLoopback() : startLine());
for (const host of new Set([line.north, line.south])) {
  host.start("epmd", [], env);
  host.run("timeout 10 sh -c 'until epmd -names; do sleep 0.05; done' 2>&1");
}
const bridgeNames = {
  shop: `to_billing@${line.north.address}`,
  billing: `to_shop@${(sites === 2 ? line.south : line.north).address}`,
};
const shop = await Promise.all([1, 2].map((number) => startNode("shop", number)));
const billing = await Promise.all(Array.from({ length: receivers }, (_, i) => startNode("billing", i + 1)));
const nodes = [...shop, ...billing];
await billing[0].ask("{serve, orders}");
await billing[0].ask("{subscribe, billing1}");
const bridges = isPlain ? [] : ["south", "north"].slice(-sites).map(startBridge);

console.log(JSON.stringify(await measure()));
await stopAll();
process.exit();

async function measure() {
  const { kind = "answer", bytes = 10, gapMs = 100 } = calls ?? {};
  const orders = addressOf(billing[0], "orders");
  const floods = billing.map((receiver) => [shop[0], addressOf(receiver)]);
  if (isBothWays) floods.push([billing[0], addressOf(shop[0])]);
  for (const node of shop) await waitUntilReachable(node, kind, orders);
  for (const [node, server] of floods) await waitUntilReachable(node, load.kind, server);

  line.setRate(mbit);
  for (const node of shop) await node.ask(`{start_calls, ${kind}, ${orders}, ${bytes}, ${gapMs}}`);
  await Promise.all([sleep(CALLING_MS), disturb(), ...floods.map(([node, server]) => flood(node, server))]);
  const [sameNode, otherNode] = await Promise.all(shop.map(stopCalls));

  // Whatever still waits is not lost, and a fast line delivers it sooner.
  line.setRate(2000);
  const lost = await countLost(floods.length * load.count);

  return {
    sameNode,
    otherNode,
    lost,
    isLossLogged: isLossLogged(),
    loggedLosses: loggedLosses(),
    isPauseLogged: bridges.some(({ log }) => log.includes("node paused")),
    hasCrashed: bridges.some(({ child }) => hasExited(child)),
    peakMib: Math.max(...(isPlain ? nodes : bridges).map(({ child }) => peakMibOf(child))),
  };
}

function flood(node, server) {
  const fields = Object.entries({ server, ms: 0, senders: "one", atoms: 1, ...load });
  return node.ask(`{flood, #{${fields.map(([key, value]) => `${key} => ${value}`)}}}`);
}

async function disturb() {
  if (outageMs !== undefined) {
    line.setUp(false);
    await sleep(outageMs);
    line.setUp(true);
  }
  if (pauseMs !== undefined) {
    await sleep(pauseAtMs ?? CALLING_MS / 2);
    billing[0].child.kill("SIGSTOP");
    await sleep(pauseMs);
    billing[0].child.kill("SIGCONT");
  }
}

async function stopCalls(node) {
  let counters = await node.ask("stop_calls");
  while (counters.ended !== counters.calls) {
    await sleep(50);
    counters = await node.ask("counters");
  }
  return { calls: counters.calls, failed: counters.failed ?? 0, slowestMs: counters.slowest };
}

async function countLost(expected) {
  let arrived = 0;
  let lastArrival = performance.now();
  const silenceMs = () => SILENCE_MS[isLossLogged() ? "lossLogged" : "otherwise"];
  while (arrived < expected && performance.now() - lastArrival < silenceMs()) {
    await sleep(100);
    const counters = await Promise.all(nodes.map((node) => node.ask("counters")));
    const total = counters.reduce((sum, ofNode) => sum + (ofNode.arrived ?? 0), 0);
    if (total > arrived) lastArrival = performance.now();
    arrived = total;
  }
  return expected - arrived;
}

function isLossLogged() {
  return loggedLosses().length > 0;
}

function loggedLosses() {
  return LOSS_MESSAGES.filter((message) => bridges.some(({ log }) => log.includes(message)));
}

async function waitUntilReachable(node, kind, server) {
  for (const end = performance.now() + 40_000; performance.now() < end; await sleep(50)) {
    const { reachable } = await node.ask(`{probe, ${kind}, ${server}}`);
    if (reachable === 1) return;
  }
  throw new Error(`${node.name} cannot reach ${server}.\n${bridges.map(({ log }) => log).join("\n")}`);
}

/** How the other cluster addresses a server on this node. */
function addressOf(node, server = node.server) {
  return `{${server}, '${isPlain ? node.name : bridgeNames[otherCluster(node.cluster)]}'}`;
}

function otherCluster(cluster) {
  return cluster === "shop" ? "billing" : "shop";
}

function cookieOf(cluster) {
  return isPlain ? secret : `${cluster}${secret}`;
}

/** Starts a node with a server that is named after it. */
async function startNode(cluster, number) {
  const host = cluster === "shop" ? line.north : line.south;
  const server = `${cluster}${number}`;
  const name = `${server}@${host.address}`;
  const args = ["-pa", folder, "-name", name, "-setcookie", cookieOf(cluster), "-s", "isthmus_overload"];
  const child = host.start("erl", [...ERL_FLAGS.split(" "), ...args], env);
  child.once("exit", () => {
    throw new Error(`${name} has stopped.`);
  });

  const waiting = [];
  createInterface({ input: child.stdout }).on("line", (text) => {
    if (text.startsWith("= ")) waiting.shift()(JSON.parse(text.slice(2)));
  });
  const ask = (command) => {
    child.stdin.write(`${command}.\n`);
    return new Promise((answer) => waiting.push(answer));
  };

  await ask(`{serve, ${server}}`);
  return { cluster, server, name, child, ask };
}

function startBridge(site) {
  const file = join(folder, `${site}.yaml`);
  writeFileSync(file, acceptingRisks(configurationOf(site)), { mode: 0o600 });
  const checkout = column.split(",").at(site === "north" ? 0 : -1);
  const command = resolve(checkout, "packages/isthmus/bin/isthmus.js");
  const child = line[site].start(process.execPath, [...HEAP, command, "run", file], env);

  const bridge = { child, log: "" };
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => {
      bridge.log += text;
    });
  return bridge;
}

function configurationOf(site) {
  const homes = { shop: "north", billing: sites === 2 ? "south" : "north" };
  const clusterOf = (cluster, members) => {
    if (homes[cluster] !== site) return { site: homes[cluster] };
    const hosts = members.map(({ name }) => name);
    return { node: bridgeNames[cluster], cookie: cookieOf(cluster), discovery: { hosts } };
  };
  const routeTo = ({ cluster, name }, exported) => ({
    from: otherCluster(cluster),
    to: cluster,
    nodes: homes[cluster] === site ? [name] : undefined,
    ...exported,
  });
  const trunks = {
    north: { site, sites: { south: { connect: `ws://${line.south.address}:8443/trunk`, secret } } },
    south: { site, listen: { port: 8443 }, sites: { north: { secret } } },
  };

  return {
    clusters: { shop: clusterOf("shop", shop), billing: clusterOf("billing", billing) },
    routes: [
      routeTo(billing[0], { name: "orders" }),
      routeTo(billing[0], { function: "isthmus_overload:data/1" }),
      ...nodes.map((node) => routeTo(node, { name: node.server })),
    ],
    groups: [{ from: "shop", to: "billing", phoenix_pubsub: "Bench", topics: ["orders"] }],
    trunk: sites === 2 ? trunks[site] : undefined,
  };
}

function peakMibOf(child) {
  if (hasExited(child)) return 0;
  const [, kib] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "latin1"));
  return Math.round(kib / 1024);
}
