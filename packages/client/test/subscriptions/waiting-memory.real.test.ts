// Measures the process's memory, so it needs a process of its own. All transports share the queue under test.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { startPhoenixPubSub } from "@isthmus/core";
import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { startFake } from "../cluster.ts";

setFlagsFromString("--expose-gc");
const gc = runInNewContext("gc");
const EVENTS = 150;

function bytesInBuffers(): number {
  gc();
  gc();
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
