import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import { expect, it } from "vitest";
import { type ClusterRoute, Exports } from "../../src/router/targets/exports.ts";

it("names that peers invent for a pattern do not stay in memory", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const exports = new Exports<{ connected: never }>();
  const route = { from: "shop", to: "billing", name: "orders_*", as: "remote_*", nodes: ["billing1@h"] };
  const configure = () => exports.configure([{ ...route, cluster: {} } as unknown as ClusterRoute<never>]);
  configure();
  const invent = () => new WeakRef(exports.matching(internWeakly("remote_invented"))!.name);
  const name = invent();
  expect(name.deref()?.text).toBe("orders_invented");
  // empties the cache of recent names
  configure();
  const isForgotten = (): boolean => {
    collect();
    return name.deref() === undefined;
  };
  await expect.poll(isForgotten).toBe(true);
  expect(exports.matching(atom("remote_1"))?.name).toBe(atom("orders_1"));
});
