// Stops a mirror gracefully when its node disconnects or a reload removes it. Closing the mirror's
// connections fires every monitor on them, and those DOWNs must not overtake the node's last signals. So the
// bridge first sends the queued signals, and then waits until each receiver has confirmed them. A node's
// announcement to another site is withdrawn in the same way.

import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";
import type { RemoteNode } from "../identity/creation-map.ts";
import type { ClusterNames } from "../identity/translator.ts";
import type { BridgedCluster } from "../router/cluster.ts";
import { atMost, SETTLE_MS } from "../router/flow/at-most.ts";
import type { Router } from "../router/router.ts";

/** How long a stopping mirror waits for a node that makes no progress, such as a frozen node. */
const MAX_WAIT_MS = 1500;
const CONFIRM_ROUNDS = 4;

/** A mirror or announcement that is about to end. */
export interface Retiring {
  /** The cluster that has the mirror, and the cluster of the mirrored node. */
  readonly from: Router;
  readonly to: Router;
  /** The connection with the mirrored node, or with the bridge of its site. */
  readonly connection: Connection;
  readonly remote: RemoteNode<ClusterNames>;
  readonly clock: Clock;
  /** Returns the connections on which the mirrored node's signals were forwarded. */
  outgoing(): Connection[];
  /** Called when no more signals may be sent on the outgoing connections. */
  onDrained(): void;
  /** Called for each outgoing connection once its peer has read everything. */
  onConfirmed?(connection: Connection): void;
}

/** Resolves when the mirror can be closed. */
export async function retire(retiring: Retiring): Promise<void> {
  const { from, to, connection, remote } = retiring;
  // The node may also have sent its last signals to the mirrors in its own cluster, so wait for those
  // connections too.
  const incoming = [...to.mirrors.values()].flatMap((mirror) => mirror.connection(connection.peer) ?? []);
  const arrived = incoming
    .filter((one) => one.peerCreation === connection.peerCreation)
    .map((one) => to.confirmed(one));
  await whileProgressing(
    retiring,
    Promise.all(arrived)
      .then(() => to.limits.casts.trustedStarted(connection))
      .then(() => to.direction(from).queues.drained(connection)),
  );
  const confirmations = retiring.outgoing().map(async (one) => {
    // Other nodes keep writing to a trunk, so repeating the barrier there would only add delay.
    await (from.isRemote ? from.confirmed(one) : confirmAll(from, one));
    retiring.onConfirmed?.(one);
  });
  const confirmed = whileProgressing(retiring, Promise.all(confirmations));
  // The node's later signals will use another connection, so delay them until the earlier signals have been
  // read.
  from.map.settle(remote, confirmed);
  retiring.onDrained();
  await confirmed;
}

/**
 * Waits for `drained`, and then until the peer of a mirror's connection has read everything. Gives up after a
 * timeout.
 */
export function untilRead(
  cluster: BridgedCluster,
  connection: Connection,
  drained: Promise<void>,
  clock: Clock,
): Promise<unknown> {
  const read = drained.then(() => confirmAll(cluster, connection));
  return atMost(clock, MAX_WAIT_MS, read);
}

/**
 * Waits until the peer has read everything. A barrier confirms only what was written before it, so this sends
 * another one if more was written meanwhile. The number of barriers is limited, because the writing may
 * never stop.
 */
async function confirmAll(cluster: BridgedCluster, connection: Connection): Promise<void> {
  const written = (): number => connection.sent + connection.backlog;
  for (let round = 0, before = -1; round < CONFIRM_ROUNDS && written() !== before; round++) {
    const answer = cluster.confirmed(connection);
    before = written();
    await answer;
  }
}

/**
 * Waits for a mirror to start, and gives up after a timeout. A mirror starts only after the node's previous
 * mirror has stopped, which can be slow. With full trust the timeout is longer to allow for that, because a
 * pid that crossed before the mirror started would get the wrong node name.
 */
export function untilStarted(
  clock: Clock,
  remote: RemoteNode<ClusterNames>,
  starting: Promise<unknown>,
): Promise<unknown> {
  return atMost(clock, remote.sealed ? SETTLE_MS : SETTLE_MS + 4 * MAX_WAIT_MS, starting);
}

async function whileProgressing(
  { from, to, connection, clock, outgoing }: Retiring,
  work: Promise<unknown>,
): Promise<void> {
  const sent = (): number => outgoing().reduce((sum, one) => sum + one.sent, 0);
  for (let before = sent(); !(await atMost(clock, MAX_WAIT_MS, work)); before = sent()) {
    const isMoving = to.direction(from).queues.isMoving(connection.peer);
    if (sent() === before && !isMoving) return;
  }
}
