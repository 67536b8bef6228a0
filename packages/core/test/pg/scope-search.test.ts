import { expect, it } from "vitest";
import { RIGHT } from "../process/network.ts";
import { setup } from "./pg-node.ts";

/** Connects a node without the scope. The result counts the questions that the node gets in the next seconds. */
async function connect({ hidden = false, ...options } = {}) {
  const { network, right, node, pg } = await setup(options);
  let questions = 0;
  right.table.spawn({ name: "pg", onMessage: () => void questions++ });
  const questionsIn = async (seconds: number): Promise<number> => {
    await network.settle();
    questions = 0;
    for (let ms = 0; ms < seconds * 1000; ms += 100) network.clock.advance(100);
    await network.settle();
    return questions;
  };
  node.up(RIGHT, hidden);
  return { node, pg, questionsIn };
}

it("asks a new node ten more times a second during its first minute, also if it connects again", async () => {
  const { node, questionsIn } = await connect();
  expect(await questionsIn(1)).toBe(11);

  node.up(RIGHT, false);
  expect(await questionsIn(60)).toBe(660);
  expect(await questionsIn(10)).toBe(10);
});

it.each([
  [{ hidden: true }, 10],
  [{ discoverIntervalMs: 5000 }, 2],
])("keeps to the interval with %j", async (options, questions) => {
  expect(await (await connect(options)).questionsIn(10)).toBe(questions);
});

it("asks no more once the scope is closed", async () => {
  const { pg, questionsIn } = await connect();
  pg.close();
  expect(await questionsIn(2)).toBe(0);
});
