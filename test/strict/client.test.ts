// A Node.js program with a cookie of its own, behind the strict bridge of docs/nodejs/call-elixir.md.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { atom, keyword, stringKeys, tuple } from "@isthmus/client";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { start } from "../support/bridge-command.ts";
import { FILE, PAGE, WEB_COOKIE, Web } from "../support/web.ts";

const BRIDGE = "to_shop@127.0.0.1";
const CLIENT = fileURLToPath(new URL("../../packages/client/dist/index.js", import.meta.url));
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
let web: Web;
beforeAll(async () => {
  web = await Web.start();
});
afterEach(() => web.stopBridges());
afterAll(() => web?.stop());

const connect = (names: string | string[] = BRIDGE) =>
  web.nodes.connect(names, { cookie: WEB_COOKIE, logger: quiet });
const broadcast = (value: string) =>
  web.elixir(`Phoenix.PubSub.broadcast(MyApp.PubSub, "orders:new", ${value}); :ok`);

/** Starts the page's program, and waits until it listens. */
async function program() {
  const source = /```js\n([\s\S]*?)```/.exec(PAGE)![1]!.replace("@isthmus/client", CLIENT);
  const started = start(["--input-type=module", "-e", source], {
    WEB_COOKIE,
    ERL_EPMD_PORT: String(web.nodes.epmd.port),
  });
  onTestFinished(() => started.kill());
  await expect.poll(() => started.output).toContain("listening");
  return started;
}

it("the page's program calls, serves, broadcasts and subscribes, and only System.cmd is denied", async () => {
  const bridge = await web.bridge();
  const started = await program();
  expect(started.output).toMatch(
    /^ADA\n%{"item" => "book"}\n.*undefined.*The bridge may have denied the call/s,
  );
  await broadcast('"a book"');
  await expect.poll(() => started.output).toContain("a book");
  await expect.poll(() => web.elixir("GenServer.call(MyApp.Carts, :count)")).toBe(1);
  expect(
    await web.elixir("Isthmus.Worker.call(MyApp.Worker, {:double, 21}, json: true, timeout: 60_000)"),
  ).toBe(42);
  expect(bridge.output.match(/signal denied/g)).toHaveLength(1);
});

it("the page's Elixir side answers its program and its other examples", async () => {
  const define = (source: string) =>
    web.elixir(`${/^defmodule MyApp.Web do.*?^end/ms.exec(source)![0]}; :ok`);
  await define(PAGE);
  onTestFinished(async () => {
    await define(readFileSync(new URL("../support/web.exs", import.meta.url), "utf8"));
  });
  await web.bridge();
  const started = await program();
  expect(started.output).toMatch(/^ADA\n\{ (id: 1, item: 'book'|item: 'book', id: 1) \}\n/);

  await using shop = await connect();
  expect(await shop.call("MyApp.Web", "search", [keyword({ limit: 10 })])).toEqual(["book", "pen"]);
  expect(await shop.call("MyApp.Web", "order", [tuple(atom("order"), 42)])).toMatchObject({ id: 42 });
  await shop.call("MyApp.Web", "order", [stringKeys({ item: "ink" })]);
  await expect.poll(() => started.output).toContain("item: 'ink'");
});

it("a worker streams, and drains without failing a call", async () => {
  await web.bridge();
  await using shop = await connect();
  await using other = await connect();
  const handlers = {
    *count() {
      for (let i = 1; i <= 100; i++) yield i;
    },
  };
  const worker = await shop.serve("MyApp.Worker", handlers);
  await other.serve("MyApp.Worker", handlers);
  const sum = "MyApp.Worker |> Isthmus.Worker.stream(:count, window: 4, timeout: 60_000) |> Enum.sum()";
  expect(await web.elixir(sum)).toBe(5050);
  const [sums] = await Promise.all([
    web.elixir(`Enum.uniq(for _ <- 1..30, do: ${sum})`),
    worker.drain(60_000),
  ]);
  expect(sums).toEqual([5050]);
});

it("an untrusted worker's error tells its caller its name, and a call that it is too busy for goes to another", async () => {
  await web.bridge();
  await using shop = await connect();
  await using other = await connect();
  let release: ((value: number) => void) | undefined;
  const handlers = {
    fail: () => Promise.reject(new RangeError("too far")),
    hold: () =>
      new Promise((resolve) => {
        release = resolve;
      }),
  };
  await shop.serve("MyApp.Worker", handlers, { concurrency: 1, maxQueued: 0 });
  const failure = `{:error, error} = Isthmus.Worker.try_call(MyApp.Worker, :fail, json: true, timeout: 60_000)
    Exception.message(error)`;
  expect(await web.elixir(failure)).toBe("RangeError");
  const held = web.elixir(
    "GenServer.call(hd(:pg.get_members(:isthmus_workers, MyApp.Worker)), :hold, 120_000)",
  );
  await expect.poll(() => release).toBeDefined();
  await other.serve("MyApp.Worker", { who: () => "other" });
  await expect.poll(() => web.elixir("length(:pg.get_members(:isthmus_workers, MyApp.Worker))")).toBe(2);
  const call = "Isthmus.Worker.call(MyApp.Worker, :who, json: true, timeout: 60_000)";
  expect(await web.elixir(`Enum.uniq(for _ <- 1..20, do: ${call})`)).toEqual(["other"]);
  release!(1);
  expect(await held).toBe(1);
});

