// Compares what an application's usual data costs Node.js with the client, with JSON over HTTP and with gRPC.
// Only the CPU time of Node.js counts. README.md says how to get the libraries. With two checkouts, the
// rivals are left out, and the last column divides the second by the first.
//
//   UNDICI=FOLDER node bench/client-rows.mjs --rounds 5 --ms 80 [--only receive,rows] [--checkout DIR]...
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { cpuOf, folder, HOST, need, options, print, start, turns } from "./measure.mjs";
import { digits, median, spread, table } from "./table.mjs";

const SHAPES = {
  row: "1 Ecto row",
  rows: "50 Ecto rows",
  events: "300 JSON events",
  dates: "1,000 dates with floats",
  products: "40 rows of 30 columns",
  ledger: "365 days with decimals",
  comments: "180 nested comments",
};
const VALUES = {
  rows: "an Ecto row",
  products: "a row of 30 columns",
  ledger: "a day with decimals",
  comments: "15 nested comments",
  tokens: "a token, 2,000 at once",
  slow: "a token every 2 ms",
};
const IN_PROTO = ["row", "rows", "events", "dates"];
const FURTHER = ["products", "ledger", "comments"];
const NODE = `shop@${HOST}`;
const COOKIE = "cookie_of_the_shop";

need("elixir");
if (!process.env.UNDICI) {
  console.error('Set UNDICI, as "Against HTTP" in bench/README.md describes.');
  process.exit(1);
}
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
execFileSync("erlc", ["-o", folder, ...globSync(file("../beam/src/*.erl"))]);
const erl =
  "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
const server = await start(0, "= ", "elixir", [
  ...["--name", NODE, "--cookie", COOKIE, "--erl", erl, "-pa", folder],
  ...["-r", file("../beam/lib/isthmus/stream.ex"), file("client-rows.exs")],
]);
const program = (core, kind, ...args) =>
  start(core, "= ", process.execPath, [
    file("peers/rows-caller.mjs"),
    kind,
    `http://${HOST}:${server.first}`,
    ...args,
  ]);

const checkouts = options.checkout ?? [file("..")];
const isComparison = checkouts.length > 1;
const clients = await Promise.all(
  checkouts.map((checkout) => program(1, "client", resolve(checkout), NODE, COOKIE)),
);
const others = isComparison ? [{ title: "first", caller: clients[0], offers: () => true }] : await rivals();

const loadsOf = (way, shapes, title) => shapes.map((shape) => ({ way, shape, title: title(shape) }));
const loads = [
  ...loadsOf("receive", Object.keys(SHAPES), (shape) => `receive ${SHAPES[shape]}`),
  ...loadsOf("send", IN_PROTO, (shape) => `send ${SHAPES[shape]}`),
  ...loadsOf("return", Object.keys(SHAPES), (shape) => `receive and send back ${SHAPES[shape]}`),
  ...loadsOf("stream", Object.keys(VALUES), (shape) => `stream ${VALUES[shape]}`),
  ...loadsOf("events", ["rows", ...FURTHER], (shape) => `an event with ${VALUES[shape]}`),
  ...loadsOf("worker", ["rows", ...FURTHER], (shape) => `a worker returns ${SHAPES[shape]}`),
].filter((load) => others.some(({ offers }) => offers(load)) && isWanted(load));
const callersOf = (load) => [
  clients.at(-1),
  ...others.filter(({ offers }) => offers(load)).map(({ caller }) => caller),
];

// A real program sees many shapes, so V8 must not get to specialize the code for one of them.
for (const load of loads) for (const caller of callersOf(load)) await cost(caller, load, Number(options.ms));

const rows = [];
for (const load of loads) {
  const [ours, ...found] = await turns(callersOf(load), (caller, ms) => cost(caller, load, ms));
  const ratios = others.map(({ offers }) => {
    const rounds = offers(load) ? found.shift() : undefined;
    return rounds ? spread(ours.map(({ node }, i) => node / rounds[i].node)) : "–";
  });
  rows.push([load.title, digits(median(ours.map(({ node }) => node))), ...ratios]);
}
print(table(["CPU time in Node.js", "client, µs", ...others.map(({ title }) => `/ ${title}`)], rows));

async function rivals() {
  const grpc = await program(0, "grpc-server");
  const hasProto = ({ way, shape }) =>
    way === "stream" ? !FURTHER.includes(shape) : IN_PROTO.includes(shape);
  const isRequest = ({ way }) => way !== "events" && way !== "worker";
  return [
    { title: "HTTP", caller: await program(1, "http", "1"), offers: isRequest },
    {
      title: "HTTP in batches of 100",
      caller: await program(1, "http", "100"),
      offers: ({ way, shape }) => way === "stream" && shape !== "slow",
    },
    {
      title: "gRPC",
      caller: await program(1, "grpc", grpc.first),
      offers: (load) => isRequest(load) && hasProto(load),
    },
  ];
}

function isWanted({ way, shape }) {
  return options.only?.split(",").some((name) => [way, shape, `${way}-${shape}`].includes(name)) ?? true;
}

/** The CPU time of one call, or of one value. */
async function cost(caller, { way, shape }, ms) {
  const before = cpuOf([caller.pid]);
  const count = Number(await caller.ask(`${way} ${shape} ${ms}`));
  return { node: (cpuOf([caller.pid]) - before) / count };
}
