import { FragmentRoom } from "@isthmus/core/channel";
import { atom, Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { DEFAULT_BRIDGE_LIMITS } from "../../src/plan/options.ts";
import { SignalQueues } from "../../src/router/flow/signal-queue.ts";
import { WaitingBudget } from "../../src/router/flow/waiting-budget.ts";

const [SHOP, BILLING] = [atom("shop1@h"), atom("billing1@h")];

it("holds a node's signals behind one that waits for a connection, but not those of its previous incarnation", async () => {
  const queues = new SignalQueues({
    fragments: new FragmentRoom(1_000_000),
    waitingBudget: new WaitingBudget({ limits: DEFAULT_BRIDGE_LIMITS }),
  });
  const [previous, current] = [7, 8].map((peerCreation) => ({ peer: SHOP, peerCreation }));
  const sent: string[] = [];
  const task = (name: string, source, id: number) => ({
    source,
    sender: new Pid(SHOP, id, 0, source.peerCreation),
    bytes: 10,
    step: () => sent.push(name) > 0,
  });
  let connected: () => void;
  const until = new Promise<void>((resolve) => {
    connected = resolve;
  });

  queues.append(BILLING, task("first", current, 1), { reason: "connection", until });
  queues.post(BILLING, task("second", current, 2));
  queues.post(BILLING, task("last words", previous, 1));
  expect(sent).toEqual(["last words"]);
  await queues.drained(previous);

  connected();
  await queues.drained(current);
  expect(sent).toEqual(["last words", "first", "second"]);
});
