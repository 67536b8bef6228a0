// Waking an idle CPU core can take longer than handling a message. With `ISTHMUS_BUSY_WAIT=on`, the event
// loop polls for the next message for a moment before it sleeps, as a BEAM's schedulers do (`+sbwt`).
import { performance } from "node:perf_hooks";
import { realTime } from "@isthmus/wire/internal";

/** How long to keep polling after the last chunk, in milliseconds. */
const POLL_MS = 0.2;

let last = 0;
let isPolling = false;

/** Whether busy waiting is enabled. */
export function polls(): boolean {
  return process.env["ISTHMUS_BUSY_WAIT"] === "on";
}

/** Keeps the event loop polling for `POLL_MS`. Call it after each received chunk. */
export function stayAwake(): void {
  last = performance.now();
  if (isPolling) return;
  isPolling = true;
  realTime.setImmediate(poll);
}

function poll(): void {
  isPolling = performance.now() - last < POLL_MS;
  if (isPolling) realTime.setImmediate(poll);
}
