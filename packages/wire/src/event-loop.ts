// Runs our own callbacks independently of the application code that happened to cause them.

import { AsyncResource } from "node:async_hooks";
import { realTime } from "./real-time.ts";

const neutral = new AsyncResource("isthmus");

/**
 * Runs `run` outside the caller's `AsyncLocalStorage` context. Use it to start something that outlives the
 * caller, such as a socket. Otherwise every later handler would see the context of the request that opened
 * the socket.
 */
export function detached<T>(run: () => T): T {
  return neutral.runInAsyncScope(run);
}

/** Calls `run` after the event loop has polled for input, like `setImmediate`. */
export function nextTurn(run: () => void): void {
  neutral.runInAsyncScope(realTime.setImmediate<[]>, undefined, run);
}

/**
 * Keeps the program running until the returned function is called. Our background timers do not do that, so
 * use this wherever the application awaits something that has no deadline.
 */
export function stayAlive(): () => void {
  const timer = realTime.setInterval(() => undefined, 2 ** 30);
  return () => realTime.clearInterval(timer);
}

/** Keeps the program running until `promise` has settled. */
export function aliveUntil<T>(promise: Promise<T>): Promise<T> {
  const release = stayAlive();
  promise.then(release, release);
  return promise;
}
