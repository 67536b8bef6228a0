// The copies of one broadcast share the strict boundary's verdict. Nothing else may use that verdict.
import { startPg } from "@isthmus/core";
import { atom, parseTerm, type Term } from "@isthmus/etf";
import { expect, it } from "vitest";
import { phoenixPubSub } from "../../src/index.ts";
import { BRIDGE, ROUTE, startTwoClusters } from "./two-clusters.ts";

const BETWEEN = { from: "shop", to: "billing" };
const SCOPE = { scope: "Elixir.Phoenix.PubSub" };
const BROADCAST = parseTerm(
  `{forward_to_local, <<"a">>, #{'__struct__' => 'Elixir.Order'}, 'Elixir.Phoenix.PubSub'}`,
);
const entry = (name: string, structs: string[] = []) =>
  phoenixPubSub({ ...BETWEEN, name, topics: ["a"], structs });

it("the verdict for one PubSub's worker does not apply to the next member of the same group", async () => {
  const team = { ...BETWEEN, groups: ["team"], mode: "fan_out", named: true, operations: ["info"] };
  await using two = await startTwoClusters({
    boundary: "strict",
    groups: [entry("Open", ["Order"]), entry("Closed"), team],
  });
  const [workers, teams] = [startPg(two.billing1, SCOPE), startPg(two.billing1)];
  const got: string[] = [];
  const join = (name: string) => {
    const process = two.billing1.spawn({ onMessage: () => void got.push(name) });
    workers.join(atom(`Elixir.${name}.Adapter`), process);
    teams.join(atom("team"), process);
  };
  for (const name of ["Open", "Unlisted", "Closed"]) join(name);
  await expect
    .poll(() => two.clusters.bridge.status().groups.map(({ members }) => members))
    .toEqual([1, 1, 3]);
  two.shop1.spawn().send({ name: "team", node: BRIDGE }, BROADCAST);
  await two.settled();
  expect([got, two.clusters.bridge.status().denied]).toEqual([["Open"], 2]);
});

it("the verdict does not apply to a copy that waits until after a reload", async () => {
  await using two = await startTwoClusters({ boundary: "strict", groups: [entry("Open", ["Order"])] });
  const got: Term[] = [];
  const billing2 = two.clusters.node("billing2");
  for (const node of [two.billing1, billing2])
    startPg(node, SCOPE).join(
      atom("Elixir.Open.Adapter"),
      node.spawn({ onMessage: () => void got.push(node.name) }),
    );
  const { bridge } = two.clusters;
  await expect.poll(() => bridge.status().groups[0].members).toBe(2);
  // The copy for billing2 waits for the bridge's question about that node's own processes.
  const { system } = bridge.node("billing").connection(atom(billing2.name)).routerState;
  let answer: () => void;
  const asked = new Promise<void>((resolve) => {
    answer = resolve;
  });
  system.learn = () => asked;
  two.shop1.spawn().send({ name: "Elixir.Open.Adapter", node: BRIDGE }, BROADCAST);
  await expect.poll(() => got).toEqual([two.billing1.name]);
  await bridge.reload({ routes: [ROUTE], groups: [entry("Open")] });
  system.learn = () => undefined;
  answer();
  await expect.poll(() => bridge.status().denied).toBe(1);
  expect(got).toEqual([two.billing1.name]);
});
