// Measures what users run: the standalone binary with the starter's file, called through Isthmus.Pool. It
// prints how many calls and casts of several sizes the bridge carries per second of CPU time, and its memory.
//
//   node bench/capacity.mjs [--rounds 3] [--ms 1000]
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { root } from "../scripts/lib/root.mjs";
import { cpuOf, folder, HOST, memoryMib, need, print, start, turns } from "./measure.mjs";
import { freePort } from "./pool-scene.mjs";
import { spread, table } from "./table.mjs";

/**
 * Each request, and how many are in flight. With few callers, the bridge wakes up for almost every signal.
 */
const REQUESTS = {
  "1 Ecto row": ["rows 1", 1000],
  "4 Ecto rows": ["rows 4", 1000],
  "40 Ecto rows": ["rows 40", 200],
  "binary of 100 B": ["binary 100", 1000],
  "binary of 10 KiB": ["binary 10240", 1000],
  "binary of 1 MiB": ["binary 1048576", 16],
};
const SERVER_ROUTE =
  '  - { from: shop, to: billing, name: Billing.Ready, nodes: "billing@*", structs: [Shop.Order] }\n';

need("elixir");
const target = `linux-${process.arch === "x64" ? "amd64" : process.arch}`;
execFileSync(process.execPath, [join(root, "scripts/program.mjs"), target]);

/** @param {string} name */
function startNode(name) {
  const cookie = `cookie_of_${name}`;
  writeFileSync(join(folder, `${name}.cookie`), cookie, { mode: 0o600 });
  const flags = "-start_epmd false +sbwt none -kernel inet_dist_use_interface {127,0,0,1}";
  const args = ["--name", `${name}@${HOST}`, "--cookie", cookie, "--erl", flags];
  return start(0, "= ", "elixir", [...args, join(root, "bench/capacity.exs")]);
}

const [shop] = await Promise.all([startNode("shop"), startNode("billing")]);
const file = join(folder, "isthmus.yaml");
const starter = readFileSync(join(root, "examples/starter/isthmus.yaml"), "utf8");
// A route must list the metadata of Ecto rows in requests.
writeFileSync(
  file,
  (starter + SERVER_ROUTE).replaceAll("[Shop.Order]", "[Shop.Order, Ecto.Schema.Metadata]"),
);
Object.assign(process.env, { SHOP_HOSTS: HOST, BILLING_HOSTS: HOST, INSTANCE: await freePort() });
const binary = join(root, "dist", `isthmus-${target}`);
const { pid } = await start(1, "isthmus started", binary, ["run", "--log-format", "json", file]);

await sleep(10_000);
const idleMib = memoryMib([pid], "VmRSS");

const rows = [];
for (const [title, [request, width]] of Object.entries(REQUESTS)) {
  const rates = [];
  for (const kind of ["function", "call", "cast"]) {
    const [rounds] = await turns([shop], async (_, ms) => {
      const before = cpuOf([pid]);
      const count = Number(await shop.ask(`${kind} ${request} ${width} ${ms}`));
      return { count, cpu: cpuOf([pid]) - before };
    });
    rates.push(spread(rounds.map(({ count, cpu }) => (count * 1e6) / cpu)));
  }
  rows.push([title, ...rates]);
}

const heads = [
  "request",
  "function calls per second",
  "GenServer calls per second",
  "GenServer casts per second",
];
const memory = `The bridge's resident memory was ${idleMib.toFixed(0)} MiB when idle, and at most ${memoryMib([pid]).toFixed(0)} MiB.`;
print(`${table(heads, rows)}\n\n${memory}`);
