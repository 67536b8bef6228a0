// `maxMessageBytes` is applied in two places. A connection skips a message that is too large while it arrives, so that
// the message takes no memory. The router checks the rest, which matters when the limit is lower than a fragment.

import type { Signal } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import type { BridgeLimits } from "../plan/options.ts";

/**
 * The size limit to give to connections. It is at least two fragments, even if `maxMessageBytes` is lower, because a
 * connection closes when a single fragment and its header exceed the limit.
 */
export function readLimit(maxMessageBytes: number): number {
  return Math.max(maxMessageBytes, 2 * SIZES.fragmentBytes);
}

/** Whether a signal's body exceeds `maxMessageBytes`. */
export function exceedsLimit(signal: Signal, { maxMessageBytes }: BridgeLimits): boolean {
  return signal.bodyEnd - signal.bodyStart + signal.missingBytes > maxMessageBytes;
}

/** Whether a signal cannot be forwarded, because it exceeds the limit or was not read in full. */
export function isOversized(signal: Signal, limits: BridgeLimits): boolean {
  return signal.missingBytes > 0 || exceedsLimit(signal, limits);
}
