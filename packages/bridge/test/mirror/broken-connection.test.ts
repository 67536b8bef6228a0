import { atom, ImproperList, type Pid, type Reference, type Tuple, tuple } from "@isthmus/etf";
import { expect, it, vi } from "vitest";
import { withOpenPids } from "../../../../test/support/open-pids.ts";
import { bridgeIn, Loopback, mirroredIn } from "../loopback.ts";
import { down } from "../router/two-clusters.ts";

const BILLING = "billing1@127.0.0.1";
const MIRROR = "billing1_m@127.0.0.1";

it.each([
  { connection: "breaks", reason: "noconnection" },
  { connection: "recovers", reason: "done" },
])("a queued DOWN says $reason if the mirror's connection $connection", async ({ connection, reason }) => {
  await using all = new Loopback();
  const bridge = await all.bridge(
    ["shop", "billing"],
    withOpenPids({
      routes: [{ from: "shop", to: "billing", name: "orders", nodes: [BILLING] }],
      mirrors: [{ from: "shop", to: "billing", as: MIRROR, nodes: [BILLING] }],
    }),
  );
  const shop1 = await all.node("shop", "shop1@127.0.0.1");
  const server = (await all.node("billing", BILLING)).spawn({ name: "orders" });
  await expect.poll(() => mirroredIn("shop", bridge)).toHaveLength(1);
  const watcher = shop1.spawn();
  const orders = { name: "orders", node: bridgeIn("shop") };
  const fired = down(watcher, orders);
  watcher.send(orders, watcher.pid);
  const watcherThere = await server.receive<Pid>();
  server.send(watcherThere, atom("first"));
  await watcher.receive();

  // The DOWN uses the bridge's own connection, and waits until shop1 has read the last message from the
  // mirror's.
  const fromMirror = shop1.connection(atom(MIRROR))!;
  fromMirror.pause();
  server.send(watcherThere, atom("last"));
  server.exit(atom("done"));
  await expect.poll(() => bridge.status().relations).toBe(0);
  if (connection === "breaks") shop1.disconnect(MIRROR);
  else fromMirror.resume();

  expect((await fired).reason).toBe(atom(reason));
  expect(watcher.mailboxSize).toBe(connection === "breaks" ? 0 : 1);
});

it.each([
  ["waits for a DOWN that was lost with the bridge's own connection", true],
  ["does not reconnect a node that the bridge no longer dials", false],
])("a mirror's answer %s", async (_, isDialed) => {
  await using all = new Loopback();
  const bridge = await all.bridge(
    ["shop", "billing"],
    withOpenPids({
      routes: [{ from: "shop", to: "billing", name: "orders", nodes: [BILLING] }],
      mirrors: [{ from: "shop", to: "billing", as: MIRROR, nodes: [BILLING] }],
      limits: { maxMessageBytes: 10_000 },
    }),
  );
  const shop1 = await all.node("shop", "shop1@127.0.0.1");
  bridge.router("shop").dials = () => isDialed;
  const server = (await all.node("billing", BILLING)).spawn({ name: "orders" });
  await expect.poll(() => mirroredIn("shop", bridge)).toHaveLength(1);
  const caller = shop1.spawn();
  const orders = { name: "orders", node: bridgeIn("shop") };
  caller.send(orders, caller.pid);
  const callerThere = await server.receive<Pid>();
  server.send(callerThere, atom("first"));
  await caller.receive();

  // shop1 reads neither the DOWN for the dropped message nor the end of the connection.
  const onDown = vi.fn();
  caller.monitor(orders, { onDown });
  shop1.connection(atom(orders.node))!.pause();
  caller.send(orders, Buffer.alloc(20_000));
  caller.send(orders, atom("flush"));
  await server.receive();
  bridge.node("shop").disconnect(shop1.name);
  server.send(callerThere, atom("flushed"));

  expect(await caller.receive()).toBe(atom("flushed"));
  expect(onDown).toHaveBeenCalledTimes(isDialed ? 1 : 0);
  expect(bridge.node("shop").nodes()).toHaveLength(isDialed ? 1 : 0);
});

it("a call fails if its answer is dropped at a mirror that has started after the call's monitor", async () => {
  await using all = new Loopback();
  const routes = [{ from: "shop", to: "billing", name: "orders", nodes: [BILLING] }];
  const bridge = await all.bridge(["shop", "billing"], { routes, limits: { maxMessageBytes: 10_000 } });
  const caller = (await all.node("shop", "shop1@127.0.0.1")).spawn();
  const server = (await all.node("billing", BILLING)).spawn({ name: "orders" });
  const orders = { name: "orders", node: bridgeIn("shop") };
  const ref = caller.monitor(orders);
  await expect.poll(() => bridge.status().relations).toBe(1);
  await bridge.reload({ routes, mirrors: [{ from: "billing", to: "shop", as: "{name}_m@127.0.0.1" }] });
  await expect.poll(() => mirroredIn("billing", bridge)).toHaveLength(1);

  caller.send(orders, tuple(atom("$gen_call"), tuple(caller.pid, new ImproperList([atom("alias")], ref)), 0));
  const [, tag] = ((await server.receive<Tuple>()).elements[1] as Tuple).elements as [Pid, ImproperList];
  expect((tag.tail as Reference).node.text).toBe("shop1_m@127.0.0.1");
  server.send(tag.tail as Reference, tuple(tag, Buffer.alloc(20_000)));

  expect((await caller.receive<Tuple>()).elements.at(-1)).toBe(atom("system_limit"));
});

it("the mirror of a node that has gone keeps its connections until nothing more is sent on them", {
  tags: ["long"],
}, async () => {
  await using all = new Loopback();
  const bridge = await all.bridge(["shop", "billing"], {
    mirrors: [
      { from: "shop", to: "billing", as: "{name}_m@127.0.0.1" },
      { from: "billing", to: "shop", as: "{name}_m@127.0.0.1" },
    ],
  });
  const shop1 = await all.node("shop", "shop1@127.0.0.1");
  const billing1 = await all.node("billing", BILLING);
  await all.node("billing", "billing2@127.0.0.1");
  await expect.poll(() => shop1.nodes()).toHaveLength(3);
  await expect.poll(() => billing1.nodes()).toHaveLength(2);
  const mirrorsAtClosing = new Promise((resolve) => {
    billing1.onNodeEvent(({ type }) => type === "down" && resolve(bridge.router("billing").mirrors.size));
  });

  // One connection of shop1 stays open without an answer, so its mirror has to wait for more signals.
  shop1.connection(atom("billing2_m@127.0.0.1"))!.pause();
  shop1.disconnect(bridgeIn("shop"));
  await expect.poll(() => bridge.node("shop").nodes()).toEqual([]);
  shop1.disconnect(MIRROR);

  // The bridge lists a mirror for as long as it sends signals through it.
  expect(await mirrorsAtClosing).toBe(0);
});
