import { getEventListeners } from "node:events";
import { IsthmusError, isTemporary, struct, toTerm } from "@isthmus/client";
import { startPhoenixPubSub } from "@isthmus/core";
import { atom, ExportFun, type Term, TermMap, tuple } from "@isthmus/etf";
import { expect, it, onTestFinished } from "vitest";
import { MAX_TOPICS } from "../../../bridge/src/clients/topics.ts";
import { LONG, listen, PUBSUB, Scene, startScene, toShop, toWeb } from "./scene.ts";

const WORKER = { name: `Elixir.${PUBSUB}.Adapter`, node: "back_a@127.0.0.1" };
const dispatched = (event: Term, by: string) =>
  tuple(atom("forward_to_local"), "orders:1", event, atom(`Elixir.${by}`));

it("an event is copied only for the clients that have its topic", { tags: ["long"] }, async () => {
  const { scene, bridge, client, pubSub } = await startScene();
  const leaving = new AbortController();
  const [one, two] = [await listen(client), await listen(await scene.client(), "orders:2")];
  await listen(client, "orders:3", { signal: leaving.signal });
  leaving.abort();
  await listen(client, "orders:4");
  for (const n of [5, 3, 2, 1]) pubSub.broadcast(`orders:${n}`, n);
  await expect.poll(() => [one, two]).toEqual([[1], [2]]);
  expect(bridge.status().clusters[1]!.forwarded).toBe(2);
});

it("structs, payloads that look like requests, any dispatcher and large events arrive in order", {
  tags: ["long"],
}, async () => {
  const { client, node } = await startScene();
  const seen = await listen(client);
  const large = Array.from({ length: 100_000 }, (_, i) => i);
  for (const event of [large, toTerm(struct("App.Order", { id: 1 })), tuple(atom("$gen_cast"), 2)])
    node.send(WORKER, dispatched(event, "App.Dispatcher"));
  await expect.poll(() => seen.slice(1)).toEqual([{ __struct__: "App.Order", id: 1 }, ["$gen_cast", 2]]);
  expect(seen[0]).toHaveLength(large.length);
});

it("a client that does not read gets a gap, and delays nobody", { tags: ["long"] }, async () => {
  const { scene, client, pubSub } = await startScene({ limits: { maxBroadcastBytes: 2 ** 20 } });
  const other = await scene.client();
  const [slow, quick] = [await listen(client), await listen(other)];
  const connection = client.node.connection(atom("a@127.0.0.1"))!;
  connection.pause();
  for (let i = 0; i < 60; i++) {
    pubSub.broadcast("orders:1", Buffer.alloc(400_000, 255));
    await expect.poll(() => quick.length, { interval: 1 }).toBe(i + 1);
  }
  await other.call(":app", "run", [1], LONG);
  connection.resume();
  await expect.poll(() => slow.at(-1) === "gap").toBe(true);
  expect(quick.includes("gap")).toBe(false);
  pubSub.broadcast("orders:1", "later");
  await expect.poll(() => slow.at(-1)).toBe("later");
});

it.each([
  [
    "a dispatcher that the entry leaves out",
    { groups: [toWeb({ dispatchers: ["Phoenix.PubSub"] }), toShop()] },
  ],
  ["its size", { limits: { maxMessageBytes: 2 ** 17 } }],
])(
  "an event that is refused for %s causes a gap on its own topic",
  { tags: ["long"] },
  async (_title, changes) => {
    const { client, node, pubSub } = await startScene(changes);
    const [seen, other] = [await listen(client), await listen(client, "orders:2")];
    node.send(WORKER, dispatched(Buffer.alloc(2 ** 17), "App.Dispatcher"));
    await expect.poll(() => seen).toEqual(["gap"]);
    pubSub.broadcast("orders:2", 2);
    await expect.poll(() => other).toEqual([2]);
  },
);

it("every client gets an event without its funs and its error_info", async () => {
  const { scene, client, pubSub } = await startScene();
  const seen = [await listen(client), await listen(await scene.client())];
  const frame = tuple(atom("m"), atom("f"), 1, [
    tuple(atom("error_info"), new TermMap([[atom("module"), atom("os")]])),
  ]);
  pubSub.broadcast("orders:1", [new ExportFun(atom("os"), atom("cmd"), 1), [frame]]);
  await expect.poll(() => seen).toEqual(Array(2).fill([[["removed_fun", 1], [["m", "f", 1, []]]]]));
});

