import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";
import type { BridgedCluster } from "../router/cluster.ts";
import { atMost } from "../router/flow/at-most.ts";
import { stateOf } from "../router/state-of.ts";

/**
 * The wait ends when nothing has been forwarded for this long, so that a frozen node does not use up the
 * whole drain.
 */
const IDLE_MS = 1000;

/**
 * Resolves when the bridge has read and forwarded what its nodes have sent so far. A cast leaves no record,
 * so without this a bridge that stops would lose the casts that are still in the nodes' buffers or in its own
 * queues.
 * @param left how many milliseconds remain
 */
export async function forwardSent(
  clusters: readonly BridgedCluster[],
  clock: Clock,
  left: () => number,
): Promise<void> {
  const forward = async (from: BridgedCluster, connection: Connection): Promise<void> => {
    // The node's answer arrives behind everything that it has sent before.
    await from.confirmed(connection);
    const others = clusters.filter((to) => to !== from);
    await Promise.all(others.map((to) => from.direction(to).queues.drained(connection)));
  };
  const done = Promise.all(clusters.flatMap((from) => from.connections().map((one) => forward(from, one))));
  const forwarded = (): number => clusters.reduce((sum, { counters }) => sum + counters.forwarded, 0);
  // On a slow line, one large message can take longer than `IDLE_MS`.
  const isDraining = (to: BridgedCluster): boolean =>
    to.connections().some((one) => stateOf(one).lanes.bytes > 0 && !to.health.silent.has(one.peer));
  for (let before = -1; left() > 0 && (forwarded() > before || clusters.some(isDraining));) {
    before = forwarded();
    if (await atMost(clock, Math.min(IDLE_MS, left()), done)) return;
  }
}
