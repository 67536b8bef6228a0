// Any node of a cluster can reach the servers on the bridge's own node, so they must not obey it or keep what
// it sends.
import { startPhoenixPubSub } from "@isthmus/core";
import { atom, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { type Answer, NodeWatcher } from "../src/health/node-watcher.ts";
import { phoenixPubSub } from "../src/index.ts";
import { BRIDGE, startTwoClusters } from "./router/two-clusters.ts";

const GROUP = atom("Elixir.App.PubSub.Adapter");
const CLIENTS = { name: "isthmus_clients", node: BRIDGE };
const start = (keys = {}) =>
  startTwoClusters({
    groups: [
      phoenixPubSub({ from: "shop", to: "billing", name: "App.PubSub", topics: ["orders*"], ...keys }),
    ],
  });

describe.each(["isthmus_clients", "isthmus_groups"])("%s", (name) => {
  const server = { name, node: BRIDGE };

  it.each([
    ["suspended, which would make it keep every message", atom("suspend")],
    ["terminated", tuple(atom("terminate"), atom("normal"))],
  ])("cannot be %s", async (_title, request) => {
    await using two = await start();
    const sender = two.shop1.spawn();
    sender.send(server, tuple(atom("system"), tuple(sender.pid, sender.alias()), request));
    await expect(two.shop1.call(server, 0, { timeoutMs: 20_000 })).resolves.toBeDefined();
  });
});

it("only a limited number of a cluster's questions wait for a slow node", { tags: ["long"] }, async () => {
  await using two = await start();
  for (const node of [two.shop1, two.billing1]) startPhoenixPubSub(node, { name: "App.PubSub" });
  const ask = () => two.billing1.call(CLIENTS, tuple(atom("subscribed"), GROUP), { timeoutMs: 60_000 });
  await expect.poll(ask).toBe(true);
  let giveUp = () => {};
  const slow = new Promise<Answer>((resolve) => {
    giveUp = () => resolve({ kind: "none", cause: "timeout" });
  });
  using _ = vi.spyOn(NodeWatcher.prototype, "ask").mockReturnValue(slow);
  const answers: Term[] = [];
  const asked = Array.from({ length: 5000 }, () => ask().then((answer) => answers.push(answer)));
  await expect.poll(() => answers).toEqual(Array(5000 - 4096).fill(false));
  giveUp();
  await Promise.all(asked);
  expect(await ask()).toBe(true);
});

it.each([
  ["a listed topic", {}, "orders", true],
  ["another topic", {}, "users", false],
  ["a topic that is too long", {}, "orders".padEnd(4001), false],
  ["an entry without the client's dispatcher", { dispatchers: ["Phoenix.Channel.Server"] }, "orders", false],
])("a client is told whether its broadcast crosses, with %s", async (_title, keys, topic, crosses) => {
  await using two = await start(keys);
  startPhoenixPubSub(two.billing1, { name: "App.PubSub" });
  await expect.poll(() => two.clusters.bridge.status().groups[0]?.members).toBeGreaterThan(0);
  expect(await two.shop1.call(CLIENTS, tuple(atom("broadcast"), GROUP, Buffer.from(topic)))).toBe(crosses);
});
