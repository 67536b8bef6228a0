// A connection is flapping if it has been lost more than once in a short time, although its node did not
// restart. Each disconnect fails calls, so the bridge leaves that node's work to the others for a pause that
// doubles with each disconnect.

const FIRST_PAUSE_MS = 5000;
const MAX_PAUSE_MS = 30_000;
/** The disconnects are forgotten when a node has been connected, or disconnected, for this long. */
export const FORGET_MS = 2 * MAX_PAUSE_MS;

/** The recent disconnects of the connection to one node. */
export interface Disconnects {
  readonly creation: number;
  readonly count: number;
  readonly changedAt: number;
  readonly pausedUntil: number;
}

export interface ConnectionEvent {
  readonly type: "up" | "down";
  readonly creation: number;
  readonly now: number;
}

export function nextDisconnects(
  before: Disconnects | undefined,
  { type, creation, now }: ConnectionEvent,
): Disconnects {
  const isRecent = before?.creation === creation && now - before.changedAt < FORGET_MS;
  const count = (isRecent ? before.count : 0) + (type === "down" ? 1 : 0);
  const pauseMs = type === "up" && count > 1 ? Math.min(FIRST_PAUSE_MS * 2 ** (count - 2), MAX_PAUSE_MS) : 0;
  return { creation, count, changedAt: now, pausedUntil: now + pauseMs };
}
