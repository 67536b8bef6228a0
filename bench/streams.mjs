// Compares a function's stream through a bridge with plainly written HTTP streaming, both direct and through
// nginx. The CPU time of all processes counts. README.md says how to get the libraries.
//
//   ERL_LIBS=FOLDER node bench/streams.mjs [--only tokens,rows,file,slow,Elixir,Node.js] [--rounds 3]
import { execFileSync } from "node:child_process";
import { globSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { elixir, startNginx } from "./http-rig.mjs";
import { bridge, cluster, cpuOf, folder, need, options, print, start, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

/** `size` is the number of values, or the bytes of the file. */
const LOADS = {
  tokens: { size: 100_000, title: "100,000 tokens of 100 bytes, CPU ms" },
  rows: { size: 100_000, title: "100,000 rows, CPU ms" },
  file: { size: 200e6, title: "a file of 200 MB, CPU ms" },
  slow: { size: 50, title: "a token every 10 ms, median delay in ms" },
};
/** A stream has few batches, so V8 needs more than one run to compile the bridge's code for them. */
const WARM_UP_STREAMS = 3;
/** nginx would otherwise hold tokens back. Its buffers get the size of the file's chunks. */
const NO_BUFFERING = "proxy_buffering off; proxy_buffer_size 64k; proxy_buffers 8 64k;";

need("elixir", "nginx");
if (!process.env.ERL_LIBS) {
  console.error('Set ERL_LIBS, as "Against HTTP" in bench/README.md describes.');
  process.exit(1);
}
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const clusters = {
  a: cluster("a", "bridge"),
  web: { ...cluster("web", "bridge"), discovery: undefined, clients: true, untrusted: true },
  b: cluster("b", "bridge"),
};
const READERS = {
  Elixir: () => startNode("a", "reader"),
  "Node.js": () =>
    start(0, "= ", process.execPath, [
      file("peers/stream-reader.mjs"),
      clusters.web.node,
      clusters.web.cookie,
    ]),
};
const [loads, readers] = [LOADS, READERS].map(chosen);
const unknown = options.only?.split(",").filter((name) => !(name in LOADS || name in READERS)) ?? [];
if (unknown.length > 0) {
  console.error(`There is no row named ${unknown}. Choose from ${Object.keys({ ...LOADS, ...READERS })}.`);
  process.exit(1);
}

const modules = globSync(file("../beam/src/*.erl"));
execFileSync("erlc", ["-o", folder, ...modules]);
const largeFile = join(folder, "large.bin");
if (loads.includes("file")) writeFileSync(largeFile, Buffer.alloc(LOADS.file.size, 0xfe));

const server = await startNode("b", "server", largeFile);
const nginx = await startNginx(server.first, NO_BUFFERING);
const routes = ["a", "web"].map((from) => ({ from, to: "b", function: "Source.stream/2", nodes: "b*" }));
const middle = await bridge("bridge", { pool: {}, clusters, routes });
const ways = [
  { target: server.first, pids: [] },
  { target: nginx.port, pids: [nginx.pid] },
  { target: "bridge", pids: [middle.pid] },
];

const rows = [];
for (const from of readers) {
  const reader = await READERS[from]();
  for (const load of loads) {
    for (let run = 0; run < WARM_UP_STREAMS; run++) await read(reader, ways[2], load);
    const found = await turns(ways, (way) => read(reader, way, load));

    const [direct, proxied, bridged] = found.map((rounds) => rounds.map(({ ms }) => ms));
    const ratios = [direct, proxied].map((other) => bridged.map((ms, round) => ms / other[round]));
    rows.push([`${from}: ${LOADS[load].title}`, ...[direct, proxied, bridged, ...ratios].map(spread)]);
  }
}
print(table(["", "HTTP", "HTTP through nginx", "bridge", "bridge / HTTP", "bridge / nginx"], rows));

/** The keys that `--only` names, or all if it names none of them. */
function chosen(choices) {
  const all = Object.keys(choices);
  const named = all.filter((name) => options.only?.split(",").includes(name));
  return named.length > 0 ? named : all;
}

function startNode(id, ...args) {
  const sources = ["pool", "stream"].flatMap((name) => ["-r", file(`../beam/lib/isthmus/${name}.ex`)]);
  return elixir(id, ["-pa", folder, ...sources, file("streams.exs"), ...args]);
}

/** Reads one whole stream, and returns its figure for the table. */
async function read(reader, { target, pids }, load) {
  const { size } = LOADS[load];
  const all = [reader.pid, server.pid, ...pids];
  const before = cpuOf(all);
  const [received, delayUs] = (await reader.ask(`${target} ${load} ${size}`)).split(" ").map(Number);
  const cpuUs = cpuOf(all) - before;

  if (received !== size) throw new Error(`${load} from ${target} had ${received} instead of ${size}.`);
  return { ms: (load === "slow" ? delayUs : cpuUs) / 1000 };
}