// ---- the old way, for a cluster without `clients: true`

const OLD_FILE = FILE.replaceAll(/^ +(clients|untrusted|atoms):.*\n/gm, "").replace(
  "routes:\n",
  '$&  - { from: web, to: shop, name: MyApp.Carts, nodes: "shop*" }\n',
);
const oldBridge = (member?: string) => web.bridge(member, OLD_FILE);

it("a broadcast to a misspelled PubSub names the missing entry", async () => {
  await web.bridge();
  await using shop = await connect();
  await expect(shop.broadcast("MyApp.Pubsub", "visits:home", 1)).rejects.toThrow(
    "does not forward MyApp.Pubsub from this cluster",
  );
});

it("errors say what the bridge does not forward", async () => {
  await oldBridge();
  await using shop = await connect();
  await expect(shop.server("MyApp.Secrets").call("get")).rejects.toThrow(
    "The bridge may have denied the call",
  );
  await expect(shop.broadcast("MyApp.PubSub", "orders:new", 1)).rejects.toMatchObject({
    code: "BROADCAST_REFUSED",
  });
  await expect(shop.subscribe("Other.PubSub", "orders:new").ready()).rejects.toThrow(
    "does not forward Other.PubSub",
  );
});

it("a frozen subscriber does not hold up Elixir's broadcasts, and gets a gap", async () => {
  await oldBridge();
  const started = await program();
  started.signal("SIGSTOP");
  // These are 200 MB, so the loop ends only if the bridge keeps reading.
  await web.elixir(`body = :binary.copy("x", 100_000)
    for _ <- 1..2000, do: Phoenix.PubSub.broadcast(MyApp.PubSub, "orders:other", body); :ok`);
  started.signal("SIGCONT");
  await expect.poll(() => started.output).toContain("reload the orders");
  await broadcast('"afterwards"');
  await expect.poll(() => started.output).toContain("afterwards");
});

it("a loop that falls behind gets a gap instead of an error", async () => {
  await oldBridge();
  await using shop = await connect();
  const seen: unknown[] = [];
  const orders = shop.subscribe("MyApp.PubSub", "orders:new", {
    maxWaiting: 2,
    onGap: () => seen.push("gap"),
  });
  await orders.ready();
  await web.elixir('for n <- 1..5, do: Phoenix.PubSub.broadcast(MyApp.PubSub, "orders:new", n); :ok');
  await expect.poll(() => shop.status().gaps).toBe(1);
  await shop.server("MyApp.Carts").call("count");
  void (async () => {
    for await (const order of orders) seen.push(order);
  })();
  await expect.poll(() => seen).toEqual([1, 2, "gap"]);
});

it("a subscriber gets a gap when the bridge loses an Elixir node", async () => {
  await oldBridge();
  const started = await program();
  await web.elixir('Node.disconnect(:"to_web@127.0.0.1")');
  await expect.poll(() => started.output).toContain("reload the orders");
  await broadcast('"afterwards"');
  await expect.poll(() => started.output).toContain("afterwards");
});

it("behind a pool, calls move away from a bridge that drains, and a subscription outlives one that crashes", async () => {
  const [a, b] = [await oldBridge("a"), await oldBridge("b"), await oldBridge("c")];
  await using shop = await connect(["a", "b", "c"].map((name) => `to_shop_${name}@127.0.0.1`));
  await expect.poll(() => shop.status().nodes.every(({ isConnected }) => isConnected)).toBe(true);
  const seen: unknown[] = [];
  const orders = shop.subscribe("MyApp.PubSub", "orders:new", { onGap: () => seen.push("gap") });
  await orders.ready();
  void (async () => {
    for await (const order of orders) seen.push(order);
  })();
  await broadcast("1");
  await expect.poll(() => seen).toContain(1);

  let isRunning = true;
  const carts = shop.server("MyApp.Carts", { timeoutMs: 60_000 });
  const callers = Array.from({ length: 4 }, async () => {
    while (isRunning) await carts.call("slow", 1);
  });
  a.signal("SIGTERM");
  expect(await a.ended).toBe(0);
  isRunning = false;
  await Promise.all(callers);

  await expect.poll(() => seen).toContain("gap");
  seen.length = 0;
  await b.kill();
  await expect.poll(() => seen).toContain("gap");
  await broadcast("2");
  await expect.poll(() => seen).toContain(2);
  expect(await shop.call("MyApp.Web", "greet", ["ada"])).toBe("ADA");
});

it("a client cannot take the name of another one that is running", async () => {
  await oldBridge();
  await using first = await connect();
  const second = web.nodes.connect(BRIDGE, { name: first.status().name, cookie: WEB_COOKIE, logger: quiet });
  await expect(second).rejects.toMatchObject({ code: "NODE_NAME_TAKEN" });
  expect(await first.call("MyApp.Web", "greet", ["still here"])).toBe("STILL HERE");
  expect(first.status().lostConnections).toBe(0);
});
