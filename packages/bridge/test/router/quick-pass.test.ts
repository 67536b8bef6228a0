// Only the copier's own loop reads what an untrusted cluster sends.
import { atom, TermMap, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { QUICK_PASS_BYTES } from "../../../etf/src/raw/quick-pass.ts";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const ROWS = tuple(new Array(10).fill(new TermMap([[atom("ok"), 1000]])));

it.each([
  [{}, true],
  [{ shop: {}, billing: {} }, false],
])("with the untrusted clusters %j, the quick pass is used: %s", async (untrusted, isUsed) => {
  const routes = [ROUTE, { from: "shop", to: "billing", function: "api:echo/1", nodes: ROUTE.nodes }];
  await using two = await startTwoClusters({ untrusted, routes });
  two.billing1.processes.expose({ "api:echo/1": (value) => value });
  const before = QUICK_PASS_BYTES.confirmed;

  expect(await two.shop1.call(ORDERS, ROWS)).toEqual(ROWS);
  expect(await two.shop1.processes.erpc.call(BRIDGE, "api", "echo", [ROWS])).toEqual(ROWS);
  await expect(two.shop1.call({ name: "nobody", node: BRIDGE }, ROWS)).rejects.toThrow();
  expect(QUICK_PASS_BYTES.confirmed > before).toBe(isUsed);
});
