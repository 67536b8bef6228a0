import type { Connection } from "@isthmus/core";
import { expect, it } from "vitest";
import { DEFAULT_BRIDGE_LIMITS } from "../../src/plan/options.ts";
import { MemoryAccount } from "../../src/router/flow/queue-memory.ts";
import { WaitingBudget } from "../../src/router/limits/waiting-budget.ts";

const LIMIT = 2_000_000;
const node = () => ({}) as Connection;

function start() {
  const room = new WaitingBudget();
  room.configure({ ...DEFAULT_BRIDGE_LIMITS, maxWaitingBytes: LIMIT });
  const taken: (() => void)[] = [];
  /** @returns false if the message may not be queued */
  const send = (source: Connection, bytes: number): boolean => {
    if (!room.accepts(source, bytes, new MemoryAccount())) return false;
    const signal = { source, sender: undefined, bytes };
    const chargedBytes = room.take(bytes, signal);
    taken.push(() => room.release(chargedBytes, signal));
    return true;
  };
  return { room, send, taken };
}

it("leaves space for other nodes, however much one node sends", () => {
  const { room, send, taken } = start();
  const [first, second, third] = [node(), node(), node()];
  while (send(first, 1000));
  expect(room.bytes).toBeGreaterThan(LIMIT / 2);
  expect(room.usage).toBeGreaterThan(0.99);
  while (send(second, 1000));
  expect(send(third, 1000)).toBe(true);
  expect(room.bytes).toBeLessThan(LIMIT);
  for (const release of taken) release();
  expect(room.bytes).toBe(0);
  expect(send(first, 1000)).toBe(true);
});

it("accepts one message of any size, and leaves space for others", () => {
  const { send } = start();
  expect([send(node(), LIMIT * 2), send(node(), LIMIT * 2), send(node(), 1000)]).toEqual([true, false, true]);
});

it("leaves space for every node, however many nodes send too much", () => {
  const { send } = start();
  for (let i = 0; i < 20; i++) {
    const flood = node();
    while (send(flood, 1000));
  }
  expect(send(node(), 1000)).toBe(true);
});
