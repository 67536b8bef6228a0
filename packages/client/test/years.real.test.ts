import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterEach, expect, it, vi } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { atom, type ClientEvents, type Gap, isTemporary } from "../src/index.ts";

const SHOP = "shop1@127.0.0.1";
const script = fileURLToPath(new URL("elixir/shop.exs", import.meta.url));
const shopPubSub = atom("Elixir.MyApp.PubSub");
let nodes: ElixirNodes | undefined;
afterEach(async () => nodes?.stop());

it("a subscription waits for an application that is still being compiled, but not for a misspelled name", async () => {
  nodes = await ElixirNodes.start();
  const starting = nodes.node(SHOP, script, "biscuit", ["-e", "Process.sleep(5000)", "-r"]);
  const shop = await nodes.connect(SHOP, { timeoutMs: 100_000 });
  const events = shop.subscribe("MyApp.PubSub", "orders");
  const first = events.next();
  await events.ready();
  await shop.call("Phoenix.PubSub", "broadcast", [shopPubSub, "orders", "opened"]);
  expect(await first).toEqual({ done: false, value: "opened" });
  await starting;
  const misspelled = shop.subscribe("MyApp.Pubsub", "orders");
  await expect(misspelled.ready()).rejects.toMatchObject({ code: "PUBSUB_MISSING" });
  await expect(misspelled.next()).rejects.toMatchObject({ code: "PUBSUB_MISSING" });
  await shop.close();
});

it.each([
  ["a subscription", {}, false],
  ["a subscription that is awaited", {}, true],
  ["a relay", { subscriptions: "relay" }, false],
] as const)(
  "%s finds a server that starts while the node is asked about its start",
  async (_, options, awaits) => {
    nodes = await ElixirNodes.start();
    await nodes.node(SHOP, script);
    const shop = await nodes.connect(SHOP, options);
    const late = atom("Elixir.Late");
    const { erpc } = shop.node.processes;
    const call = erpc.call.bind(erpc);
    let started: Promise<unknown> | undefined;
    vi.spyOn(erpc, "call").mockImplementation(async (node, module, name, ...rest) => {
      if (name === "get_status") {
        started ??= call(node, "Elixir.Phoenix.PubSub", "start", [late, 1]);
        await started;
      }
      return call(node, module, name, ...rest);
    });

    const events = shop.subscribe("Late", "orders");
    const first = events.next();
    if (!awaits) await expect.poll(() => started).toBeDefined();
    await events.ready();
    await shop.call("Phoenix.PubSub", "broadcast", [late, "orders", "opened"]);
    expect(await first).toEqual({ done: false, value: "opened" });
    await shop.close();
  },
);

it("clients get different names even if each connects to a different node first", async () => {
  nodes = await ElixirNodes.start();
  const start = async (name: string) => (await nodes!.node(`${name}@127.0.0.1`, script)).name;
  const [a, b] = [await start("a"), await start("b")];
  // This is the name that a client on another machine with the same host name would try first.
  const first = await nodes.connect(b);
  const { name } = first.node;
  await first.close();
  const other = await nodes.connect(a, { name });
  const client = await nodes.connect([b, a]);
  expect(client.node.name).not.toBe(name);
  expect(client.status().nodes).toEqual([b, a].map((one) => ({ name: one, isConnected: true })));
  await Promise.all([other.close(), client.close()]);
});

it("a client waits for Elixir, survives restarts, and reports what it may have missed", async () => {
  nodes = await ElixirNodes.start();
  const { process: first } = await nodes.node("other@127.0.0.1", script);
  await expect(nodes.connect(SHOP)).rejects.toMatchObject({ code: "NODE_NOT_REGISTERED" });
  await first.stop();
  const connecting = nodes.connect(SHOP, { timeoutMs: 100_000 });
  let { process } = await nodes.node(SHOP, script);
  const shop = await connecting;
  const seen: string[] = [];
  for (const name of ["connect", "disconnect"] as const)
    shop.on(name, ({ node }: ClientEvents[typeof name][0]) => void seen.push(`${name} ${node}`));
  const gaps: Gap[] = [];
  const events = shop.subscribe("MyApp.PubSub", "orders", { onGap: (gap) => void gaps.push(gap) });
  await events.ready();
  const got: unknown[] = [];
  const reading = (async () => {
    for await (const event of events) got.push(event);
  })();
  for (let restart = 1; restart <= 3; restart++) {
    await process.stop();
    ({ process } = await nodes.node(SHOP, script));
    // from the first call that works on, each event arrives or is in a gap
    const sent: { readonly event: string; readonly at: Date }[] = [];
    await expect
      .poll(async () => {
        const event = `${restart}.${sent.length}`;
        const call = shop.call("Phoenix.PubSub", "broadcast", [shopPubSub, "orders", event]);
        if ((await call.catch((error) => isTemporary(error))) === "ok") sent.push({ event, at: new Date() });
        return got.includes(event);
      })
      .toBe(true);
    await expect.poll(() => gaps).toHaveLength(restart);
    const { from, to } = gaps.at(-1) as Gap;
    const missed = sent.filter(({ event, at }) => !(got.includes(event) || (at >= from && at <= to)));
    expect(missed).toEqual([]);
  }
  expect(gaps[0]).toMatchObject({ node: SHOP, pubSub: "MyApp.PubSub", topic: "orders" });
  expect(seen.slice(0, 2)).toEqual([`disconnect ${SHOP}`, `connect ${SHOP}`]);
  expect(shop.status()).toMatchObject({
    nodes: [{ name: SHOP, isConnected: true }],
    subscriptions: 1,
    gaps: 3,
  });
  await shop.drain();
  await reading;
});

it("a gap is reported before the next event when Elixir's pg restarts while the connection stays up", async () => {
  nodes = await ElixirNodes.start();
  await nodes.node(SHOP, script);
  const shop = await nodes.connect(SHOP);
  const got: unknown[] = [];
  const events = shop.subscribe("MyApp.PubSub", "orders", { onGap: () => void got.push("gap") });
  await events.ready();
  const reading = (async () => {
    for await (const event of events) got.push(event);
  })();
  const broadcast = (event: string) => shop.broadcast("MyApp.PubSub", "orders", event);
  for (const round of ["one", "two"]) {
    // The client checks ten times a second whether there is a pg process to monitor.
    await setTimeout(300);
    got.length = 0;
    await shop.call("Judge", "eval", ["GenServer.stop(Phoenix.PubSub); :pg.start(Phoenix.PubSub)"]);
    await expect.poll(() => broadcast(round).then(() => got)).toContain(round);
    expect(got.slice(0, 2)).toEqual(["gap", round]);
  }
  await shop.close();
  await reading;
});
