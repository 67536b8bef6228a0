// Measures what callers see while the bridges of a pool are upgraded, crash or freeze, and how much CPU time
// a pool needs. It also measures takeovers with a lease in a real PostgreSQL. Build first. The nodes run on
// the `erl` in PATH.
//
//   node bench/pool.mjs [--only upgrade,crash] [--rtt 20] [--from CHECKOUT] [--write]
//
// --write replaces the tables in bench/results.md. A table shows one version, so this needs all rows.
// --from names a built checkout of an earlier release. The bridges run its code until they are restarted.
// --rtt is the round-trip time in milliseconds between a bridge and each node, and on a trunk. Loopback alone
// hides races.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { cpuOf, HOST } from "./measure.mjs";
import { startScene, until } from "./pool-scene.mjs";
import { digits, disturbance, table, writeTable } from "./table.mjs";

const { values } = parseArgs({
  options: {
    only: { type: "string" },
    rtt: { type: "string", default: "20" },
    from: { type: "string" },
    write: { type: "boolean" },
  },
});
const rttMs = Number(values.rtt);
const count = (number) => Number(number).toLocaleString("en");

/** Runs `event` under load. `event` may return the time at which it killed or froze a bridge. */
async function underLoad({ shop }, kind, rate, event) {
  await shop.ask(`pool_load:start(${kind}, ${rate})`);
  await sleep(500);
  const at = await event();
  await sleep(500);
  const [, sent, failed, lastAt, reasons] = /\[(\d+),(\d+),(\d+),\[(.*)\]\]/.exec(
    await shop.ask("pool_load:stop()"),
  );
  return { sent: Number(sent), failed: Number(failed), lateMs: Math.max(0, lastAt - at), reasons };
}

const calls = (rate, event) => async (scene) => {
  const { sent, failed, lateMs, reasons } = await underLoad(scene, "both", rate, () => event(scene));
  const late = lateMs > 0 ? `, all started within ${lateMs} ms of the fault` : "";
  const why = failed > 0 ? ` (${reasons.replaceAll(",", ", ")})${late}` : "";
  return `${count(failed)} of ${count(sent)} calls failed${why}`;
};

const broadcasts = (rate, event) => async (scene) => {
  const { sent } = await underLoad(scene, "broadcast", rate, () => event(scene));
  await sleep(500);
  const [lost, twice] = JSON.parse(await scene.billing.ask(`pool_load:received(${sent})`));
  return `${count(lost)} of ${count(sent)} broadcasts lost, ${twice} duplicated`;
};

let slowestStopMs = 0;

async function stop({ program }) {
  const since = performance.now();
  await program.end("SIGTERM");
  slowestStopMs = Math.max(slowestStopMs, performance.now() - since);
}

async function upgrade({ bridges, listed }) {
  for (const bridge of bridges) {
    await stop(bridge);
    await bridge.start();
    await listed(3);
  }
}

async function scaleDown({ bridges }) {
  await Promise.all(bridges.slice(1).map(stop));
}

/**
 * Sends an OS signal to the bridge that announces the groups, and waits until the callers no longer list that
 * bridge.
 */
const disturb =
  (signal) =>
  async ({ shop, bridges, listed }) => {
    const [, holder] = /bridge(\d+)/.exec(await shop.ask("node(hd(pg:get_members(news)))"));
    const at = Date.now();
    bridges[holder].program.signal(signal);
    await listed(2);
    outAfterMs = Date.now() - at;
    return at;
  };
let outAfterMs;

const evicted = ({ bridges }) =>
  `${bridges.filter(({ program }) => program.output.includes("pool bridge evicted")).length} bridges evicted`;

const evictions = (event) => async (scene) => {
  const { failed, sent } = await underLoad(scene, "name", 100, () => event(scene));
  return `${count(failed)} of ${count(sent)} calls failed; ${evicted(scene)}`;
};

/** Replaces one bridge after another as long as the new one becomes ready. */
async function rollOutTypo(scene) {
  let replaced = 0;
  const result = await calls(100, async ({ bridges }) => {
    for (const bridge of bridges) {
      await bridge.program.end("SIGTERM");
      bridge.launch((routes) => routes.map((route) => ({ ...route, nodes: ["biling*"] })));
      replaced++;
      await until("the bridge runs", () => bridge.program.output.includes("node connected"));
      let isReady = false;
      for (let i = 0; i < 500 && !isReady; i++) [isReady] = await Promise.all([bridge.isReady(), sleep(10)]);
      if (!isReady) return;
    }
  })(scene);
  return `the rollout ended after ${replaced} of 3 bridges; ${result}`;
}

