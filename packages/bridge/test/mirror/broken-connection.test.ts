import { atom, type Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { bridgeIn, Loopback, mirroredIn } from "../loopback.ts";
import { down } from "../router/two-clusters.ts";

const BILLING = "billing1@127.0.0.1";
const MIRROR = "billing1_m@127.0.0.1";

it.each([
  { connection: "breaks", reason: "noconnection" },
  { connection: "recovers", reason: "done" },
])("a queued DOWN says $reason if the mirror's connection $connection", async ({ connection, reason }) => {
  await using all = new Loopback();
  const bridge = await all.bridge(["shop", "billing"], {
    routes: [{ from: "shop", to: "billing", name: "orders", nodes: [BILLING] }],
    mirrors: [{ from: "shop", to: "billing", as: MIRROR, nodes: [BILLING] }],
  });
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

  // The DOWN uses the bridge's own connection, and waits until shop1 has read the last message from the mirror's.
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