it.each([
  ["an unlisted atom", dispatched(atom("made_up"), "Phoenix.PubSub")],
  ["an unknown dispatcher", dispatched(1, "MadeUp")],
  ["too many bytes", dispatched(Buffer.alloc(2000), "Phoenix.PubSub")],
])("an untrusted sender's event with %s becomes a gap", async (_title, message) => {
  const { client, node } = await startScene({ shop: { untrusted: true, maxBytes: 1000 } });
  const seen = await listen(client);
  for (const one of [message, dispatched(2, "Phoenix.Channel.Server")]) node.send(WORKER, one);
  await expect.poll(() => seen).toEqual(["gap", 2]);
});

it("an event counts once against its entry's rate, however many clients get it", async () => {
  const rate = { perSecond: 0.001, burst: 2 };
  const { scene, client, pubSub } = await startScene({ groups: [toWeb({ rate }), toShop()] });
  const seen = [await listen(client), await listen(await scene.client())];
  for (const n of [1, 2, 3]) pubSub.broadcast("orders:1", n);
  await expect.poll(() => seen).toEqual(Array(2).fill([1, 2, "gap"]));
});

it("the gap for a dropped event comes after the older events", { tags: ["long"] }, async () => {
  const { client, pubSub } = await startScene({ limits: { maxMessageBytes: 2 ** 22 } });
  const seen = await listen(client);
  for (const event of [Array(400_000).fill(1000), 1, Buffer.alloc(2 ** 22)])
    pubSub.broadcast("orders:1", event);
  await expect.poll(() => seen.slice(1)).toEqual([1, "gap"]);
});

it("a client gets no events from a cluster whose group a rule denies it", { tags: ["long"] }, async () => {
  const scene = new Scene();
  const [shop, other] = [await scene.shop(), await scene.shop("other1")];
  const { clusters } = scene.options();
  await scene.bridge({
    clusters: { ...clusters, other: { ...clusters.shop, node: "side@127.0.0.1", hosts: [other.node.name] } },
    groups: [toWeb(), toWeb({ from: "other" })],
    policy: [{ action: "deny", from: ["other"], groups: ["*"], toNodes: ["denied@*"] }],
  });
  const [denied, allowed] = [
    await listen(await scene.client({ name: "denied@127.0.0.1" })),
    await listen(await scene.client()),
  ];
  const heard = ({ pubSub }, event: string, seen: unknown[]) =>
    expect
      .poll(() => {
        pubSub.broadcast("orders:1", event);
        return seen;
      })
      .toContain(event);
  await heard(other, "other", allowed);
  await heard(shop, "shop", denied);
  expect(denied).not.toContain("other");
});

it("a running subscription waits for room at a full bridge", { tags: ["long"] }, async () => {
  const real = { ...MAX_TOPICS };
  onTestFinished(() => void Object.assign(MAX_TOPICS, real));
  const { bridge, client } = await startScene();
  const seen = await listen(client);
  Object.assign(MAX_TOPICS, { cluster: 0 });
  bridge.node("web").disconnect(client.node.name);
  await expect.poll(() => bridge.status().dropped).toBeGreaterThan(0);
  Object.assign(MAX_TOPICS, real);
  await expect.poll(() => seen).toEqual(["gap"]);
});

it("a subscription that the file does not list fails", async () => {
  const { client, bridge } = await startScene();
  await expect(client.subscribe(PUBSUB, "users:1").ready()).rejects.toMatchObject({
    code: "SUBSCRIPTION_REFUSED",
  });
  await expect(client.subscribe(PUBSUB, "orders:".padEnd(4001)).next()).rejects.toMatchObject({
    code: "SUBSCRIPTION_REFUSED",
  });
  await expect(client.subscribe("Other", "orders:1").ready()).rejects.toMatchObject({
    code: "PUBSUB_MISSING",
  });
  expect(bridge.status().denied).toBe(1);
  expect(client.status().subscriptions).toBe(0);
});

it("the topics of a client and of a cluster are limited, and a client that leaves frees its own", async () => {
  const real = { ...MAX_TOPICS };
  onTestFinished(() => void Object.assign(MAX_TOPICS, real));
  Object.assign(MAX_TOPICS, { client: 2, cluster: 3 });
  const { scene, client } = await startScene();
  const other = await scene.client();
  await listen(client, "orders:".padEnd(101));
  await expect(listen(client)).rejects.toMatchObject({ code: "LIMIT_REACHED" });
  await listen(other);
  await expect(listen(other, "orders:2")).rejects.toMatchObject({ code: "LIMIT_REACHED" });
  await client.close();
  await expect.poll(() => listen(other, "orders:2")).toEqual([]);
});

