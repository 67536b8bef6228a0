// The Node.js programs of client-rows.mjs. A caller reads "WAY SHAPE MILLISECONDS", and prints the number of
// calls or values.
//
//   node rows-caller.mjs http URL CHUNK
//   node rows-caller.mjs grpc-server URL
//   node rows-caller.mjs grpc URL PORT
//   node rows-caller.mjs client URL CHECKOUT NODE COOKIE
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

const IN_FLIGHT = 8;
const PROTO = `syntax = "proto3";
  message Time { int64 seconds = 1; int32 nanos = 2; }
  message Line { int64 id = 1; string title = 2; int32 count = 3; string price = 4; }
  message row { string id = 1; int64 number = 2; string state = 3; string email = 4; string note = 5; string total = 6;
    string due_on = 7; Time paid_at = 8; Time inserted_at = 9; repeated Line lines = 10; }
  message rows { repeated row all = 1; }
  message Event { string id = 1; int64 seq = 2; string type = 3; double score = 4; map<string, string> props = 5; }
  message events { repeated Event all = 1; }
  message Point { Time at = 1; double value = 2; }
  message dates { repeated Point all = 1; }
  message Token { string text = 1; }`;

const [kind, url, ...args] = process.argv.slice(2);
const load = createRequire(`${process.env.UNDICI}/`);
const same = (value) => value;

/** Converts the times of a shape, where the client has a `Date`. It knows the fields, which is cheapest. */
function timesOf(shape, convert) {
  const row = (one) =>
    Object.assign(one, { paid_at: convert(one.paid_at), inserted_at: convert(one.inserted_at) });
  const product = (one) => Object.assign(one, { at: convert(one.at) });
  const point = (pair) => [convert(pair[0]), pair[1]];
  const each = { rows: row, products: product, dates: point }[shape];
  return shape === "row" ? row : each ? (all) => all.map(each) : same;
}

const reviverOf = (shape) => timesOf(shape, (text) => new Date(text));
const ownData = async (shape) => reviverOf(shape)(await (await fetch(`${url}/${shape}`)).json());

function overHttp(chunk) {
  const pool = new (load(process.env.UNDICI).Pool)(url, {
    connections: IN_FLIGHT,
    keepAliveTimeout: 600_000,
  });
  const request = async (options) => (await pool.request(options)).body.json();
  const put = (value) => request({ method: "POST", path: "/", body: JSON.stringify(value) });
  return (shape) => {
    const revive = reviverOf(shape);
    async function* stream() {
      let rest = "";
      const { body } = await pool.request({ method: "GET", path: `/${shape}/${chunk}` });
      for await (const text of body.setEncoding("utf8")) {
        const lines = (rest + text).split("\n");
        rest = lines.pop();
        for (const line of lines) yield revive([JSON.parse(line)])[0];
      }
    }
    return {
      get: async () => revive(await request({ method: "GET", path: `/${shape}` })),
      put,
      back: put,
      stream,
    };
  };
}

/** Uses protobufjs's generated codecs without `toObject`, which is gRPC at its cheapest. */
function protoOf(shape) {
  const { root } = load("protobufjs").parse(PROTO, { keepCase: true });
  const toTime = (date) => ({ seconds: Math.floor(date / 1000), nanos: (date % 1000) * 1e6 });
  const toDate = ({ seconds, nanos }) => new Date(seconds.toNumber() * 1000 + nanos / 1e6);
  const row = (one) => ({ ...one, paid_at: toTime(one.paid_at), inserted_at: toTime(one.inserted_at) });
  const [to, from] = {
    row: [row, timesOf("row", toDate)],
    rows: [row, timesOf("row", toDate)],
    dates: [(pair) => ({ at: toTime(pair[0]), value: pair[1] }), (one) => [toDate(one.at), one.value]],
    events: [same, same],
  }[shape] ?? [(text) => ({ text }), (one) => one.text];
  const codec = (name, write, read) => {
    const type = root.lookupType(name);
    return {
      encode: (value) => type.encode(write(value)).finish(),
      decode: (bytes) => read(type.decode(bytes)),
    };
  };
  const element = codec(
    { row: "row", rows: "row", events: "Event", dates: "Point" }[shape] ?? "Token",
    to,
    from,
  );
  const isList = ["rows", "events", "dates"].includes(shape);
  return {
    element,
    whole: isList
      ? codec(
          shape,
          (all) => ({ all: all.map(to) }),
          ({ all }) => all.map(from),
        )
      : element,
  };
}

