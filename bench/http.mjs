// Compares a function call through a bridge with the same function as JSON over HTTP, both direct and
// through nginx. The CPU time of all processes counts. README.md says how to get the libraries.
//
//   ERL_LIBS=FOLDER UNDICI=FOLDER node bench/http.mjs [--only Elixir,Node.js] [--rounds 3] [--ms 1000]
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bridge, cluster, cpuOf, folder, HOST, need, options, print, start, turns } from "./measure.mjs";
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
const server = await elixir("b", "server");
const proxyPort = await freePort();
const nginx = await startNginx(proxyPort, server.first);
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
  { target: proxyPort, pids: [nginx.pid] },
  { target: clusters.a.node, pids: [middle.pid] },
];
const CALLERS = {
  Elixir: () => elixir("a", "caller"),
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

function elixir(id, role) {
  const erl =
    "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
  return start(0, "= ", "elixir", [
    "--name",
    `${id}1@${HOST}`,
    "--cookie",
    `cookie_${id}`,
    "--erl",
    erl,
    file("http.exs"),
    role,
  ]);
}

async function freePort() {
  const listener = createServer().listen(0, HOST);
  await once(listener, "listening");
  const { port } = listener.address();
  await once(listener.close(), "close");
  return port;
}

/** Connections are kept alive on both sides, as they are for the bridge. */
function startNginx(port, upstream) {
  const config = join(folder, "nginx.conf");
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${folder};`,
  );
  writeFileSync(
    config,
    `daemon off; master_process off; pid ${folder}/nginx.pid; events {}
    http {
      access_log off; keepalive_requests 1000000; keepalive_timeout 600; ${temporary.join(" ")}
      upstream shop { server ${HOST}:${upstream}; keepalive 64; keepalive_requests 1000000; }
      server { listen ${HOST}:${port}; location / { proxy_pass http://shop; proxy_http_version 1.1; proxy_set_header Connection ""; } }
    }`,
  );
  return start(1, "= ", "sh", ["-c", 'echo "= ready"; exec nginx -e stderr -c "$0"', config]);
}
