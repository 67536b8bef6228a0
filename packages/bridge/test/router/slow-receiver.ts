import { startPg } from "@isthmus/core";
import { atom, type Pid, type Term, tuple } from "@isthmus/etf";
import { expect, onTestFinished, vi } from "vitest";
import { StallWatch } from "../../../core/src/net/stall-watch.ts";
import { phoenixPubSub } from "../../src/groups/phoenix-pubsub.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, ROUTE, startWithOpenPids } from "./two-clusters.ts";

export const SINK = { name: "sink", node: BRIDGE };
const SCOPE = "Elixir.Phoenix.PubSub";
const WORKERS = atom("Elixir.Shop.Adapter");

export function broadcastOf(payload: Term, dispatcher = SCOPE): Term {
  return tuple(atom("forward_to_local"), Buffer.from("orders"), payload, atom(dispatcher));
}

/**
 * Starts two clusters in which billing1 can fall behind. `seen` collects what its `sink` and its PubSub
 * worker get. Billing may call `reports` on shop1, once a test has started it.
 */
export async function startSlowReceiver(maxMessageBytes = 3_000_000) {
  // On a busy machine, a test can take longer than the bridge waits for a node that reads nothing.
  const { start } = StallWatch.prototype;
  StallWatch.prototype.start = () => undefined;
  onTestFinished(() => {
    StallWatch.prototype.start = start;
  });

  const back = { from: "billing", to: "shop", nodes: ["shop1@shop"] };
  const two = await startWithOpenPids({
    routes: [ROUTE, { ...ROUTE, name: "sink" }, { ...back, name: "reports" }],
    groups: [phoenixPubSub({ from: "shop", to: "billing", name: "Shop", topics: ["orders"] })],
    limits: { maxMessageBytes },
  });
  const { shop1, billing1, clusters } = two;
  const seen: Term[] = [];
  const onMessage = (message: Term): void => void seen.push(message);
  billing1.spawn({ name: "sink", onMessage });

  const groups = startPg(shop1, { scope: SCOPE });
  startPg(billing1, { scope: SCOPE }).join(WORKERS, billing1.spawn({ onMessage }));
  await expect.poll(() => groups.members(WORKERS)).toHaveLength(1);
  await expect.poll(() => clusters.bridge.status().groups[0]?.members).toBe(1);
  const workers = groups.members(WORKERS)[0] as Pid;

  // The bridge asks the node about a receiver before the first message.
  shop1.send(SINK, 0);
  shop1.send(workers, broadcastOf(0));
  await expect.poll(() => seen).toHaveLength(2);
  seen.length = 0;

  const reader = billing1.connection(atom(BRIDGE))!;
  const { lanes, scheduler, system } = stateOf(
    clusters.bridge.node("billing").connection(atom(billing1.name))!,
  );
  // A full lane then drops at once. The bridge would otherwise pause its sender for a few seconds first.
  const isReading = vi.spyOn(scheduler, "isReading", "get").mockReturnValue(false);
  // Broadcasts for a Node.js subscriber would not wait in lanes.
  system.isOtp = true;
  system.learn = () => undefined;
  const ballast = await two.give(billing1.spawn({ onMessage: () => undefined }).pid);

  /** Stops reading, and fills a process's lane, so that its next signals have to wait. */
  const fallBehind = async (sender = shop1.spawn(), count = 12): Promise<void> => {
    reader.pause();
    for (let i = 0; i < count; i++) sender.send(ballast, Buffer.alloc(50_000));
    await two.read();
    expect(lanes.bytes).toBeGreaterThan(0);
  };
  const logged = (message: string) =>
    clusters.log.filter((record) => record.message === message).map(({ fields }) => fields);

  return Object.assign(two, { seen, workers, reader, lanes, scheduler, isReading, fallBehind, logged });
}
