// Measures what an untrusted request of 1 MiB costs the node that gets it, for the worst shapes that we know.
// Each request has as much of its shape as the bridge allows. The node is the `erl` in PATH.
import { startNode } from "@isthmus/core";
import { epmdResolver } from "@isthmus/epmd-client";
import { encode, tuple } from "@isthmus/etf";
import { beam, bridge, cluster, cpuOf, HOST, options } from "../measure.mjs";
import { nested, times } from "./terms.mjs";

const BYTES = 1024 * 1024 - 1024;
const CALLS = 5;
const MAX_RATIO = 10;
const FIELDS = ["id", "name", "sku", "qty", "price", "tax", "unit", "note"];

const repeated = (term, bytes) => times(bytes / (encode(term).length - 1), () => term);
const mapOf = (keys) => new Map(keys.map((key) => [key, []]));
/** A node sorts up to 32 keys by insertion, which is slowest if they descend and differ only at the end. */
const descending = (make) => mapOf(times(32, (i) => make(32 - i)));
const asHashedKey = (inner) => mapOf([...times(32, (i) => i), inner]);
const asSortedKeys = (inner) => descending((i) => tuple(inner, i));

/** Each function builds a term of at most the given size. The first is the baseline. */
const SHAPES = {
  "a flat list of maps": (bytes) => repeated(new Map(FIELDS.map((name, i) => [name, i])), bytes),
  "maps of 32 descending strings": (bytes) =>
    repeated(
      descending((i) => String.fromCharCode(64 + i)),
      bytes,
    ),
  "one large map": (bytes) => mapOf(times(bytes / 6, (i) => i)),
  "integers of 512 bytes": (bytes) => repeated(2n ** 4096n - 1n, bytes),
  "tuples nested 990 deep": (bytes) =>
    repeated(
      nested(990, 1, (inner) => tuple(inner)),
      bytes,
    ),
  "a list in keys four deep": (bytes) => nested(4, repeated([], bytes - 1000), asHashedKey),
  "long keys that are sorted": (bytes) => asSortedKeys(repeated(tuple([]), bytes / 33)),
  "sorted keys in sorted keys": (bytes) => repeated(nested(2, "", asSortedKeys), bytes),
  "large maps as sorted keys": (bytes) =>
    repeated(
      descending((i) => mapOf(times(33, (k) => 32 * k + i))),
      bytes,
    ),
};

const sink = await beam("sink", "b1", "cookie_b");
const clusters = { a: { ...cluster("a", "bridge", []), untrusted: true }, b: cluster("b", "bridge") };
const routes = [{ from: "a", to: "b", function: "erlang:is_binary/1", node: `b1@${HOST}` }];
await bridge("bridge", { clusters, routes }, options.checkout?.[0]);
const resolver = epmdResolver(clusters.a.epmd);
const caller = await startNode({
  name: `a1@${HOST}`,
  cookie: "cookie_a",
  listen: false,
  epmd: false,
  resolver,
});

const call = (term) =>
  caller.processes.erpc.call(clusters.a.node, "erlang", "is_binary", [term], { timeoutMs: 120_000 });

async function isAllowed(term) {
  try {
    await call(term);
    return true;
  } catch (error) {
    if (error.context?.reason?.text === "undef") return false;
    throw error;
  }
}

/** What the shape may not use is filled with the most costly term that JSON can express too. */
async function largestAllowed(build) {
  for (let bytes = BYTES; bytes > 1000; bytes *= 0.85) {
    const term = [build(bytes), SHAPES["maps of 32 descending strings"](BYTES - bytes)];
    if (await isAllowed(term)) return { term, bytes };
  }
  throw new Error("The bridge allows no request.");
}

const rows = [];
for (const [shape, build] of Object.entries(SHAPES))
  rows.push({ shape, samples: [], ...(await largestAllowed(build)) });

for (let round = 0; round < Number(options.rounds); round++)
  for (const { term, samples } of rows) {
    const before = cpuOf([sink.pid]);
    for (let i = 0; i < CALLS; i++) await call(term);
    samples.push((cpuOf([sink.pid]) - before) / CALLS / 1000);
  }

const medians = rows.map(({ samples }) => samples.toSorted((a, b) => a - b)[samples.length >> 1]);
console.log("| shape | KiB of it allowed | CPU of the node, ms | ratio |\n| --- | --- | --- | --- |");
for (const [i, { shape, bytes }] of rows.entries())
  console.log(
    `| ${shape} | ${Math.round(bytes / 1024)} | ${medians[i].toFixed(1)} | ${(medians[i] / medians[0]).toFixed(1)} |`,
  );
if (Math.max(...medians) > MAX_RATIO * medians[0]) process.exitCode = 1;
