import { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } from "node:timers";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { runInThisContext } from "node:vm";

/**
 * The global object of Node.js itself. Jest loads a test and its packages with another one, whose timers can
 * already be fake when this file is loaded.
 */
const host: typeof globalThis = runInThisContext("globalThis");

/**
 * Timers and a wall clock that an application's fake timers do not affect. Sockets run in real time, so a
 * test that skips a minute must not make a peer look dead, and one that stops time must not stop our own
 * work. We keep the functions from the start, because some test runners also replace the exports of
 * `node:timers`.
 */
export const realTime = {
  setTimeout,
  clearTimeout,
  setInterval,
  clearInterval,
  setImmediate,
  sleep,
  nextTurn,
  nextTick: host.process.nextTick,
  queueMicrotask: host.queueMicrotask.bind(host),
  wallClock: host.Date.now,
};
