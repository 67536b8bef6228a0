import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";

/** The longest pause, in milliseconds, for a connection whose own node caused the pause. */
const HOLD_MS = 2000;
/** A connection may be paused for `holdMs` because of other nodes, at most once in `everyMs`. */
const OTHERS = { holdMs: 200, everyMs: 10_000 };

/** When each connection's current `OTHERS.everyMs` period began. */
const since = new WeakMap<Connection, number>();

/**
 * Pauses a connection until the returned function is called, or for at most {@link HOLD_MS}.
 * @param onResume called once, before the node is read again
 */
export function hold(connection: Connection, clock: Clock, onResume?: () => void): () => void {
  return pause(connection, clock, HOLD_MS, onResume);
}

/**
 * Like `hold`, for a pause caused by other nodes. The time is rationed so that no node can silence another by repeating
 * an action. Once it is used up, `onResume` is still delayed, but the connection is not paused.
 */
export function holdForOthers(connection: Connection, clock: Clock, onResume?: () => void): () => void {
  const now = clock.now();
  const before = since.get(connection);
  const start = before === undefined || now - before >= OTHERS.everyMs ? now : before;
  since.set(connection, start);
  const left = start + OTHERS.holdMs - now;
  return left > 0
    ? pause(connection, clock, left, onResume)
    : pause(undefined, clock, OTHERS.holdMs, onResume);
}

function pause(
  connection: Connection | undefined,
  clock: Clock,
  ms: number,
  onResume: (() => void) | undefined,
): () => void {
  let isHeld = true;
  const resume = (): void => {
    if (!isHeld) return;
    isHeld = false;
    timer.cancel();
    onResume?.();
    connection?.resume();
  };
  const timer = clock.after(ms, resume);
  connection?.pause();
  return resume;
}
