// Runs our own callbacks independently of the application code that happened to cause them.

import { AsyncResource } from "node:async_hooks";
// A test's fake timers replace the global `setImmediate`, but not this import. Our state is shared by the whole
// process, so a callback that never runs would also break the tests that follow.
import { setImmediate } from "node:timers";

const neutral = new AsyncResource("isthmus");

/**
 * Runs `run` outside the caller's `AsyncLocalStorage` context. Use it to start something that outlives the caller, such
 * as a socket. Otherwise every later handler would see the context of the request that opened the socket.
 */
export function detached<T>(run: () => T): T {
  return neutral.runInAsyncScope(run);
}

/** Calls `run` after the event loop has polled for input, like `setImmediate`. */
export function nextTurn(run: () => void): void {
  neutral.runInAsyncScope(setImmediate<[]>, undefined, run);
}
