import { expect, it } from "vitest";
import { readiness } from "../../src/admin/readiness.ts";
import { RUNNING } from "./sample.ts";

const own = { node: "bridge@10.0.0.5", cookie: "biscuit" };
const busy = RUNNING.bridge!.clusters[0]!;

it.each([
  ["only clients are connected", "web", { ready: false, reasons: [{ cluster: "shop" }] }],
  ["no client is connected", "shop", { ready: true, reasons: [] }],
])("a cluster of clients does not count when %s", (_title, connected, expected) => {
  const clusters = ["web", "shop"].map((id) => ({
    ...busy,
    id,
    connected: id === connected ? busy.connected : [],
  }));
  const { pool: _, ...bridge } = { ...RUNNING.bridge!, clusters };
  expect(readiness({ web: { ...own, clients: true }, shop: own }, { ...RUNNING, bridge })).toMatchObject(
    expected,
  );
});
