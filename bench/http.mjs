// Compares a function call through a bridge with the same function as JSON over HTTP, both direct and
// through nginx. The CPU time of all processes counts. README.md says how to get the libraries.
//
//   ERL_LIBS=FOLDER UNDICI=FOLDER node bench/http.mjs [--only Elixir,Node.js] [--rounds 3] [--ms 1000]
import { fileURLToPath } from "node:url";
import { elixir, startNginx } from "./http-rig.mjs";
import { bridge, cluster, cpuOf, need, options, print, start, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

const LOADS = {
  "small 32": "a small map, 32 callers",
  "rows 32": "50 rows, 32 callers",
  "dated 32": "50 rows with dates, 32 callers",
  "small 1": "a small map, 1 caller",
  "rows 1": "50 rows, 1 caller",
};

need("elixir", "nginx");
if (!process.env.ERL_LIBS || !process.env.UNDICI) {
  console.error('Set ERL_LIBS and UNDICI, as "Against HTTP" in bench/README.md describes.');
  process.exit(1);
}
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const server = await elixir("b", [file("http.exs"), "server"]);
const nginx = await startNginx(server.first);
const clusters = { a: cluster("a", "bridge", []), b: cluster("b", "bridge") };
const routes = ["small", "rows", "dated"].map((name) => ({
  from: "a",
  to: "b",
  function: `Shop.${name}/1`,
  nodes: "b*",
}));
const middle = await bridge("bridge", { clusters, routes });
const ways = [
  { target: server.first, pids: [] },
  { target: nginx.port, pids: [nginx.pid] },
  { target: clusters.a.node, pids: [middle.pid] },
];
const CALLERS = {
  Elixir: () => elixir("a", [file("http.exs"), "caller"]),
  "Node.js": () =>
    start(0, "= ", process.execPath, [file("peers/http-caller.mjs"), clusters.a.node, clusters.a.cookie]),
};

const rows = [];
for (const from of options.only?.split(",") ?? Object.keys(CALLERS)) {
  const caller = await CALLERS[from]();
  for (const [load, title] of Object.entries(LOADS)) {
    const found = await turns(ways, async ({ target, pids }, ms) => {
      const all = [caller.pid, server.pid, ...pids];
      const before = cpuOf(all);
      const count = Number(await caller.ask(`${target} ${load} ${ms}`));
      // The first load warms the programs up for the others.
      return { cpu: (cpuOf(all) - before) / count, ...(load === "small 32" && { count }) };
    });
    const [direct, proxied, bridged] = found.map((rounds) => rounds.map(({ cpu }) => cpu));
    const ratios = [direct, proxied].map((other) => bridged.map((cpu, round) => cpu / other[round]));
    rows.push([`${from}: ${title}`, ...[direct, proxied, bridged, ...ratios].map(spread)]);
  }
}
print(
  table(
    ["CPU time of a call, µs", "HTTP", "HTTP through nginx", "bridge", "bridge / HTTP", "bridge / nginx"],
    rows,
  ),
);
