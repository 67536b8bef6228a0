// The copies of one broadcast share one verdict. Nothing else may use that verdict.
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

/** Starts two clusters, in which billing1 has got a broadcast and the copy for billing2 is still waiting. */
async function startWithWaitingCopy() {
  const two = await startTwoClusters({ groups: [entry("Open", ["Order"])] });
  const topicsOn = { billing1: [], billing2: [] };
  for (const [name, topics] of Object.entries(topicsOn)) {
    const node = two.clusters.node(name);
    const worker = node.spawn({ onMessage: ({ elements }) => void topics.push(String(elements[1])) });
    startPg(node, SCOPE).join(atom("Elixir.Open.Adapter"), worker);
  }
  const { bridge } = two.clusters;
  await expect.poll(() => bridge.status().groups[0].members).toBe(2);

  // The copy for billing2 waits for the bridge's question about that node's own processes.
  const { system } = bridge.node("billing").connection(atom("billing2@billing")).routerState;
  let answer: () => void;
  const asked = new Promise<void>((resolve) => {
    answer = resolve;
  });
  system.learn = () => asked;

  const sender = two.shop1.spawn();
  const broadcast = (message: Term) => sender.send({ name: "Elixir.Open.Adapter", node: BRIDGE }, message);
  broadcast(BROADCAST);
  await expect.poll(() => topicsOn).toEqual({ billing1: ["a"], billing2: [] });

  const reloadAndRelease = async (group): Promise<void> => {
    await bridge.reload({ routes: [ROUTE], groups: [group] });
    system.learn = () => undefined;
    answer();
  };
  return Object.assign(two, { topicsOn, bridge, broadcast, reloadAndRelease });
}

it("the boundary's verdict does not apply to a copy that waits until after a reload", async () => {
  await using two = await startWithWaitingCopy();
  await two.reloadAndRelease(entry("Open"));
  await expect.poll(() => two.bridge.status().denied).toBe(1);
  expect(two.topicsOn).toEqual({ billing1: ["a"], billing2: [] });
});

it.each([
  ["removes its topic", ["b"], ["b"]],
  ["keeps its topic", ["a", "b"], ["a", "b"]],
])("a waiting copy is checked again after a reload that %s", async (_, topics, expected) => {
  await using two = await startWithWaitingCopy();
  await two.reloadAndRelease(phoenixPubSub({ ...BETWEEN, name: "Open", topics, structs: ["Order"] }));

  two.broadcast(parseTerm(`{forward_to_local, <<"b">>, last, 'Elixir.Phoenix.PubSub'}`));
  await expect.poll(() => two.topicsOn.billing2).toContain("b");
  expect(two.topicsOn.billing2).toEqual(expected);
});
