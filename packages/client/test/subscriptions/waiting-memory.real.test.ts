// Measures the process's memory, so it needs a process of its own. All transports share the queue under test.

import { startPhoenixPubSub } from "@isthmus/core";
import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { collectGarbage } from "../../../../test/support/collect-garbage.ts";
import { startFake } from "../cluster.ts";

const EVENTS = 150;

function bytesInBuffers(): number {
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().arrayBuffers;
}

it.each([
  { subscribers: 1, neighbours: 1, bytes: 30_000 },
  { subscribers: 1, neighbours: 20, bytes: 400 },
  { subscribers: 1000, neighbours: 1, bytes: 30_000 },
  { subscribers: 1000, neighbours: 20, bytes: 400 },
])("events that wait for $subscribers do not hold their neighbours of $bytes bytes", async (scene) => {
  const { fake, open } = await startFake();
  const pubSub = startPhoenixPubSub(fake, { name: "Shop.PubSub" });
  const client = await open();
  const subscribe = (topic: string) => client.subscribe("Shop.PubSub", topic);
  const stalled = Array.from({ length: scene.subscribers }, () => subscribe("notes"));
  const [slow, healthy] = [subscribe("notes"), subscribe("pages")];
  await healthy.ready();

  // These bytes are not UTF-8, so they stay binaries. Every second event is a bare binary.
  const note = (i: number) => Buffer.alloc(100, 128 + (i % 128));
  const sendNeighbours = async (): Promise<void> => {
    for (let i = 0; i < scene.neighbours; i++) pubSub.broadcast("pages", Buffer.alloc(scene.bytes, 255));
    for (let i = 0; i < scene.neighbours; i++) await healthy.next();
  };
  await sendNeighbours();
  const before = bytesInBuffers();
  for (let i = 0; i < EVENTS; i++) {
    pubSub.broadcast("notes", i % 2 === 0 ? note(i) : tuple(atom("note"), note(i), note(i), note(i)));
    await sendNeighbours();
  }
  const expectOwnSize = () => expect.poll(() => bytesInBuffers() - before).toBeLessThan(EVENTS * 2000);
  await expectOwnSize();

  // A subscriber that catches up must not make the event larger for those that still wait.
  for (let i = 0; i < EVENTS; i++) {
    expect((await slow.next()).value).toEqual(i % 2 === 0 ? note(i) : ["note", note(i), note(i), note(i)]);
    await sendNeighbours();
  }
  await expectOwnSize();
  expect((await stalled[0].next()).value).toEqual(note(0));
});

it("a worker's open calls and streams do not hold their neighbours", async () => {
  const { fake, open } = await startFake();
  const finishers: unknown[] = [];
  const wait = () => new Promise((finish) => finishers.push(finish));
  async function* feed() {
    yield await wait();
  }
  const { pid } = await (await open()).serve("reports", { ping: () => 1, wait, feed });
  const ping = () => fake.call(pid, tuple(atom("ping"), "x".repeat(30_000)));
  await ping();

  const before = bytesInBuffers();
  for (let i = 0; i < 40; i++) {
    const stream = tuple(atom("$stream"), fake.spawn().alias(), 1, tuple(atom("feed"), "a note"));
    for (const request of [tuple(atom("wait"), "a note"), stream]) {
      fake.call(pid, request, { timeoutMs: Infinity }).catch(() => undefined);
      await ping();
    }
  }
  expect(finishers).toHaveLength(80);
  await expect.poll(() => bytesInBuffers() - before).toBeLessThan(500_000);
});
