// Chooses which of our connections a signal is sent on, and what the signal must wait for first.

import type { Connection, HiddenNode } from "@isthmus/core";
import { type Atom, Pid } from "@isthmus/etf";
import type { RemoteNode } from "../../identity/creation-map.ts";
import type { BridgedCluster, Direction } from "../cluster.ts";
import type { RouterContext } from "../context.ts";
import { stateOf } from "../state-of.ts";
import { atMost, SETTLE_MS } from "./at-most.ts";
import type { Confirmation, Sender, Wait } from "./task.ts";

/**
 * How often a task that waits for a confirmation checks that the node is still reading. `FlowControl` has a
 * new measurement no sooner.
 */
const CHECK_MS = 50;

/**
 * The receiving cluster's creation map entry for the sender's node. Undefined if no pid of that node has
 * crossed yet.
 */
function senderEntry(
  { translator }: Direction,
  source: Connection,
  sender: Sender,
): RemoteNode<unknown> | undefined {
  return sender instanceof Pid
    ? translator.entry(sender.node, sender.creation)
    : translator.entry(source.peer, source.peerCreation);
}

/**
 * Returns the egress node: our node in the receiving cluster that forwards the signals of `sender`. If the
 * sender's node has a mirror, the mirror is the egress node. Otherwise the bridge's own node is. The choice
 * matters because a BEAM closes a connection that carries links or monitors from another node's pids.
 */
export function egressOf(direction: Direction, source: Connection, sender: Sender): HiddenNode {
  const { to } = direction;
  if (to.mirrors.size === 0) return to.node;
  const entry = senderEntry(direction, source, sender);
  return (entry?.isMirrored === true && to.mirrors.get(entry.exportedAs)) || to.node;
}

/** A signal from a process of `source` that is about to be written to `target`. */
export interface Hop {
  readonly direction: Direction;
  readonly source: Connection;
  readonly sender: Sender;
  readonly target: Connection;
}

/**
 * Keeps a signal from overtaking earlier signals on another connection to the same node (see
 * `unconfirmed.ts`). Call this only once per task. Other processes keep writing to that connection, so
 * repeated calls could keep finding new signals to wait for.
 * @returns undefined if there is nothing to wait for
 */
export function confirmEarlier(context: RouterContext, hop: Hop): Confirmation | undefined {
  const { direction, sender, target } = hop;
  const { to } = direction;

  let asked: { readonly answer: Promise<void>; readonly other: Connection | undefined }[] | undefined;
  for (const mirror of mirrorsOf(hop)) {
    const connection = mirror.connection(target.peer);
    if (connection === undefined) continue;

    const { onBridge, onMirror } = stateOf(connection).unconfirmed;
    const answer =
      connection === target
        ? onBridge.confirm(sender, () => confirmOnBridge(context, to, target.peer))
        : onMirror.confirm(sender, () => to.confirmed(connection));
    const other = connection === target ? to.node.connection(target.peer) : connection;
    if (answer !== undefined) asked = [...(asked ?? []), { answer, other }];
  }
  if (asked === undefined) return undefined;

  let isConfirmed = false;
  const answers = Promise.all(asked.map(({ answer }) => answer)).then(() => {
    isConfirmed = true;
  });

  return () => {
    if (isConfirmed) return undefined;

    const progress = asked.map(({ other }) => other && stateOf(other).flowControl.measureProgress());
    return waitForAnswer(context, answers, progress.includes(true));
  };
}

/**
 * Waits until a node has read what the bridge's own node has sent to it. If that connection has closed, a
 * DOWN on it may have been lost. The node fires the monitor itself when it notices the closure, and a new
 * handshake makes it notice. So this also waits a little for one attempt to connect, unless the node is not
 * one that the bridge dials.
 */
async function confirmOnBridge({ clock }: RouterContext, cluster: BridgedCluster, peer: Atom): Promise<void> {
  const { node } = cluster;
  const own = node.connection(peer);
  if (own !== undefined) await cluster.confirmed(own);
  if (node.connection(peer) === undefined && cluster.dials(peer.text))
    await atMost(clock, SETTLE_MS, new Promise((resolve) => node.whenConnected(peer, resolve)));
}

/**
 * Waits for a node's answer. The question may be stuck behind a backlog. As long as the node is reading that
 * backlog, we pause the senders instead of dropping signals. That must be checked again and again, because
 * the answer may have to come over a connection that is paused for the same reason.
 */
export function waitForAnswer({ clock }: RouterContext, answer: Promise<unknown>, isReading: boolean): Wait {
  return isReading
    ? { reason: "backlog", until: atMost(clock, CHECK_MS, answer) }
    : { reason: "node", until: answer };
}

/** Records that the signal has been written. */
export function markWritten(hop: Hop): void {
  const { sender, target } = hop;
  for (const mirror of mirrorsOf(hop)) {
    const connection = mirror.connection(target.peer);
    if (connection !== undefined)
      stateOf(connection).unconfirmed[connection === target ? "onMirror" : "onBridge"].add(sender);
  }
}

/**
 * Keeps the signals of every mirror from overtaking what was just written to a node. After the DOWN for an
 * exported name, the caller's next answer may come from any node.
 */
export function markForAllMirrors(cluster: BridgedCluster, written: Connection): void {
  if (cluster.isMirror(written)) return;
  for (const mirror of cluster.mirrors.values()) {
    const connection = mirror.connection(written.peer);
    if (connection !== undefined) stateOf(connection).unconfirmed.onBridge.add(undefined);
  }
}

/**
 * Returns the mirrors through which this sender's signals may have been forwarded. If the sender is an
 * unknown process at another site, that can be any mirror of the site's nodes.
 */
function mirrorsOf({ direction, source, sender }: Hop): Iterable<HiddenNode> {
  if (direction.from.isRemote && !(sender instanceof Pid)) return direction.to.mirrors.values();
  const egress = egressOf(direction, source, sender);
  return egress === direction.to.node ? [] : [egress];
}
