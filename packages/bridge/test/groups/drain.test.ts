import { startPg } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, ROUTE, startTwoClusters } from "../router/two-clusters.ts";

const SCOPE = "workers";
const groups = [{ from: "shop", to: "billing", scope: SCOPE, groups: ["*"] }];

it("a draining bridge does not deny the nodes that ask again for the scope that it has left", async () => {
  await using two = await startTwoClusters({ groups });
  const scopes = [two.shop1, two.billing1].map((node) => startPg(node, { scope: SCOPE }));
  await expect.poll(() => scopes.map((scope) => scope.nodes())).toEqual([[BRIDGE], [BRIDGE]]);

  await two.clusters.bridge.drain(0);
  await expect.poll(() => scopes.map((scope) => scope.nodes())).toEqual([[], []]);
  await Promise.all(scopes.map((scope) => scope.seen([BRIDGE])));
  expect(two.clusters.denied).toEqual([]);

  two.shop1.send({ name: "other", node: BRIDGE }, atom("hello"));
  await expect.poll(() => two.clusters.denied).toMatchObject([{ target: "other" }]);
});

it("a pattern does not forward the messages for a scope that a draining bridge has left", async () => {
  await using two = await startTwoClusters({ groups, routes: [ROUTE, { ...ROUTE, name: "work*" }] });
  await two.clusters.bridge.drain(0);
  await two.settled();
  const namesake = two.billing1.spawn({ name: SCOPE });

  two.shop1.send({ name: SCOPE, node: BRIDGE }, atom("hello"));
  await two.settled();
  expect(namesake.mailboxSize).toBe(0);
});
