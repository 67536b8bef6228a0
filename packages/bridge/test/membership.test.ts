import { atom, Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { OPEN_PIDS } from "../../../test/support/open-pids.ts";
import { bridgeIn, Loopback } from "./loopback.ts";
import { down } from "./router/two-clusters.ts";

const BILLING1 = "billing1@127.0.0.1";

it("looks up hosts of configured nodes only, and dials others at their last address", async () => {
  const dialed = new Set<string>();
  const shop = {
    node: bridgeIn("shop"),
    cookie: "shop",
    listen: { host: "127.0.0.1" },
    epmd: false,
    hosts: ["listed@shop.example"],
    resolver: async ({ name, host }: { name: string; host: string }) => {
      dialed.add(`${name} at ${host}`);
      throw new Error("not found");
    },
  } as const;
  await using all = new Loopback();
  const bridge = await all.bridge(["shop", "billing"], {
    clusters: { shop },
    routes: [{ from: "shop", to: "billing", name: "orders", nodes: [BILLING1], operations: ["info"] }],
    policy: [OPEN_PIDS],
  });
  const orders = (await all.node("billing", BILLING1)).spawn({ name: "orders" });
  const shop1 = await all.node("shop", "shop1@other.example");
  const caller = shop1.spawn();
  const invented = new Pid(atom("invented@attacker.example"), 1, 0, 5);
  caller.send({ name: "orders", node: bridgeIn("shop") }, [caller.pid, invented]);
  const pids = await orders.receive<Pid[]>();
  await shop1.close();
  await expect.poll(() => bridge.node("shop").nodes()).toEqual([]);
  for (const pid of pids) expect((await down(orders, pid)).reason).toBe(atom("noconnection"));
  await expect.poll(() => [...dialed].sort()).toEqual(["listed at shop.example", "shop1 at 127.0.0.1"]);
});
