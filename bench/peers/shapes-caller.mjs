// The Node.js caller of client.mjs and tls.mjs. It reads "WAY SHAPE MILLISECONDS", and prints the number of
// calls.
//
//   node shapes-caller.mjs http URL
//   node shapes-caller.mjs client CHECKOUT NODE COOKIE [CERTIFICATE KEY CA]
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";

const IN_FLIGHT = 8;

const [kind, ...args] = process.argv.slice(2);
const { get, put, marks } = kind === "http" ? overHttp(...args) : await withClient(...args);

function overHttp(url) {
  const { Pool } = createRequire(import.meta.url)(process.env.UNDICI);
  const pool = new Pool(url, { connections: IN_FLIGHT, keepAliveTimeout: 600_000 });
  const request = async (options) => (await pool.request(options)).body.json();
  return {
    get: (shape) => request({ method: "GET", path: `/${shape}` }),
    put: (value) => request({ method: "POST", path: "/", body: JSON.stringify(value) }),
    marks: {},
  };
}

async function withClient(checkout, node, cookie, ...tlsFiles) {
  const client = await import(pathToFileURL(join(checkout, "packages/client/dist/index.js")).href);
  const { atom, keyword, stringKeys, struct, tuple } = client;
  const [cert, key, ca] = tlsFiles.map((file) => readFileSync(file));
  const shop = await client.connect(node, { cookie, timeoutMs: 60_000, tls: cert && { cert, key, ca } });
  const decimal = (text) => struct("Decimal", text);
  const order = (fields) =>
    struct("Shop.Order", {
      id: fields.id,
      status: atom(fields.status),
      placed_at: struct("DateTime", fields.placed_at),
      due_on: struct("Date", fields.due_on),
      lines: fields.lines.map((line) => struct("Shop.Line", { ...line, price: decimal(line.price) })),
    });
  return {
    get: (shape) => shop.call("Api", "get", [shape]),
    put: (value) => shop.call("Api", "put", [value]),
    // How a program gives its own data the Elixir types. It has to do that for each call, so this counts.
    marks: {
      document: stringKeys,
      documents: stringKeys,
      wide: stringKeys,
      keyword,
      keywords: (all) => all.map((one) => keyword(one)),
      decimals: (all) => all.map(decimal),
      tuples: (all) =>
        all.map(([tag, id, place, [status, name]]) =>
          tuple(atom(tag), id, tuple(...place), tuple(atom(status), name)),
        ),
      structs: (all) => all.map(order),
      index: (byId) =>
        new Map(
          Object.entries(byId).map(([id, { token, roles }]) => [
            Number(id),
            { token, roles: roles.map(atom) },
          ]),
        ),
    },
  };
}

/** The shape as a program's own data, which remembers no Elixir types. */
async function ownData(shape) {
  const data = JSON.parse(JSON.stringify(await get(shape)));
  if (kind === "http") return data;
  if (shape === "keyword") return Object.fromEntries(data);
  return shape === "keywords" ? data.map(Object.fromEntries) : data;
}

/** Each way prepares a function that makes one call, or one pair of calls. */
const WAYS = {
  receive: (shape) => () => get(shape),
  return: (shape) => async () => put(await get(shape)),
  async send(shape) {
    const data = await ownData(shape);
    const mark = marks[shape] ?? ((plain) => plain);
    return () => put(mark(data));
  },
};

const calls = new Map();
console.log("= ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [way, shape, ms] = line.split(" ");
  const load = `${way} ${shape}`;
  if (!calls.has(load)) calls.set(load, await WAYS[way](shape));
  const call = calls.get(load);

  const end = performance.now() + Number(ms);
  let count = 0;
  const run = async () => {
    do {
      await call();
      count++;
    } while (performance.now() < end);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, run));
  console.log(`= ${count}`);
}
process.exit();
