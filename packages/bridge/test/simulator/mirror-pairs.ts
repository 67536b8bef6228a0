// The second exception under "Order" in docs/contributing/rare-exceptions.md. Two nodes that are mirrored
// into each other's clusters have two connections. When one breaks, the bridge closes the other, and signals
// that are still unread on it can be overtaken.
import type { BeamConnection } from "./beam-connection.ts";
import { routingsBetween } from "./expected.ts";
import type { History, Sent } from "./history.ts";
import type { Topology } from "./topology.ts";

/** How long the bridge waits for the signals that were already on their way. */
const MAX_WAIT_MS = 1500;

/** One of the two connections that a signal takes, as its node sees it. */
interface Leg {
  readonly node: string;
  readonly connection: BeamConnection;
}

function legsOf({ from, connection, arrivals: [{ by, over }] }: Sent): Leg[] {
  return [
    { node: from.process.node.name, connection },
    { node: by.process.node.name, connection: over },
  ];
}

/** Whether the exception lets `later` arrive before `earlier`. */
export function wasUnreadAtClosing(
  earlier: Sent,
  later: Sent,
  history: History,
  topology: Topology,
): boolean {
  const [legs, laterLegs] = [legsOf(earlier), legsOf(later)];
  const routings = routingsBetween(history, earlier.step, later.step);
  const overtakenAt = later.arrivals[0].at;

  return legs.some(({ node, connection }, at) => {
    const otherNode = legs[1 - at].node;
    const isClosedByBridge = connection.socket.other.closedAt <= connection.closedAt;
    if (!isClosedByBridge || laterLegs[at].connection === connection) return false;

    return routings.some((routing) => {
      const mirror = topology.mirrorOf(node, routing);
      if (mirror === undefined || connection.peer !== topology.mirrorOf(otherNode, routing)) return false;

      // Four round trips are enough for what was sent before the other connection broke.
      return history.faults.some(
        (fault) =>
          fault.node === otherNode &&
          fault.peer === mirror &&
          fault.at < overtakenAt &&
          (fault.step < earlier.step || overtakenAt - fault.at >= MAX_WAIT_MS),
      );
    });
  });
}
