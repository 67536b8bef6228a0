// Compares how Isthmus, HAProxy and plain :erpc spread calls when a service is sick. Sixty calls a second
// arrive at random moments, and go through three bridges or proxies to three nodes, which then run at half of
// their capacity. The nodes mostly wait, so the columns of a row run at the same time, each with nodes of its
// own.
//
//   node bench/service.mjs [--checkout DIR]... [--only stuck,slow]
//
// Without these options, it also replaces the table in bench/results.md.
import { setTimeout as sleep } from "node:timers/promises";
import { need, options } from "./measure.mjs";
import { until } from "./pool-scene.mjs";
import { listed, range, routesOf, startBridge, startHaproxy, startNode, startNodes } from "./service/rig.mjs";
import { SCENES } from "./service/scenes.mjs";
import { method, table, writeTable } from "./table.mjs";

need("haproxy");

const HEALTHY_SECONDS = 5;
/** How the functions are exported. */
const LIST = { functions: 100, isList: true };
const OTHER_FILES = [
  { title: "the same with 100 routes", functions: 100, isList: false },
  { title: "the same with one function", functions: 1, isList: false },
];

const checkouts = options.checkout ?? ["."];
const rows = [];
for (const [id, scene] of Object.entries(SCENES)) {
  if (options.only?.split(",").includes(id) === false) continue;
  for (const file of [LIST, ...(scene.hasAllFiles ? OTHER_FILES : [])]) {
    const rivals = file === LIST && !scene.needsBridges ? [haproxy, erpc] : [];
    const ways = [...checkouts.map((checkout) => isthmus(checkout, file)), ...rivals];
    const rigs = await Promise.all(ways.map((way) => prepare(scene, file, way)));
    const figures = await Promise.all(rigs.map((rig) => play(scene, rig)));
    rows.push([file.title ?? scene.title, ...figures, ...(rivals.length > 0 ? [] : ["", ""])]);
    console.error(rows.at(-1).join(" | "));
  }
}
const text = `${table(["", ...(options.checkout ?? ["Isthmus"]), "HAProxy", "random `:erpc`"], rows)}\n\n${method(1)}`;
console.log(text);
if (options.checkout === undefined && options.only === undefined)
  writeTable(new URL("results.md", import.meta.url), "<!-- bench/service.mjs -->", text);
process.exit();

function isthmus(checkout, { functions, isList }) {
  return async (callers, billing, limit) => {
    const routes = callers.flatMap(({ id }) => routesOf(functions, isList, { from: id, max_running: limit }));
    const programs = await Promise.all(
      range(3).map(() => startBridge(checkout, [...callers, ...billing], routes)),
    );
    for (const caller of callers)
      await until("all bridges are listed", async () => (await listed(caller, functions - 1)) === 3);
    return { way: "pool", programs };
  };
}

async function haproxy(_callers, billing, limit) {
  const programs = await Promise.all(range(3).map(() => startHaproxy(billing, limit)));
  return { way: `{http, [${programs.map(({ port }) => port)}]}`, programs };
}

async function erpc([shop], billing) {
  await shop.ask("erlang:set_cookie(cookie_billing)");
  return { way: `{erpc, [${billing.map(({ name }) => `'${name}'`)}]}`, programs: [] };
}

async function prepare(scene, file, connect) {
  const { seconds = 30, rate = 60, tries = 1, functions = file.functions } = scene;
  const billing = await startNodes("billing", 3);
  const callers = await Promise.all(
    ["shop", ...(scene.hasPartner ? ["partner"] : [])].map((id) => startNode(id)),
  );
  const { way, programs } = await connect(callers, billing, scene.limit);

  async function load(caller, changes) {
    const settings = {
      way,
      work: "query",
      seconds: HEALTHY_SECONDS + seconds,
      rate,
      tries,
      functions,
      ...changes,
    };
    const map = Object.entries(settings).map(([key, value]) => `${key} => ${value}`);
    return JSON.parse(await caller.ask(`service_load:load(#{${map}})`)).map(([ms, isOk, name]) => ({
      at: ms / 1000 - HEALTHY_SECONDS,
      isOk,
      node: billing.findIndex((node) => node.name === name),
    }));
  }

  const stop = () => Promise.all([...programs, ...callers, ...billing].map((one) => one.stop()));
  return { shop: callers[0], partner: callers[1], billing, load, stop };
}

async function play(scene, rig) {
  await scene.prepare?.(rig);
  const disturbed = sleep(HEALTHY_SECONDS * 1000).then(() => scene.disturb?.(rig));
  const [requests] = await Promise.all([rig.load(rig.shop), disturbed]);
  await rig.stop();
  return scene.figure(requests);
}
