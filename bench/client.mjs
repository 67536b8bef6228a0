// Compares the Node.js client with JSON over HTTP, for many shapes of data and in both directions. Eight
// calls are in flight, and the CPU time of Node.js and of Elixir counts. README.md says how to get undici.
// With two checkouts, the last columns divide the second by the first.
//
//   UNDICI=FOLDER node bench/client.mjs --rounds 7 --ms 120 [--only receive,wide,send-tree] [--checkout DIR]...
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { cpuOf, HOST, need, options, print, start, turns } from "./measure.mjs";
import { digits, median, spread, table } from "./table.mjs";

const WAYS = { receive: "receive", send: "send", return: "receive and send back" };
const BOTH = ["receive", "send"];
const ALL = Object.keys(WAYS);
/** The shapes of client.exs, with the ways in which each is measured. */
const SHAPES = {
  document: { title: "1 document with string keys", ways: ALL },
  documents: { title: "200 documents", ways: ALL },
  floats: { title: "10,000 floats", ways: BOTH },
  strings: { title: "5,000 short strings", ways: BOTH },
  text: { title: "40 KB of non-ASCII text", ways: BOTH },
  keyword: { title: "1 keyword list", ways: ["send"] },
  keywords: { title: "200 keyword lists", ways: BOTH },
  tree: { title: "a tree of 1,023 maps", ways: BOTH },
  keys: { title: "a map with 50 keys", ways: ["return"] },
  wide: { title: "a map with 10,000 keys", ways: ALL },
  decimals: { title: "1,000 decimals", ways: ALL },
  tuples: { title: "1,000 nested tuples", ways: ALL },
  structs: { title: "100 structs with dates and decimals", ways: ALL },
  index: { title: "1,000 maps under integer keys", ways: ALL },
};
const NODE = `shop@${HOST}`;
const COOKIE = "cookie_of_the_shop";

need("elixir");
if (!process.env.UNDICI) {
  console.error('Set UNDICI, as "Against HTTP" in bench/README.md describes.');
  process.exit(1);
}
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const erl =
  "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
const server = await start(0, "= ", "elixir", [
  ...["--name", NODE, "--cookie", COOKIE, "--erl", erl],
  file("client.exs"),
]);
const caller = (...args) => start(1, "= ", process.execPath, [file("peers/shapes-caller.mjs"), ...args]);
const checkouts = options.checkout ?? [file("..")];
const callers = await Promise.all([
  caller("http", `http://${HOST}:${server.first}`),
  ...checkouts.map((checkout) => caller("client", resolve(checkout), NODE, COOKIE)),
]);

const isWanted = (way, shape) =>
  options.only?.split(",").some((name) => [way, shape, `${way}-${shape}`].includes(name)) ?? true;
const loads = ALL.flatMap((way) =>
  Object.keys(SHAPES)
    .filter((shape) => SHAPES[shape].ways.includes(way) && isWanted(way, shape))
    .map((shape) => ({ way, shape })),
);

// A real program sees many shapes, so V8 must not get to specialize the code for one of them.
for (const load of loads) for (const subject of callers) await cost(subject, load, Number(options.ms));

const rows = [];
const againstHttp = [];
for (const load of loads) {
  const found = await turns(callers, (subject, ms) => cost(subject, load, ms));
  const [http, first, ours] = [found[0], found[1], found.at(-1)];
  const times = [http, ours].map((rounds) => digits(median(rounds.map(({ total }) => total))));
  const others = checkouts.length > 1 ? [http, first] : [http];
  const compared = others.flatMap((other) => [ratios(ours, other, "total"), ratios(ours, other, "node")]);
  rows.push([`${WAYS[load.way]} ${SHAPES[load.shape].title}`, ...times, ...compared.map(spread)]);
  againstHttp.push(median(compared[0]));
}

const head = ["CPU time, µs", "HTTP", "client", "client / HTTP", "in Node.js alone"];
if (checkouts.length > 1) head.push("second / first", "in Node.js alone");
const mean = Math.exp(againstHttp.reduce((sum, ratio) => sum + Math.log(ratio), 0) / againstHttp.length);
print(`${table(head, rows)}\n\nThe geometric mean of client / HTTP is ${digits(mean)}.`);

/** The CPU time of one call, in Node.js alone and together with the Elixir node. */
async function cost(subject, { way, shape }, ms) {
  const used = () => [subject, server].map(({ pid }) => cpuOf([pid]));
  const before = used();
  const count = Number(await subject.ask(`${way} ${shape} ${ms}`));
  const [node, beam] = used().map((after, i) => (after - before[i]) / count);
  return { node, total: node + beam };
}

function ratios(rounds, others, figure) {
  return rounds.map((round, i) => round[figure] / others[i][figure]);
}
