import type { Atom } from "@isthmus/etf";
import type { TrunkStatus } from "@isthmus/trunk";
import type { Logger } from "@isthmus/wire";
import type { BridgedCluster } from "../router/cluster.ts";
import { describeReceiver } from "../router/flow/lane-budget.ts";
import { Accounts } from "../router/flow/payer.ts";

/** A working trunk always has a little data on the line, which still arrives after the bridge has stopped. */
const ON_THE_LINE_BYTES = 16 * 1024;

const ADVICE = "Raise shutdown.drain_seconds, or find out why the receiver is slow.";
const OUTAGE_ADVICE =
  "The trunk was not connected, so raising shutdown.drain_seconds may not help. If you can, stop a bridge only while its trunks are up.";

/**
 * Logs one warning for each receiver that a closing bridge still has signals for.
 * @param trunkTo returns the status of the trunk that leads to a cluster at another site
 */
export function logDiscardedSignals(
  clusters: readonly BridgedCluster[],
  trunkTo: (cluster: BridgedCluster) => TrunkStatus | undefined,
  logger: Logger,
): void {
  for (const to of clusters) {
    const trunk = trunkTo(to);
    const unsent = new Accounts<Atom>();

    for (const from of clusters)
      for (const [node, queue] of from.usedDirection(to)?.queues.all() ?? []) unsent.add(node, queue.bytes);

    for (const from of clusters)
      for (const { direction, receiverNode, signal } of from.limits.casts.all())
        if (direction.to === to) unsent.add(receiverNode, signal.size);

    for (const connection of to.connections()) {
      const inStream = trunk?.outgoingBytes ?? connection.unsent;
      const isBehind = inStream > (trunk?.state === "up" ? ON_THE_LINE_BYTES : 0);
      if (isBehind) unsent.add(connection.peer, connection.backlog - connection.unsent + inStream);
    }

    const advice = trunk === undefined || trunk.state === "up" ? ADVICE : OUTAGE_ADVICE;
    for (const [node, bytes] of unsent) {
      const receiver = describeReceiver(to, node);
      logger.warn({ cluster: to.id, receiver, bytes, advice }, "unsent signals discarded");
    }
  }
}
