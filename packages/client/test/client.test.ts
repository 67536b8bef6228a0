import { once } from "node:events";
import { createServer } from "node:net";
import {
  type HiddenNode,
  PHOENIX_PUBSUB_SCOPE,
  raise,
  type ServerHandlers,
  startNode,
  startPg,
  startPhoenixPubSub,
} from "@isthmus/core";
import { staticResolver } from "@isthmus/epmd-client";
import { atom as bareAtom, type Term, TermMap, tuple as termTuple } from "@isthmus/etf";
import * as v from "valibot";
import { afterEach, describe, expect, expectTypeOf, it } from "vitest";
import {
  atom,
  type Client,
  type ConnectOptions,
  connect,
  isIsthmusError,
  ok,
  Pid,
  tuple,
} from "../src/index.ts";

const closers: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const echo: ServerHandlers = { call: (request) => request };

/** A node in this process, in place of a BEAM. */
async function startShop(name: string, handlers = echo, port = 0): Promise<HiddenNode> {
  const node = await startNode({ name, cookie: "c", listen: { host: "127.0.0.1", port }, epmd: false });
  closers.push(() => node.close());
  node.serve("Elixir.MyApp.Orders", handlers);
  return node;
}

function resolverOf(nodes: readonly HiddenNode[]): ConnectOptions["resolver"] & object {
  const entries = nodes.map(({ name, port }) => [name, { host: "127.0.0.1", port: port as number }] as const);
  return staticResolver(Object.fromEntries(entries));
}

async function open(nodes: readonly HiddenNode[], options: Partial<ConnectOptions> = {}): Promise<Client> {
  const names = nodes.map(({ name }) => name);
  const client = await connect(names, { cookie: "c", resolver: resolverOf(nodes), ...options });
  closers.push(() => client.close());
  return client;
}

describe("a server", () => {
  it("is called by the name that Elixir writes, with a tuple, an atom or any value", async () => {
    const shop = await open([await startShop("shop1@127.0.0.1")]);
    const orders = shop.server("MyApp.Orders");
    expect(await orders.call("get", 42)).toEqual(["get", 42]);
    expect(await orders.call("list")).toBe("list");
    expect(await orders.call({ id: 1 })).toEqual({ id: 1 });
    expect(await orders.call(tuple(atom("a"), "b"))).toEqual(["a", "b"]);
    expect(await shop.server(":Elixir.MyApp.Orders").call("list")).toBe("list");
    await expect(shop.server("orders").call("list")).rejects.toMatchObject({ code: "NO_PROCESS" });
  });

  it("is called by pid, gets casts also when the client closes at once, and is monitored", async () => {
    const casts: Term[] = [];
    const node = await startShop("shop1@127.0.0.1", {
      call: (_request, _from, { process }) => process.pid,
      cast: (message, { process }) => {
        casts.push(message);
        if (message === bareAtom("stop")) process.exit(bareAtom("finished"));
      },
    });
    const shop = await open([node]);
    const pid = await shop.server("MyApp.Orders").call("pid");
    expect(pid).toBeInstanceOf(Pid);
    const orders = shop.server(pid as Pid);
    const down = orders.down();
    void orders.cast("add", 1);
    void orders.cast("stop");
    expect(await down).toBe("finished");
    expect(await orders.down()).toBe("noproc");
    const signal = AbortSignal.timeout(10);
    await expect(shop.server(node.processes.groupLeader, { signal }).down()).rejects.toMatchObject({
      name: "TimeoutError",
    });
    const lost = shop.server(node.processes.groupLeader).down();
    await shop.close();
    expect(await lost).toBe("noconnection");
    const late = await open([
      await startShop("shop2@127.0.0.1", { cast: (message) => void casts.push(message) }),
    ]);
    const value = { count: 1 };
    void late.server("MyApp.Orders").cast("last", value);
    value.count = 2;
    await late.close();
    await expect
      .poll(() => casts)
      .toEqual([
        termTuple(bareAtom("add"), 1),
        bareAtom("stop"),
        termTuple(bareAtom("last"), new TermMap([[bareAtom("count"), 1]])),
      ]);
  });

  it("has the types of its schemas, which check both ways", async () => {
    const shop = await open([
      await startShop("shop1@127.0.0.1", { call: () => termTuple(bareAtom("item"), "book") }),
    ]);
    const orders = shop.server("MyApp.Orders", {
      messages: {
        get: { args: v.tuple([v.number()]), reply: v.tuple([v.literal("item"), v.string()]) },
        find: { reply: v.object({ title: v.string() }) },
      },
    });
    const item = await orders.call("get", 42);
    expectTypeOf(item).toEqualTypeOf<["item", string]>();
    expect(item).toEqual(["item", "book"]);
    // @ts-expect-error not a number
    const wrong = orders.call("get", "42");
    await expect(wrong).rejects.toThrow("The request get does not match its schema: 0: Invalid type");
    await expect(orders.call("find")).rejects.toMatchObject({
      code: "SCHEMA_MISMATCH",
      context: { issues: [{}] },
    });
  });

  it("gives the value of {:ok, value}, and throws {:error, reason}", async () => {
    const shop = await open([await startShop("shop1@127.0.0.1")]);
    const orders = shop.server("MyApp.Orders");
    expect(ok(await orders.call("ok", 42))).toBe(42);
    expect(ok(await orders.call("other", 42))).toEqual(["other", 42]);
    const failed = orders.call("error", atom("sold_out")).then(ok);
    await expect(failed).rejects.toMatchObject({ code: "ERROR_REPLY", context: { reason: "sold_out" } });
    await expect(failed).rejects.toThrow("The other side replied {:error, :sold_out}.");
    const erlang = (await open([await startShop("shop2@127.0.0.1")], { profile: "erlang" })).server(
      "MyApp.Orders",
    );
    expect(await erlang.call("ok", "text")).toBe("text");
    await expect(erlang.call("error", atom("sold_out"))).rejects.toMatchObject({ code: "ERROR_REPLY" });
  });
});

