// Measures how fast @isthmus/etf, erlang_js, @msgpack/msgpack and the BEAM encode and decode terms.
// MessagePack has no atoms, tuples or pids, so it gets plain objects instead. With two built checkouts, it
// compares their codecs instead.
//
//   node bench/codec.mjs [--checkout DIR --checkout DIR] [--only call,rows] [--rounds 3] [--ms 300]
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath, pathToFileURL } from "node:url";
import { spread, table } from "./table.mjs";

const TERMS = {
  call: "call, 113 bytes",
  mixed: "mixed term, 2 KB",
  rows: "7,200 maps, 1 MB",
  integers: "100,000 integers",
  bytes: "binary, 1 MiB",
};

/**
 * Each loader returns `encode`, `decode` and `value`, which converts a BEAM's bytes into the codec's own
 * input.
 */
const CODECS = {
  Isthmus: async (module = "@isthmus/etf") => {
    const { decode, encode } = await import(module);
    return { decode, encode, value: decode };
  },
  erlang_js: async () => {
    const { Erlang } = createRequire(import.meta.url)("erlang_js");
    const now = (convert) => (value) => {
      let result;
      convert(value, (error, converted) => {
        result = error ?? converted;
      });
      return result;
    };
    const decode = now(Erlang.binary_to_term);
    return { decode, encode: now(Erlang.term_to_binary), value: decode };
  },
  "@msgpack/msgpack": async () => {
    const { decode, encode } = createRequire(import.meta.resolve("@isthmus/trunk"))("@msgpack/msgpack");
    const { fromTerm } = await import("@isthmus/client");
    const term = (await import("@isthmus/etf")).decode;
    const plain = (_, value) => (typeof value === "bigint" ? Number(value) : value);
    const value = (bytes, name) =>
      name === "bytes" ? term(bytes) : JSON.parse(JSON.stringify(fromTerm(term(bytes)), plain));
    return { decode, encode, value };
  },
};

if (process.argv[2] === "run") await run(await CODECS[process.argv[3]](process.argv[4]));
else await compareCodecs();

async function compareCodecs() {
  const { beam, folder, measure, options, print, start, turns } = await import("./measure.mjs");
  const self = fileURLToPath(import.meta.url);
  const etfOf = (checkout) => pathToFileURL(resolve(checkout, "packages/etf/dist/index.js")).href;
  const codecs =
    options.checkout?.map((checkout) => ["Isthmus", etfOf(checkout)]) ??
    Object.keys(CODECS).map((name) => [name]);
  const subjects = [];
  for (const args of codecs) subjects.push(await start(1, "= ", process.execPath, [self, "run", ...args]));
  const erlang = await beam("source", "codec", "cookie", { core: 1 });
  if (options.checkout === undefined) subjects.push(erlang);
  const isRatio = options.checkout?.length === 2;
  const rows = [];
  for (const [name, title] of Object.entries(TERMS)) {
    if (options.only?.split(",").includes(name) === false) continue;
    const way = `${folder}/${name}`;
    await erlang.ask(`write ${way} 0`);
    for (const command of ["encode", "decode"]) {
      const found = await turns(subjects, (subject, ms) => measure(subject, { way }, command, ms));
      const rates = found.map((rounds) => rounds.map(({ count, us }) => (count * 1e6) / us));
      if (isRatio) rates.push(rates[1].map((rate, round) => rate / rates[0][round]));
      rows.push([command === "encode" ? `**${title}**: encode` : command, ...rates.map(spread)]);
    }
  }
  const titles = options.checkout ?? [...Object.keys(CODECS), "BEAM"];
  print(table(["operations per second", ...titles, ...(isRatio ? ["second / first"] : [])], rows));
}

/**
 * Reads commands such as "encode FILE MILLISECONDS", and prints the number of operations and the microseconds
 * they took.
 */
async function run({ decode, encode, value }) {
  console.log("= ready");
  for await (const line of createInterface({ input: process.stdin })) {
    const [kind, file, ms] = line.split(" ");
    const term = value(readFileSync(file), basename(file));
    const bytes = encode(term);
    const started = performance.now();
    let count = 0;
    let took = 0;
    for (let part = 1; took < Number(ms); count += part) {
      if (took < Number(ms) / 10) part *= 2;
      for (let i = 0; i < part; i++) kind === "encode" ? encode(term) : decode(bytes);
      took = performance.now() - started;
    }
    console.log(`= [${count},${Math.round(took * 1000)},0,0]`);
  }
}
