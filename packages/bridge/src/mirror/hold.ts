import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";

/**
 * The longest pause of a connection, in milliseconds, when the peer on that connection has caused the pause.
 */
const HOLD_MS = 2000;
/**
 * When other nodes are the cause, a connection may be paused for at most `holdMs` in each period of
 * `everyMs`.
 */
const OTHERS = { holdMs: 200, everyMs: 10_000 };

/** When each connection's current `OTHERS.everyMs` period began. */
const since = new WeakMap<Connection, number>();

/**
 * Pauses a connection until the returned function is called, or for at most {@link HOLD_MS}.
 * @param onResume called once, just before the connection resumes
 */
export function hold(connection: Connection, clock: Clock, onResume?: () => void): () => void {
  return pause(connection, clock, HOLD_MS, onResume);
}

/**
 * Like `hold`, but for a pause that other nodes have caused. The total pause is limited by {@link OTHERS}, so
 * that one node cannot block another node by triggering pauses repeatedly. Once the limit is reached,
 * `onResume` is still delayed, but the connection is not paused.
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
