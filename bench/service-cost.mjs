// Measures the CPU time that a large API costs a bridge of a pool: for each call, and until it has started.
//
//   node bench/service-cost.mjs [--checkout DIR [--checkout DIR]] [--only call,start] [--rounds 3]
import { setTimeout as sleep } from "node:timers/promises";
import { cpuOf, options, print, turns } from "./measure.mjs";
import { listed, routesOf, startBridge, startNode, startNodes } from "./service/rig.mjs";
import { spread, table } from "./table.mjs";

const CALLS = 15_000;
const checkouts = options.checkout ?? ["."];
const isRatio = checkouts.length === 2;
const isWanted = (id) => options.only?.split(",").includes(id) !== false;
const rows = [];

if (isWanted("call")) addRow("a call to one of 100 functions on three nodes, µs", await calls());
if (isWanted("start")) {
  const nodes = await Promise.all([startNodes("shop", 30), startNodes("billing", 30)]);
  for (const isList of [true, false]) {
    const seconds = [];
    for (const checkout of checkouts) seconds.push([await start(checkout, isList, ...nodes)]);
    addRow(`a start with ${isList ? "a list of 1,000 functions" : "1,000 routes"} and 60 nodes, s`, seconds);
  }
}
print(table(["CPU time", ...(options.checkout ?? ["Isthmus"]), ...(isRatio ? ["ratio"] : [])], rows));

function addRow(title, values) {
  const ratios = isRatio ? [values[1].map((value, i) => value / values[0][i])] : [];
  rows.push([title, ...[...values, ...ratios].map(spread)]);
}

async function untilServing(bridge, callers, lastFunction) {
  const isListed = async () =>
    (await Promise.all(callers.map((node) => listed(node, lastFunction)))).every(Boolean);
  while (!((await bridge.isReady()) && (await isListed()))) await sleep(500);
}

async function calls() {
  const subjects = await Promise.all(
    checkouts.map(async (checkout) => {
      const nodes = [await startNode("shop"), ...(await startNodes("billing", 3))];
      const bridge = await startBridge(checkout, nodes, routesOf(100, true));
      await untilServing(bridge, [nodes[0]], 99);
      return { bridge, nodes };
    }),
  );

  const found = await turns(subjects, async ({ bridge, nodes: [shop] }) => {
    const before = cpuOf([bridge.pid]);
    const answer = await shop.ask(`service_load:repeat(${CALLS})`);
    if (answer !== "ok") throw new Error(`A call has failed: ${answer}`);
    return (cpuOf([bridge.pid]) - before) / CALLS;
  });
  for (const { bridge, nodes } of subjects) for (const program of [bridge, ...nodes]) program.stop();
  return found;
}

/** The CPU time until the bridge is ready and every caller lists it. */
async function start(checkout, isList, shop, billing) {
  const bridge = await startBridge(checkout, [...shop, ...billing], routesOf(1000, isList));
  await untilServing(bridge, shop, 999);
  const seconds = cpuOf([bridge.pid]) / 1e6;

  bridge.stop();
  for (const node of shop) while ((await listed(node, 999)) > 0) await sleep(100);
  return seconds;
}