describe("a function", () => {
  it("is called by module and name, and its errors are errors", async () => {
    const node = await startShop("shop1@127.0.0.1");
    node.processes.expose({ "Elixir.MyApp.Catalog:price/1": (title) => [title as Term, 12] });
    const shop = await open([node]);
    expect(await shop.call("MyApp.Catalog", "price", ["book"])).toEqual(["book", 12]);
    const schema = v.tuple([v.string(), v.number()]);
    const price = await shop.call("MyApp.Catalog", "price", ["book"], { schema });
    expectTypeOf(price).toEqualTypeOf<[string, number]>();
    const unknown = await shop.call("MyApp.Catalog", "prize", []).catch((error: unknown) => error);
    expect(isIsthmusError(unknown) && unknown.code).toBe("RPC_FAILED");
  });

  it("of Erlang may have Elixir's colon; its arguments are an array", async () => {
    const node = await startShop("shop1@127.0.0.1");
    node.processes.expose({ "lists:max/1": () => 7 });
    const shop = await open([node]);
    expect(await shop.call(":lists", "max", [[7]])).toBe(7);
    for (const wrong of ["abc", undefined])
      await expect(shop.call(":lists", "max", wrong as never)).rejects.toMatchObject({
        code: "OPTION_INVALID",
        message:
          "The arguments of lists:max must be an array. Pass [value] for one argument, or [] for none.",
      });
  });

  it("that raises an exception of Elixir gives its message", async () => {
    const node = await startShop("shop1@127.0.0.1");
    const exception = (name: string, fields: [string, Term][]) =>
      new TermMap(
        [["__exception__", true], ["__struct__", bareAtom(`Elixir.${name}`)], ...fields].map(
          ([key, value]) => [bareAtom(key as string), value as Term] as const,
        ),
      );
    const failures = {
      argument: exception("ArgumentError", [["message", "no product 7"]]),
      key: exception("KeyError", [["key", 7]]),
    };
    node.processes.expose({
      "shop:fail/1": (which) => raise("error", failures[which as keyof typeof failures]),
    });
    const shop = await open([node]);
    await expect(shop.call("shop", "fail", ["argument"])).rejects.toThrow(
      "error: ** (ArgumentError) no product 7.",
    );
    await expect(shop.call("shop", "fail", ["key"])).rejects.toThrow("error: ** (KeyError) key: <integer>.");
  });
});

