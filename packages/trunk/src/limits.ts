import { requireShape } from "@isthmus/wire/internal";
import { trunkError } from "./errors.ts";
import { LIMITS_SHAPE } from "./option-shapes.ts";
import { MIN_WINDOW_BYTES } from "./protocol.ts";

/** The buffer size and the timeouts of a link. */
export interface TrunkLimits {
  /**
   * The flow control window: how many unacknowledged bytes may be in flight in each direction. The sender
   * keeps these bytes for resending, and the receiver keeps them until they are read. A link carries at most
   * one window per round trip. If the two sites set different values, the smaller applies.
   * @default 1 MiB
   */
  readonly windowBytes: number;
  /** The time between pings, in milliseconds. @default 10000 */
  readonly keepAliveMs: number;
  /** A connection is closed when nothing has arrived for this many milliseconds. @default 30000 */
  readonly silenceMs: number;
  /**
   * How long a session waits for a new connection, in milliseconds. After that, all data in flight is lost.
   * The shorter setting of the two sites applies. @default 30000
   */
  readonly graceMs: number;
  /**
   * The timeout for connecting, in milliseconds. The handshake then gets the same amount of time.
   * @default 10000
   */
  readonly handshakeMs: number;
}

/** The default for each limit. */
export const DEFAULT_TRUNK_LIMITS: TrunkLimits = {
  windowBytes: 1024 * 1024,
  keepAliveMs: 10_000,
  silenceMs: 30_000,
  graceMs: 30_000,
  handshakeMs: 10_000,
};

const SMALLEST: TrunkLimits = {
  windowBytes: MIN_WINDOW_BYTES,
  keepAliveMs: 10,
  silenceMs: 10,
  graceMs: 0,
  handshakeMs: 1,
};

/** Fills in the defaults and validates the limits. @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
export function trunkLimits(given: Partial<TrunkLimits> = {}): TrunkLimits {
  const limits = { ...DEFAULT_TRUNK_LIMITS, ...requireShape(given, LIMITS_SHAPE, "TRUNK_OPTIONS_INVALID") };
  for (const key of Object.keys(SMALLEST) as (keyof TrunkLimits)[]) {
    const value = limits[key];
    if (Number.isSafeInteger(value) && value >= SMALLEST[key]) continue;
    throw trunkError(
      "TRUNK_OPTIONS_INVALID",
      `The trunk limit ${key} is ${value}, but must be an integer of at least ${SMALLEST[key]}.`,
      { context: { limit: key } },
    );
  }
  return limits;
}