/**
 * The first new bridge has a typo. The server is then away for two seconds, and the rollout goes on if it
 * can.
 */
async function restartWhileHeld(scene) {
  const { bridges, billing, listed } = scene;
  const [bridge] = bridges;
  await bridge.program.end("SIGTERM");
  bridge.launch((routes) => routes.map((route) => (route.name ? { ...route, nodes: ["biling*"] } : route)));
  await until("the bridge is held", () => bridge.program.output.includes("pool rollout held"));
  await billing.ask("exit(whereis(orders), kill), timer:sleep(2000), pool_load:serve()");
  await listed(2);
  await sleep(2000);
  return (await bridge.isReady()) ? "the bridge became ready" : "the bridge stayed held";
}

/** Lets nothing pass between one bridge and one node for four seconds. */
async function cutWire(node, bridge) {
  const at = Date.now();
  for (const connection of node.wires[bridge].connections) connection.until = performance.now() + 4000;
  await sleep(3400);
  return at;
}

/** One bridge loses the node that gets all calls. `spareOf` returns the node that it can use instead. */
const losePrimary = (name, spareOf) => async (scene) => {
  let at;
  const { sent, failed } = await underLoad(
    scene,
    "both",
    100,
    async () => (at = await cutWire(scene.billing, 0)),
  );
  const [served, lastAt] = JSON.parse(await spareOf(scene).ask("pool_load:served()"));
  const late = served === 0 ? "" : `, the last one ${lastAt - at} ms after the cut`;
  return `${served} of ${count(sent)} calls went to the ${name}${late}; ${failed} failed`;
};

/** One bridge's link to a node fails for 2 s, six times at intervals of 6 s. */
const flap = (nodeOf) =>
  calls(100, async (scene) => {
    for (let i = 0; i < 6; i++) {
      const { connections } = nodeOf(scene).wires[0];
      for (const connection of connections) connection.until = performance.now() + 2000;
      await sleep(6000);
    }
  });

async function loseSubscriber(scene) {
  const { shop, billings } = scene;
  const [, holder] = /bridge(\d+)/.exec(await shop.ask("node(hd(pg:get_members(news)))"));
  await shop.ask("pool_load:start(broadcast, 100)");
  await sleep(500);
  await cutWire(billings[1], holder);
  // Count before the wire delivers what it has held back, as if it had been cut for good.
  const sent = await shop.ask("hd(pool_load:stop())");
  await sleep(200);
  const [other, cut] = await Promise.all(
    billings.map(async (node) => JSON.parse(await node.ask(`pool_load:received(${sent})`))),
  );
  return `that node missed ${cut[0]} of ${sent} broadcasts and the other node ${other[0]}; ${cut[1] + other[1]} duplicated`;
}

/** One node raises at once, as when its database is gone. The others need 100 ms. */
async function failFast(scene) {
  for (const [i, node] of scene.billings.entries())
    await node.ask(`persistent_term:put(work_ms, ${i === 0 ? "broken" : 100})`);
  const { sent, failed } = await underLoad(scene, "function", 100, () => sleep(19_000));
  return `${count(failed)} of ${count(sent)} calls failed (${Math.round((100 * failed) / sent)} %)`;
}

/** Callers start to use the new function as soon as the first bridge has it. */
async function addFunction(scene) {
  const add = async (bridge) => {
    await bridge.program.end("SIGTERM");
    await bridge.start((routes) => [...routes, { ...routes[1], function: "pool_load:added/1" }]);
    await sleep(1000);
  };
  await add(scene.bridges[0]);
  const { sent, failed } = await underLoad(scene, "added", 100, async () => {
    for (const bridge of scene.bridges.slice(1)) await add(bridge);
  });
  return `${count(failed)} of ${count(sent)} calls failed`;
}

async function largeReply(scene) {
  const call = "byte_size(gen_server:call(isthmus_pool:via_bridge(orders), {bytes, 20000000}, 20000))";
  let outcome;
  const others = await evictions(async () => {
    outcome = await scene.shop.ask(`catch ${call}`);
  })(scene);
  return `the reply ${outcome === "20000000" ? "arrived" : "was lost"}; ${others}`;
}

