// A stream that a clean stop ends is neither a success nor a failure, so that a deployment with subscribers
// raises no outage. The function's process says so with a bare exit reason (see `isthmus_stream.erl`).
//
// The reader gets `noconnection`. But between two sites, that reason also reports a lost node. So there a cut
// has a reason of its own, if the other bridge knows it.

import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import type { Direction } from "../cluster.ts";
import type { RouterContext } from "../context.ts";
import { breakRelation, smallReason } from "../relations/endings.ts";
import { NOCONNECTION, Reason } from "../relations/reasons.ts";
import type { ClusterMonitor } from "../relations/relation.ts";

const CUT = new Reason("noconnection", "isthmus_cut");
/** The source has passed on a stream that ended with `noconnection`. A real loss counts on that route. */
const UNAVAILABLE = new Reason("exit", "unavailable");

/** If a clean stop has ended a stream's process, returns the reason that its reader gets. */
export function cleanEnding({ direction, target }: ClusterMonitor, down: Signal): Reason | undefined {
  const reason = smallReason(down);
  if (reason === UNAVAILABLE.atom) return UNAVAILABLE;
  return reason === cutReasonOf(target).atom ? cutReasonFor(direction) : undefined;
}

/** Ends the streams that are still open when the bridge's own drain is over. */
export function cutStreams(context: RouterContext, direction: Direction): void {
  for (const { call, monitor: ref } of direction.openCalls.ofFunctions()) {
    const monitor = direction.from.monitors.find(ref);
    if (monitor?.call !== call || !call.isOpen) continue;
    call.leave();
    breakRelation(context, monitor, cutReasonFor(direction));
  }
}

function cutReasonOf(sender: Connection): Reason {
  return sender.peerIsBridge ? CUT : NOCONNECTION;
}

function cutReasonFor({ from }: Direction): Reason {
  return from.knowsCuts ? CUT : NOCONNECTION;
}