function overGrpc(port) {
  const grpc = load("@grpc/grpc-js");
  const options = { "grpc.enable_channelz": 0, "grpc.enable_retries": 0, "grpc.enable_http_proxy": 0 };
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), options);
  const call = promisify(client.makeUnaryRequest.bind(client));
  const nothing = Buffer.alloc(0);
  return (shape) => {
    const { whole, element } = protoOf(shape);
    const put = (value) => call("/shop/put", whole.encode, same, value);
    return {
      get: () => call(`/shop/get-${shape}`, same, whole.decode, nothing),
      put,
      back: put,
      stream: () => client.makeServerStreamRequest(`/shop/stream-${shape}`, same, element.decode, nothing),
    };
  };
}

/** It answers with bytes that are ready, and its time does not count. */
async function serveGrpc() {
  const grpc = load("@grpc/grpc-js");
  const server = new grpc.Server();
  const answer = (name, bytes) =>
    server.register(`/shop/${name}`, (_, reply) => reply(null, bytes), same, same, "unary");
  answer("put", Buffer.alloc(0));
  for (const shape of ["row", "rows", "events", "dates"])
    answer(`get-${shape}`, protoOf(shape).whole.encode(await ownData(shape)));
  for (const shape of ["rows", "tokens", "slow"]) {
    const values = (await ownData(shape === "slow" ? "tokens" : shape)).map(protoOf(shape).element.encode);
    const stream = async (call) => {
      for (const bytes of shape === "slow" ? values.slice(0, 30) : values) {
        if (shape === "slow") await sleep(2);
        call.write(bytes);
      }
      call.end();
    };
    server.register(`/shop/stream-${shape}`, stream, same, same, "serverStream");
  }
  return promisify(server.bindAsync.bind(server))("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
}

async function withClient(checkout, node, cookie) {
  const client = await import(pathToFileURL(join(checkout, "packages/client/dist/index.js")).href);
  const { atom, stringKeys, struct, tuple } = client;
  const shop = await client.connect(node, { cookie, timeoutMs: 60_000 });
  const worker = await shop.serve(`Echo${process.pid}`, { echo: ({ args: [value] }) => value });
  const events = shop.subscribe("App.PubSub", "all");
  await events.ready();

  const line = (one) => struct("Shop.Line", { ...one, price: struct("Decimal", one.price) });
  const row = (one) =>
    struct("Shop.Order", {
      ...one,
      state: atom(one.state),
      total: struct("Decimal", one.total),
      due_on: struct("Date", one.due_on),
      lines: one.lines.map(line),
    });
  // How a program gives its own data the Elixir types. It has to do that for each call, so this counts.
  const marks = {
    row,
    rows: (all) => all.map(row),
    events: stringKeys,
    dates: (all) => all.map((pair) => tuple(pair[0], pair[1])),
  };
  return (shape) => ({
    get: () => shop.call("Api", "get", [shape]),
    put: (value) => shop.call("Api", "put", [(marks[shape] ?? same)(value)]),
    back: (value) => shop.call("Api", "put", [value]),
    stream: () => shop.stream("Api", "stream", [shape]),
    ask: () => shop.call("Api", "ask", [shape, worker.pid]),
    async events() {
      const count = await shop.call("Api", "broadcast", [shape, atom(shop.node.name)]);
      for (let i = 0; i < count; i++) await events.next();
      return count;
    },
  });
}

/** Each way prepares a function that does one piece of work, and counts its values if it has several. */
const WAYS = {
  receive:
    ({ get }) =>
    async () =>
      void (await get()),
  return:
    ({ get, back }) =>
    async () =>
      void (await back(await get())),
  worker:
    ({ ask }) =>
    async () =>
      void (await ask()),
  events: ({ events }) => events,
  async send({ put }, shape) {
    const data = await ownData(shape);
    return async () => void (await put(data));
  },
  stream:
    ({ stream }) =>
    async () => {
      let count = 0;
      for await (const _ of stream()) count++;
      return count;
    },
};

const started = await { http: overHttp, grpc: overGrpc, "grpc-server": serveGrpc, client: withClient }[kind](
  ...args,
);
console.log(`= ${kind === "grpc-server" ? started : "ready"}`);

const works = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const [way, shape, ms] = line.split(" ");
  const name = `${way} ${shape}`;
  if (!works.has(name)) works.set(name, await WAYS[way](started(shape), shape));
  const work = works.get(name);

  const end = performance.now() + Number(ms);
  let count = 0;
  const run = async () => {
    do count = ((await work()) ?? 1) + count;
    while (performance.now() < end);
  };
  await Promise.all(Array.from({ length: way === "stream" || way === "events" ? 1 : IN_FLIGHT }, run));
  console.log(`= ${count}`);
}
process.exit();