describe("a client", () => {
  it("that is closed says how to continue", async () => {
    const shop = await open([await startShop("shop1@127.0.0.1")]);
    await shop.close();
    for (const to of ["MyApp.Orders", new Pid(bareAtom("shop1@127.0.0.1"), 1, 0, 5)])
      await expect(shop.server(to).call("list")).rejects.toMatchObject({
        code: "NODE_CLOSED",
        message: "This client is closed. Call connect again.",
      });
  });

  it("says why it cannot connect", async () => {
    const node = await startShop("shop1@127.0.0.1");
    const resolver = resolverOf([node]);
    const attempt = (names: string | string[], cookie = "c") => connect(names, { cookie, resolver });
    await expect(attempt("shop1")).rejects.toMatchObject({ code: "NODE_NAME_INVALID" });
    await expect(attempt([])).rejects.toMatchObject({ code: "NODE_NAME_INVALID" });
    await expect(attempt(node.name, "wrong")).rejects.toMatchObject({ code: "HANDSHAKE_COOKIE_REJECTED" });
    await expect(attempt([node.name, "shop2@127.0.0.1"], "wrong")).rejects.toMatchObject({
      code: "NODES_UNREACHABLE",
      message: expect.stringMatching(
        /^Could not connect to any of the 2 nodes\. .*cookie.*shop2@127\.0\.0\.1/,
      ),
    });
  });

  it("uses another node when one is lost, and the first again when it is back", async () => {
    const where = (name: string): ServerHandlers => ({ call: () => name });
    const first = await startShop("shop1@127.0.0.1", where("first"));
    const second = await startShop("shop2@127.0.0.1", where("second"));
    const logged: unknown[] = [];
    const log = (fields: object, message: string) => void logged.push({ message, ...fields });
    const shop = await open([first, second], { logger: { debug: log, info: log, warn: log, error: log } });
    const orders = shop.server("MyApp.Orders");
    await expect.poll(() => orders.call("where")).toBe("first");
    const port = first.port as number;
    await first.close();
    await expect.poll(() => orders.call("where").catch(String)).toBe("second");
    await startShop("shop1@127.0.0.1", where("first again"), port);
    await expect.poll(() => orders.call("where")).toBe("first again");
    const node = "shop1@127.0.0.1";
    expect(logged).toMatchObject([
      { message: "node disconnected", node, code: "CONNECTION_CLOSED" },
      { message: "cannot connect", node, code: "NO_CONNECTION" },
    ]);
  });

  it("connects for a call when no node is connected, and gives up in time", async () => {
    const node = await startShop("shop1@127.0.0.1");
    const shop = await open([node]);
    const port = node.port as number;
    await node.close();
    await expect.poll(() => shop.node.nodes()).toEqual([]);
    const orders = shop.server("MyApp.Orders", { timeoutMs: 300 });
    await expect(orders.call("list")).rejects.toMatchObject({ code: "NO_CONNECTION" });
    // takes connections, and says nothing
    const silent = createServer().listen(port, "127.0.0.1");
    await once(silent, "listening");
    await expect(orders.call("list")).rejects.toMatchObject({ code: "NODES_UNREACHABLE" });
    const signal = AbortSignal.abort(new Error("not needed"));
    await expect(shop.server("MyApp.Orders", { signal }).call("list")).rejects.toThrow("not needed");
    silent.close();
    await shop.close();
    await expect(orders.call("list")).rejects.toMatchObject({ code: "NODE_CLOSED" });
  });
});

describe("a subscription", () => {
  async function withPubSub() {
    const node = await startShop("shop1@127.0.0.1");
    const pg = startPg(node, { scope: PHOENIX_PUBSUB_SCOPE });
    const pubSub = startPhoenixPubSub(node, { name: "MyApp.PubSub", pg });
    const shop = await open([node]);
    const subscribed = () => expect.poll(() => pubSub.nodes()).toEqual([shop.node.name]);
    return { pubSub, shop, subscribed };
  }

  it("gives what is broadcast on its topic, until the loop is left", async () => {
    const { pubSub, shop, subscribed } = await withPubSub();
    const events = shop.subscribe("MyApp.PubSub", "orders");
    await subscribed();
    pubSub.broadcast("other", 0);
    for (const id of [1, 2, 3]) pubSub.broadcast("orders", termTuple(bareAtom("placed"), id));
    const seen: unknown[] = [];
    for await (const event of events) if (seen.push(event) === 2) break;
    expect(seen).toEqual([
      ["placed", 1],
      ["placed", 2],
    ]);
    await expect.poll(() => pubSub.nodes()).toEqual([]);
  });

  it("ends with its signal and with the client, and fails when its reader is too slow", async () => {
    const { pubSub, shop, subscribed } = await withPubSub();
    const controller = new AbortController();
    const aborted = shop.subscribe("MyApp.PubSub", "orders", { signal: controller.signal });
    const waiting = [aborted.next(), aborted.next()];
    controller.abort();
    expect(await Promise.all(waiting)).toEqual(Array(2).fill({ done: true, value: undefined }));
    const slow = shop.subscribe("MyApp.PubSub", "orders", { maxWaiting: 2 });
    const checked = shop.subscribe("MyApp.PubSub", "orders", { schema: v.number() });
    const closed = shop.subscribe("MyApp.PubSub", "nothing");
    await subscribed();
    for (const event of [1, 2, 3, 4, "five"]) pubSub.broadcast("orders", event);
    const seen: unknown[] = [];
    const read = async () => {
      for await (const event of checked) seen.push(event);
    };
    await expect(read()).rejects.toMatchObject({ code: "SCHEMA_MISMATCH" });
    expect(seen).toEqual([1, 2, 3, 4]);
    expect([await slow.next(), await slow.next()]).toMatchObject([{ value: 1 }, { value: 2 }]);
    await expect(slow.next()).rejects.toMatchObject({ code: "EVENTS_LOST", context: { lost: 3 } });
    expect(await slow.next()).toEqual({ done: true, value: undefined });
    await shop.close();
    expect(await closed.next()).toEqual({ done: true, value: undefined });
  });
});
