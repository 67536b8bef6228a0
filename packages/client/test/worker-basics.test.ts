// A worker against a Node.js node that plays the caller, so that `npm test` covers it.
// worker.debian.real.test.ts uses Elixir.
import { startPg } from "@isthmus/core";
import { atom, type Pid, type Tuple, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { startFake } from "./cluster.ts";

const NAME = atom("reports");

async function start() {
  const { fake, open } = await startFake();
  const scope = startPg(fake, { scope: "isthmus_workers" });
  const client = await open();
  const worker = await client.serve("reports", {
    ping: () => atom("pong"),
    *count({ args: [last] }) {
      for (let i = 1; i <= last; i++) yield i;
    },
  });
  await expect.poll(() => scope.members(NAME)).toHaveLength(1);
  return { fake, client, scope, worker, pid: scope.members(NAME)[0] as Pid };
}

it("a stream sends exactly as many values as the reader has asked for", async () => {
  const { fake, pid } = await start();
  const values: unknown[] = [];
  const reader = fake.spawn({ onMessage: (message) => void values.push((message as Tuple).elements[1]) });
  const alias = reader.alias();
  const ended = fake.call(pid, tuple(atom("$stream"), alias, 2, tuple(atom("count"), 6)));
  const expectValues = async (...expected: number[]) => {
    await expect.poll(() => values.length).toBeGreaterThanOrEqual(expected.length);
    // A value too many would arrive before the second of these answers.
    for (let i = 0; i < 2; i++) await fake.call(pid, atom("ping"));
    expect(values).toEqual(expected);
  };
  await expectValues(1, 2);
  reader.send(pid, tuple(atom("$more"), alias, 1));
  await expectValues(1, 2, 3);
  reader.send(pid, tuple(atom("$more"), alias, 10));
  await ended;
  expect(values).toEqual([1, 2, 3, 4, 5, 6]);
});

it("a worker that drains keeps answering until the nodes have seen it leave", async () => {
  const { fake, client, scope, worker, pid } = await start();
  const fromWorker = fake.connection(atom(client.node.name))!;
  fromWorker.pause();
  const drained = worker.drain(60_000);
  // This node has not read that the worker has left, so it still chooses it.
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(scope.members(NAME)).toEqual([pid]);
  const answer = fake.call(pid, atom("ping"));
  await new Promise((resolve) => setTimeout(resolve, 50));
  fromWorker.resume();
  expect(await answer).toBe(atom("pong"));
  await drained;
  expect(scope.members(NAME)).toEqual([]);
});
