// Starts the nodes, bridges and proxies of bench/service.mjs and bench/service-cost.mjs.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { NO_RISK } from "../accepted-risks.mjs";
import { bridge, cluster, folder, HOST, start } from "../measure.mjs";
import { freePort, run, until } from "../pool-scene.mjs";

export const range = (count) => Array.from({ length: count }, (_, i) => i);

const api = join(folder, "api.erl");
const bodies = range(1000).map((i) => `f${i}(Work) -> service_load:work(Work).\n`);
writeFileSync(api, `-module(api).\n-compile([export_all, nowarn_export_all]).\n${bodies.join("")}`);
execFileSync("erlc", ["-o", folder, api, fileURLToPath(new URL("service_load.erl", import.meta.url))]);

let lastNumber = 0;

/** Starts a node of the cluster `id`, on which `ask` evaluates Erlang. A node of billing runs the service. */
export async function startNode(id, name = `${id}${++lastNumber}@${HOST}`) {
  const flags = `-noshell -name ${name} -setcookie cookie_${id} -start_epmd false -connect_all false`;
  const quiet = "+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}";
  const args = [...`${flags} ${quiet}`.split(" "), "-pa", folder, "-s", "pool_load", "console"];
  const beam = await start(0, "= ", "erl", args);
  const ask = (text) => beam.ask(`${text}.`);
  const httpPort = id === "billing" ? await ask("service_load:serve()") : undefined;
  return { id, name, ask, httpPort, stop: beam.stop };
}

export const startNodes = (id, count) => Promise.all(range(count).map(() => startNode(id)));

/** Exports `count` functions as the manual recommends, in one list or with one route each. */
export function routesOf(count, isList, keys = {}) {
  const route = { from: "shop", to: "billing", nodes: "billing*", ready: "database", balance: "least_busy" };
  const functions = range(count).map((i) => `api:f${i}/1`);
  return (isList ? [functions] : functions).map((exported) => ({
    ...route,
    ...NO_RISK,
    ...keys,
    function: exported,
  }));
}

/** Starts a bridge of a pool that dials all of `nodes`. */
export async function startBridge(checkout, nodes, routes) {
  const [name, port] = [`bridge${++lastNumber}`, await freePort()];
  const clusters = {};
  for (const node of nodes) {
    clusters[node.id] ??= cluster(node.id, name, []);
    clusters[node.id].discovery.hosts.push(node.name);
  }

  const file = { pool: {}, admin: { listen: { port } }, clusters, routes };
  const started = await bridge(name, file, checkout);
  return { ...started, isReady: async () => (await fetch(`http://${HOST}:${port}/readyz`)).ok };
}

/** How many bridges a node lists for the function with this number. */
export async function listed(node, number) {
  return Number(await node.ask(`length(isthmus_pool:bridges({function, api, f${number}, 1}))`));
}

/**
 * @param limit the most requests on each node. Further ones wait for a second, as HAProxy cannot refuse at
 * once.
 */
export async function startHaproxy(nodes, limit) {
  const port = await freePort();
  const file = join(folder, `haproxy${port}.cfg`);
  const lines = [
    "global",
    "maxconn 2000",
    "listen billing",
    `bind ${HOST}:${port}`,
    "mode http",
    "balance leastconn",
    ...["connect 1s", "client 10s", "server 5s", "queue 1s"].map((timeout) => `timeout ${timeout}`),
    ...nodes.map(({ httpPort }, i) => `server node${i} ${HOST}:${httpPort} maxconn ${limit ?? 0}`),
  ];
  writeFileSync(file, `${lines.join("\n")}\n`);

  const program = run("haproxy", ["-db", "-f", file]);
  await until("HAProxy answers", () =>
    fetch(`http://${HOST}:${port}/`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return { port, stop: () => program.end() };
}