/** One bridge gets far more calls than it can forward. */
async function overload({ shop }) {
  const flood = `[spawn(fun Loop() -> catch gen_server:call({orders, 'bridge0@${HOST}'}, lists:seq(1, 500)), Loop() end) || _ <- lists:seq(1, 3000)]`;
  await shop.ask(`Callers = ${flood}, timer:sleep(4000), [exit(Pid, kill) || Pid <- Callers], ok`);
}

/** TCP doubles its retransmission delay, so after a cut of 3 s the connections resume up to 3 s apart. */
async function cutOff({ shop }) {
  for (const [i, connection] of shop.wires.flatMap(({ connections }) => [...connections]).entries())
    connection.until = performance.now() + 3000 + i * 1400;
  await sleep(7500);
}

async function share({ shop }) {
  const counts = JSON.parse(await shop.ask("pool_load:spread(30000)"));
  return counts.map((count) => `${(count / 300).toFixed(1)} %`).join(", ");
}

/** Runs `measure` with pools of two sizes, on direct connections. */
const bySize = (sizes, measure) => async () => {
  const results = [];
  for (const size of sizes) {
    const scene = await startScene({ size });
    results.push(`${await measure(scene, size)} with ${size} ${size === 1 ? "bridge" : "bridges"}`);
    await scene.stop();
  }
  return results.join("; ");
};

async function cpuPerCall(scene, size) {
  const pids = scene.bridges.map(({ program }) => program.pid);
  await underLoad(scene, "name", 1000 * size, () => sleep(4000));
  const before = cpuOf(pids);
  const { sent } = await underLoad(scene, "name", 1000 * size, () => sleep(4000));
  return `${digits((cpuOf(pids) - before) / sent)} µs`;
}

async function idleCost({ shop }) {
  await sleep(1000);
  const before = cpuOf([shop.pid]);
  await sleep(5000);
  return `${digits((cpuOf([shop.pid]) - before) / 50_000)} % of a core`;
}

/** With a lease the callers use one fixed node name, and 100 calls a second. */
const leased = (event) => async (scene) => {
  const call = `gen_server:call({orders, 'bridge@${HOST}'}, N, 5000)`;
  await scene.shop.ask("persistent_term:put(failed, counters:new(1, []))");
  const onFailure = "counters:add(persistent_term:get(failed), 1, 1)";
  const kind = `fun(N) -> spawn(fun() -> try ${call} catch _:_ -> ${onFailure} end end) end`;
  const { sent } = await underLoad(scene, kind, 100, async () => {
    await event(scene);
    await until("calls succeed", async () => (await scene.shop.ask(`N = 1, catch ${call}`)) === "1");
  });
  const failed = await scene.shop.ask("counters:get(persistent_term:get(failed), 1)");
  return `${count(failed)} of ${count(sent)} calls failed`;
};

const endActive =
  (signal) =>
  ({ bridges }) =>
    bridges.find(({ program }) => program.output.includes("became active")).program.end(signal);

const postgresDown =
  (ms) =>
  async ({ postgres }) => {
    await postgres.stop();
    await sleep(ms);
    await postgres.start();
    // If the active bridge is going to lose the lease, it does so within this time.
    await sleep(2500);
  };

const LEASE = { size: 2, ttlSeconds: 3, rttMs: undefined };
/**
 * Each row has a title, a measurement and the options for `startScene`, which are `null` if the measurement
 * calls it itself.
 */
