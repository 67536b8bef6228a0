import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import type { RouterContext } from "../../src/router/context.ts";
import type { Delivery } from "../../src/router/delivery.ts";
import { Pending } from "../../src/router/flow/pending.ts";

const LIMIT = 2_000_000;
const TARGET = atom("billing1@billing");

/** Messages that wait for one node, until `connect` is called. */
function start() {
  const pending = new Pending({ limits: { maxWaitingBytes: LIMIT } } as RouterContext);
  const waiting: (() => void)[] = [];
  const egress = { whenConnected: (_: unknown, run: () => void) => waiting.push(run) };
  /** @returns false when it may not wait */
  function send(source: Connection, bytes: number): boolean {
    const signal = { kind: SIGNAL.SEND, size: bytes } as Signal;
    const delivery = { node: TARGET, source, signal, egress, direction: { to: { node: egress } } };
    const all = { ...delivery, keep: () => all } as unknown as Delivery;
    try {
      pending.check(all);
    } catch {
      return false;
    }
    pending.wait(all, () => undefined);
    return true;
  }
  const connect = () => {
    for (const run of waiting.splice(0)) run();
  };
  return { pending, send, connect };
}

function connection(peer: string): Connection {
  return { peer: atom(peer), peerIsBridge: false } as unknown as Connection;
}

it("leaves room for others, however much one node sends", () => {
  const { pending, send, connect } = start();
  const [first, second, third] = ["shop1", "shop2", "shop3"].map((name) => connection(`${name}@shop`));
  while (send(first!, 500));
  expect(pending.bytes).toBeGreaterThan(LIMIT / 2);
  while (send(second!, 500));
  expect(send(third!, 500)).toBe(true);
  expect(pending.bytes).toBeLessThan(LIMIT);
  connect();
  expect(pending.bytes).toBe(0);
  expect(send(first!, 500)).toBe(true);
});

it("accepts one message of any size, and leaves room for others", () => {
  const { send } = start();
  expect(send(connection("shop1@shop"), LIMIT * 2)).toBe(true);
  expect(send(connection("shop2@shop"), LIMIT * 2)).toBe(false);
  expect(send(connection("shop3@shop"), 500)).toBe(true);
});

it("leaves room for everyone, however many nodes send too much", () => {
  const { send } = start();
  for (let i = 0; i < 20; i++) {
    const flood = connection(`made_up${i}@shop`);
    while (send(flood, 500));
  }
  expect(send(connection("shop1@shop"), 500)).toBe(true);
});
