import { atom, type Term, type Tuple, tuple } from "@isthmus/etf";
import { realTime } from "@isthmus/wire/internal";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { BridgeSession } from "../src/connections/bridge-session.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  vi.spyOn(realTime, "setInterval").mockImplementation(setInterval);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** A session whose bridge is played by the test. */
function scene({ isOldBridge = false } = {}) {
  const sent: (readonly Term[])[] = [];
  let deliver: (message: Term) => void;
  const node = {
    spawn({ onMessage }) {
      deliver = onMessage;
      return { alive: true, send: (_to: unknown, message: Tuple) => sent.push(message.elements) };
    },
  };
  const connection = { peer: atom("a@host"), chunksRead: 0, isReading: true, close: vi.fn() };
  const session = new BridgeSession(node as never, connection as never, { message() {}, silence() {} });
  const say = (verb: string, ...parts: Term[]): void => {
    connection.chunksRead++;
    deliver(tuple(sent[0]![2]!, atom(verb), ...parts));
  };

  session.closeWhenDead();
  if (!isOldBridge) say("answer", sent[1]![1]!);
  return { session, connection, say };
}

it("closes the connection after 15 silent seconds", () => {
  const { connection } = scene();
  vi.advanceTimersByTime(14_500);
  expect(connection.close).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1000);
  expect(connection.close.mock.calls[0]).toMatchObject([{ code: "TICK_TIMEOUT" }]);
});

it("keeps a bridge that sends only heartbeats, but counts it as silent", () => {
  const { session, connection, say } = scene();
  for (let i = 0; i < 10; i++) {
    vi.advanceTimersByTime(2000);
    say("heartbeat");
    vi.advanceTimersByTime(250);
    expect(session.isSilent).toBe(true);
  }
  expect(connection.close).not.toHaveBeenCalled();

  say("heartbeat");
  say("answer", 0);
  vi.advanceTimersByTime(250);
  expect(session.isSilent).toBe(false);
});

it("keeps a bridge that cannot send heartbeats, and one that we do not read from", () => {
  const [old, unread] = [scene({ isOldBridge: true }), scene()];
  unread.connection.isReading = false;
  vi.advanceTimersByTime(30_000);
  for (const { connection } of [old, unread]) expect(connection.close).not.toHaveBeenCalled();
});

it("reports a bridge that drains", () => {
  const { session, say } = scene();
  session.onDraining = vi.fn();
  for (const state of ["ready", "draining", "unready"]) say("state", atom(state));
  expect(session.onDraining).toHaveBeenCalledOnce();
});