const ROWS = {
  upgrade: ["rolling upgrade, 100 calls a second", calls(100, upgrade)],
  "upgrade-2000": ["rolling upgrade, 2,000 calls a second", calls(2000, upgrade)],
  "scale-down": ["scaling down to one bridge, 100 calls a second", calls(100, scaleDown)],
  "scale-down-2000": ["scaling down to one bridge, 2,000 calls a second", calls(2000, scaleDown)],
  sites: ["rolling upgrade of two sites, 100 calls a second", calls(100, upgrade), { sites: true }],
  "sites-2000": ["rolling upgrade of two sites, 2,000 calls a second", calls(2000, upgrade), { sites: true }],
  crash: ["one bridge crashes, 100 calls a second", calls(100, disturb("SIGKILL"))],
  frozen: ["one bridge freezes, 100 calls a second", calls(100, disturb("SIGSTOP"))],
  broadcasts: ["rolling upgrade, 2,000 broadcasts a second", broadcasts(2000, upgrade)],
  "broadcasts-sites": [
    "rolling upgrade of two sites, 2,000 broadcasts a second",
    broadcasts(2000, upgrade),
    { sites: true },
  ],
  "broadcasts-crash": ["one bridge crashes, 100 broadcasts a second", broadcasts(100, disturb("SIGKILL"))],
  overload: ["one bridge is overloaded for 4 s", evictions(overload), { rttMs: undefined }],
  cut: ["the callers are cut off from all bridges for 3 s", evictions(cutOff)],
  typo: ["rollout of a file with a typo in `nodes`", rollOutTypo],
  held: ["the server restarts while such a rollout is held", restartWhileHeld],
  primary: [
    "one bridge loses the primary cluster, 100 calls a second",
    losePrimary("standby", ({ standby }) => standby),
    { hasStandby: true },
  ],
  "first-node": [
    "one bridge loses the first of two nodes, 100 calls a second",
    losePrimary("second node", ({ billings }) => billings[1]),
    { servers: 2 },
  ],
  "flap-caller": ["one bridge's link to the callers fails for 2 s, six times", flap(({ shop }) => shop)],
  "flap-server": ["one bridge's link to the server fails for 2 s, six times", flap(({ billing }) => billing)],
  subscriber: [
    "the broadcasting bridge loses one node, 100 broadcasts a second",
    loseSubscriber,
    { servers: 2 },
  ],
  "fail-fast": [
    "one of three nodes fails fast, with `least_busy`",
    failFast,
    { servers: 3, route: { balance: "least_busy" } },
  ],
  "fail-fast-eject": [
    "the same with `eject_failing`",
    failFast,
    { servers: 3, route: { balance: "least_busy", eject_failing: true } },
  ],
  "add-function": ["a function is added to one bridge after another", addFunction],
  "large-reply": ["a 20 MB reply at 50 Mbit/s", largeReply, { bitsPerSecond: 50e6 }],
  share: ["how 30,000 callers are spread over the bridges", share],
  cpu: ["CPU time per call, at 1,000 calls a second per bridge", bySize([1, 3], cpuPerCall), null],
  idle: ["CPU load of an idle BEAM node", bySize([3, 10], idleCost), null],
  "lease-stop": ["lease: the active bridge is stopped", leased(endActive("SIGTERM")), LEASE],
  "lease-crash": ["lease: the active bridge crashes", leased(endActive("SIGKILL")), LEASE],
  "lease-restart": ["lease: PostgreSQL restarts", leased(postgresDown(0)), LEASE],
  "lease-down": ["lease: PostgreSQL is down for 10 s", leased(postgresDown(10_000)), LEASE],
};

const ids = values.only?.split(",") ?? Object.keys(ROWS);
const unknown = ids.find((id) => !Object.hasOwn(ROWS, id));
if (unknown !== undefined) {
  console.error(`There is no row ${unknown}. Choose from ${Object.keys(ROWS).join(", ")}.`);
  process.exit(1);
}
if (values.write && values.only !== undefined) {
  console.error("--write needs all rows, so leave out --only.");
  process.exit(1);
}
const lines = [];
for (const id of ids) {
  const [title, measure, options] = ROWS[id];
  [slowestStopMs, outAfterMs] = [0, undefined];
  const scene = options === null ? undefined : await startScene({ rttMs, checkout: values.from, ...options });
  const results = [await measure(scene)];
  if (slowestStopMs > 0) results.push(`each bridge stopped within ${digits(slowestStopMs / 1000)} s`);
  if (outAfterMs !== undefined) results.push(`callers stopped using it after ${digits(outAfterMs / 1000)} s`);
  await scene?.stop();
  lines.push([title, results.join("; ")]);
  console.error(`${id}: ${lines.at(-1)[1]}`);
}
console.log(`${table(["event", "result"], lines)}\n\nThe round-trip time was ${rttMs} ms; ${disturbance()}`);
if (values.write) {
  const page = new URL("results.md", import.meta.url);
  for (const kind of ["pool", "lease"]) {
    const rows = lines.filter(([title]) => title.startsWith("lease") === (kind === "lease"));
    writeTable(page, `<!-- bench/pool.mjs: ${kind} -->`, table(["event", "result"], rows));
  }
}
process.exit();
