import { atom, type Pid, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters, type TwoClusters } from "./two-clusters.ts";

const ARRIVED = atom("arrived");

/** Asks about a process's messages. @returns the answers so far */
function ask({ shop1 }: TwoClusters, process: Pid, service: Term): Term[] {
  const answers: Term[] = [];
  const asker = shop1.spawn({ onMessage: (answer) => void answers.push(answer) });
  asker.send({ name: "isthmus_barrier", node: BRIDGE }, tuple(ARRIVED, process, service));
  return answers;
}

it.each([
  ["a name", atom("orders")],
  ["a cluster", tuple(atom("cluster"), atom("billing"))],
])("the answer about %s waits for a cast that is queued in the bridge", async (_, service) => {
  await using two = await startTwoClusters({ routes: [ROUTE, { ...ROUTE, name: "order_*" }] });
  await two.settled();
  const resume = two.holdBilling();
  const sender = two.shop1.spawn();
  sender.send(ORDERS, tuple(atom("$gen_cast"), 1));
  const answers = ask(two, sender.pid, service);
  await two.read();
  expect(answers).toEqual([]);

  resume();
  await expect.poll(() => answers).toEqual([ARRIVED]);
});

it("the answer comes at once without a route, and never about another node's process", async () => {
  await using two = await startTwoClusters();
  const own = two.shop1.spawn().pid;
  const foreign = two.clusters.node("shop2").spawn().pid;
  const others = [ask(two, own, atom("nobody")), ask(two, own, [1]), ask(two, foreign, atom("orders"))];
  const answers = ask(two, own, atom("orders"));
  await expect.poll(() => answers).toEqual([ARRIVED]);
  expect(others).toEqual([[ARRIVED], [ARRIVED], []]);
});

it("an untrusted cluster is answered without a question to the node", async () => {
  await using two = await startTwoClusters({ untrusted: { shop: {} } });
  const answers = ask(two, two.shop1.spawn().pid, atom("orders"));
  await expect.poll(() => answers).toEqual([ARRIVED]);
});
