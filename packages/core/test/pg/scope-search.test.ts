import { expect, it, vi } from "vitest";
import { startPg } from "../../src/pg/pg-scope.ts";
import { RIGHT } from "../process/network.ts";
import { pgNode, setup } from "./pg-node.ts";

/** Connects a node without the scope. `questionsIn` counts how often it is asked in the next seconds. */
async function connect({ hidden = false, ...options } = {}) {
  const all = await setup(options);
  const { network, node, pg } = all;
  node.up(RIGHT, hidden);
  await network.settle();

  const send = vi.spyOn(pg.process, "send");
  const questionsIn = async (seconds: number): Promise<number> => {
    send.mockClear();
    for (let tenths = 0; tenths < seconds * 10; tenths++) {
      network.clock.advance(100);
      await network.settle();
    }
    return send.mock.calls.length;
  };
  return { ...all, questionsIn };
}

it("asks a new node ten more times a second during its first minute, also if it connects again", async () => {
  const { network, node, questionsIn } = await connect();
  expect(await questionsIn(1)).toBe(11);

  node.up(RIGHT, false);
  await network.settle();
  expect(await questionsIn(60)).toBe(660);
  expect(await questionsIn(10)).toBe(10);
});

it("does not hurry a scope that is slow to answer, because each answer has all its members", async () => {
  const { right, questionsIn } = await connect();
  right.table.spawn({ name: "pg", onMessage: () => undefined });
  expect(await questionsIn(5)).toBe(1 + 5);
});

it.each([
  [{ hidden: true }, 10],
  [{ discoverIntervalMs: 5000 }, 2],
])("keeps to the interval with %j", async (options, questions) => {
  expect(await (await connect(options)).questionsIn(10)).toBe(questions);
});

it("leaves the timing to a node that has rounds of its own", async () => {
  const { network, node, questionsIn, pg } = await connect({ hidden: true });
  pg.close();
  const tasks = new Map();
  const repeat = (ms, task) => {
    tasks.set(task, ms);
    return () => tasks.delete(task);
  };
  const scope = startPg({ ...node, repeat }, { clock: network.clock });
  const send = vi.spyOn(scope.process, "send");

  await questionsIn(5);
  expect([send.mock.calls.length, [...tasks.values()]]).toEqual([0, [1000]]);
  for (const task of tasks.keys()) task();
  expect(send).toHaveBeenCalledOnce();

  scope.close();
  expect(tasks.size).toBe(0);
});

it("asks no more once it has found the scope, or is closed", async () => {
  const found = await connect();
  startPg(pgNode(found.right), { clock: found.network.clock });
  await found.questionsIn(1);
  expect(await found.questionsIn(2)).toBe(0);

  const closed = await connect();
  closed.pg.close();
  expect(await closed.questionsIn(2)).toBe(0);
});