it("a reload causes a gap only for a topic that it brings back", async () => {
  const { scene, bridge, client, pubSub } = await startScene();
  const [removed, kept] = [await listen(client), await listen(client, "orders:2")];
  await bridge.reload(scene.options({ groups: [toWeb({ topics: ["orders:2"] })] }));
  for (const n of [1, 2]) pubSub.broadcast(`orders:${n}`, n);
  await expect.poll(() => [removed, kept]).toEqual([[], [2]]);
  await bridge.reload(scene.options());
  await expect.poll(() => [removed, kept]).toEqual([["gap"], [2]]);
});

it.each([
  ["the entry", { groups: [] }],
  ["clients: true", { web: { clients: false } }],
])(
  "a subscription outlives reloads that remove and restore %s",
  { tags: ["long"] },
  async (_title, changes) => {
    const { scene, bridge, client, pubSub } = await startScene();
    const seen = await listen(client);
    await bridge.reload(scene.options(changes));
    await expect.poll(() => client.call(":app", "run", [1])).toBeDefined();
    await bridge.reload(scene.options());
    await expect.poll(() => seen).toContain("gap");
    await expect
      .poll(() => {
        pubSub.broadcast("orders:1", 1);
        return seen;
      })
      .toContain(1);
  },
);

it("the gap of a restarted PubSub comes when it is back, and onGap is tried until it succeeds", {
  tags: ["long"],
}, async () => {
  const { client, node, pubSub } = await startScene();
  let attempts = 0;
  const onGap = (): void => {
    if (++attempts < 3) throw new IsthmusError("NO_NODE", "Not yet.");
  };
  const seen = await listen(client, "orders:1", { onGap });
  pubSub.close();
  await expect.poll(() => client.subscribe(PUBSUB, "orders:2").ready(500).catch(isTemporary)).toBe(true);
  expect(attempts).toBe(0);
  const restarted = startPhoenixPubSub(node, { name: PUBSUB });
  await expect.poll(() => attempts).toBeGreaterThanOrEqual(3);
  restarted.broadcast("orders:1", 1);
  await expect.poll(() => seen).toEqual([1]);
});

it("a client hears each event once if only one of its bridges speaks the protocol", async () => {
  const scene = new Scene();
  const [first, second] = [await scene.shop(), await scene.shop("shop2")];
  await scene.bridge();
  await scene.bridge({ web: { clients: false }, shop: { hosts: [second.node.name] } }, "b");
  const seen = await listen(await scene.client({}, ["a", "b"]));
  let n = 0;
  for (const [label, { pubSub }] of Object.entries({ first, second }))
    await expect
      .poll(() => {
        pubSub.broadcast("orders:1", `${label} ${n++}`);
        return seen.join();
      })
      .toContain(label);
  const events = seen.filter((one) => one !== "gap");
  expect(events).toEqual([...new Set(events)]);
});

it("subscriptions and calls share one listener on their signal", { tags: ["long"] }, async () => {
  const { client } = await startScene();
  const stop = new AbortController();
  const { signal } = stop;
  const all = Array.from({ length: 2500 }, (_, i) => client.subscribe(PUBSUB, `orders:${i}`, { signal }));
  await all.at(-1)!.ready();
  const calls = [1, 2, 3].map((n) => client.call(":app", "run", [n], { signal }).catch((error) => error));
  expect(getEventListeners(signal, "abort")).toHaveLength(1);
  stop.abort("stopped");
  expect(await Promise.all(calls)).toEqual(Array(3).fill("stopped"));
  expect(client.status().subscriptions).toBe(0);
});

it("the bridge ignores malformed messages", async () => {
  const { client, pubSub } = await startScene();
  const seen = await listen(client);
  const parts: Term[] = [1, PUBSUB, [1, atom("x")], tuple()];
  for (const verb of ["hello", "subscribe", "unsubscribe", "broadcast", "ping", "$gen_call"])
    for (const one of parts)
      for (const rest of [[], [one], [0, one], [0, one, one], [0, PUBSUB, one]])
        client.node.send({ name: "isthmus_clients", node: "a@127.0.0.1" }, tuple(atom(verb), ...rest));
  await client.call(":app", "run", [1], LONG);
  pubSub.broadcast("orders:1", 1);
  await expect.poll(() => seen).toEqual([1]);
});
