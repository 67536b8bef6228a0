import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { atom, type Pid, Reference } from "@isthmus/etf";
import { OPERATION } from "../../policy/operation.ts";
import type { Direction } from "../cluster.ts";
import { type ConnectionState, linkKey } from "../connection-state.ts";
import { checkRelationLimit, countRelation, type RouterContext } from "../context.ts";
import type { Delivery } from "../delivery.ts";
import type { Hop } from "../flow/egress.ts";
import { endAll, notify } from "../flow/notices.ts";
import { NOCONNECTION, type Reason } from "../reasons.ts";
import { forwardReason, SMALL_REASON_BYTES } from "./exit-reason.ts";
import type { ClusterMonitors } from "./monitors.ts";
import type { ClusterLink, LinkEnd } from "./records.ts";

/**
 * The third word in the reference of a monitor that implements a one-way link. No other reference of our node uses this
 * value.
 */
const LINK_WORD = 0x6c696e6b;
const WORD_0 = 2 ** 18;

/**
 * Links between clusters. By default a link is one-way, and the bridge implements it as a monitor. The linking process
 * gets the remote process's exit signal, but cannot kill the remote process by exiting. The link is mutual when both
 * processes have linked, when a rule allows `exit`, or after `spawn_link`.
 */
export class ClusterLinks {
  readonly #context: RouterContext;
  readonly #monitors: ClusterMonitors;

  constructor(context: RouterContext, monitors: ClusterMonitors) {
    this.#context = context;
    this.#monitors = monitors;
  }

  /** Handles a link signal. */
  link(delivery: Delivery, target: Connection): void {
    const { source, signal, direction, to, receiverNode } = delivery;
    const here = this.#context.states.get(source);
    const own = signal.from as Pid;
    const other = signal.to as Pid;
    const key = linkKey(own, other);
    // Ignore a link that the node sent before it received our unlink. The node removes its side of the link when the
    // unlink arrives.
    if (here?.unlinking.has(key) === true) return;
    const ownThere = direction.translator.pid(own);
    // If the sender's node has disconnected, the link is recorded only on the receiver's connection.
    const known =
      here?.links.get(key) ?? this.#context.states.get(target)?.links.get(linkKey(to as Pid, ownThere));
    if (known !== undefined) {
      if (known.first.cluster !== direction.from) {
        // The node dropped its side of this request when it disconnected, so the request must not change a link that
        // the other process has made over the node's new connection.
        if (here === undefined && known.second.connection !== source) return;
        known.isMutual = true;
        this.#unwatch(known);
      }
      delivery.onLinked?.(known);
      return;
    }
    checkRelationLimit(this.#context, direction.from, source);
    const { policy } = direction;
    const isMutual = policy.trusted || policy.pid(source.peer, receiverNode)[OPERATION.EXIT]!.allows;
    const first = { cluster: direction.from, connection: source, own, other };
    const second = { cluster: direction.to, connection: target, own: to as Pid, other: ownThere };
    const link = this.add(first, second, isMutual);
    if (isMutual) target.signals.link(ownThere, second.own);
    else this.#watch(link);
    delivery.onLinked?.(link);
  }

  /** Records a link, replacing any earlier link between the same processes. */
  add(first: LinkEnd, second: LinkEnd, isMutual: boolean): ClusterLink {
    const link: ClusterLink = { first, second, isMutual, monitor: undefined, hasEnded: false };
    const before = this.#context.states.get(first.connection)?.links.get(linkKey(first.own, first.other));
    if (before !== undefined) this.#forget(before);
    countRelation(this.#context, first.cluster, first.connection, 1);
    for (const { connection, own, other } of [first, second])
      this.#context.states.get(connection)?.links.set(linkKey(own, other), link);
    return link;
  }

  /** Handles an unlink signal, which removes the link in both directions. */
  unlink(source: Connection, signal: Signal): void {
    const [from, to] = [signal.from as Pid, signal.to as Pid];
    // A BEAM closes the connection if it gets an acknowledgement for a pid from before its last restart.
    if (signal.unlinkId !== undefined && source.hasCreation(from.creation))
      source.signals.unlinkAck(signal.unlinkId, to, from);
    const state = this.#context.states.get(source);
    const key = linkKey(from, to);
    const link = state?.links.get(key);
    state?.waiting.delete(key);
    const remaining = link && this.#end(link, source);
    if (link === undefined || remaining === undefined) return;
    const { connection, own, other } = remaining;
    const id = ++lastNumber;
    notify(this.#context, hopTo(link, remaining), () => connection.signals.unlink(id, other, own));
    if (connection.signals.acknowledgesUnlink)
      this.#context.states.get(connection)?.unlinking.set(linkKey(own, other), id);
  }

  /** Handles the acknowledgement of our unlink. */
  unlinked(source: Connection, { from, to, unlinkId }: Signal): void {
    const unlinking = this.#context.states.get(source)?.unlinking;
    const key = linkKey(from as Pid, to as Pid);
    if (unlinking?.get(key) === unlinkId) unlinking?.delete(key);
  }

  /** Handles an exit signal. @returns whether it belongs to a link between clusters */
  exit(source: Connection, signal: Signal): boolean {
    const state = this.#context.states.get(source);
    const key = linkKey(signal.from as Pid, signal.to as Pid);
    const link = state?.links.get(key);
    if (link !== undefined) this.#exit(link, source, signal);
    const waiting = state?.waiting.get(key);
    if (waiting !== undefined && waiting.onLinked === undefined) this.#exitAfter(waiting, signal);
    return link !== undefined || waiting !== undefined;
  }

  /** Handles the exit of a process whose link request is still queued. The exit is delivered after the link. */
  #exitAfter(waiting: Delivery, signal: Signal): void {
    const { source, direction, receiverNode } = waiting;
    // If the queue is full, truncate the reason to save memory. A truncated reason cannot be decoded, so the receiver
    // gets `refused` instead.
    if (direction.queues.isFull(source, receiverNode, signal.size))
      signal.bodyEnd = Math.min(signal.bodyEnd, signal.bodyStart + SMALL_REASON_BYTES);
    const exit = signal.detach();
    this.#endAfter(waiting, exit.size, (link) => this.#exit(link, source, exit));
  }

  /**
   * Ends a link whose request is still queued. `end` is called after the request has been forwarded, and is not called
   * if the request was denied or cancelled.
   */
  #endAfter(waiting: Delivery, bytes: number, end: (link: ClusterLink) => void): void {
    const { source, signal, direction, receiverNode } = waiting;
    let made: ClusterLink | undefined;
    waiting.onLinked = (link) => {
      made = link;
    };
    const step = (): boolean => {
      if (made?.hasEnded === false) end(made);
      return true;
    };
    direction.queues.append(receiverNode, { source, sender: signal.from, bytes, step });
  }

  /** Handles the DOWN of the monitor that implements a one-way link. */
  down(link: ClusterLink, signal: Signal): void {
    link.monitor = undefined;
    this.#exit(link, link.second.connection, signal);
  }

  /** Ends all links of a closed connection with `noconnection`. */
  lost(connection: Connection, { links, waiting }: ConnectionState): void {
    const remaining = (link: ClusterLink): [Direction, Connection] => {
      const { direction, target } = hopTo(link, otherEnd(link, connection));
      return [direction, target];
    };
    endAll(this.#context, connection, links.values(), remaining, (link) => this.#lose(link));
    // Links that are still queued must end too. Queue that now, so that it happens before the node can reconnect and make
    // the same link again.
    for (const request of waiting.values())
      if (request.signal.kind === SIGNAL.LINK && request.onLinked === undefined)
        this.#endAfter(request, 0, (link) => this.#lose(link));
  }

  /** Ends a link even though both processes may be alive, and sends an exit signal to each linked process. */
  break(link: ClusterLink, reason: Reason): void {
    if (link.hasEnded) return;
    this.#forget(link);
    for (const end of link.isMutual ? [link.first, link.second] : [link.first])
      this.#notify(link, end, reason);
  }

  /** Ends a link if one of its connections has closed. */
  #lose(link: ClusterLink): void {
    const isLost = [link.first, link.second].some(({ connection }) => connection.closeReason !== undefined);
    if (isLost) this.break(link, NOCONNECTION);
  }

  #notify(link: ClusterLink, end: LinkEnd, reason: Reason): void {
    const { connection, own, other } = end;
    if (connection.closeReason === undefined)
      notify(this.#context, hopTo(link, end), () => connection.signals.exit(other, own, reason));
  }

  /** Forwards the exit signal of the process at `source` to the other end of the link. */
  #exit(link: ClusterLink, source: Connection, signal: Signal): void {
    const remaining = this.#end(link, source);
    if (remaining === undefined) return;
    const { connection, own, other } = remaining;
    forwardReason(this.#context, hopTo(link, remaining), signal, (reason, token) =>
      connection.signals.exit(other, own, reason, token),
    );
  }

  /**
   * Removes a link after the process at `source` has exited or disconnected.
   * @returns the other end of the link, if that process must be notified
   */
  #end(link: ClusterLink, source: Connection): LinkEnd | undefined {
    this.#forget(link);
    const remaining = otherEnd(link, source);
    const isLinked = remaining === link.first || link.isMutual;
    return isLinked && remaining.connection.closeReason === undefined ? remaining : undefined;
  }

  /**
   * Monitors the target of a one-way link. If the target's node does not support monitors, we notice only when that
   * node disconnects.
   */
  #watch(link: ClusterLink): void {
    const { connection: source, own: watcher, other: address } = link.first;
    const { connection: target, own: to, other: watcherThere } = link.second;
    const direction = link.first.cluster.direction(link.second.cluster);
    const words = [++lastNumber % WORD_0, Math.floor(lastNumber / WORD_0), LINK_WORD];
    const ref = new Reference(atom(target.localName), target.localCreation, words);
    const there = { target, watcherThere, refThere: ref, to };
    link.monitor = { direction, source, watcher, ref, address, ...there, link };
    this.#monitors.add(link.monitor);
    target.signals.monitor(watcherThere, to, ref);
  }

  #unwatch(link: ClusterLink): void {
    if (link.monitor !== undefined) this.#monitors.remove(link.monitor);
    link.monitor = undefined;
  }

  #forget(link: ClusterLink): void {
    this.#unwatch(link);
    link.hasEnded = true;
    const { first, second } = link;
    countRelation(this.#context, first.cluster, first.connection, -1);
    for (const { connection, own, other } of [first, second])
      this.#context.states.get(connection)?.links.delete(linkKey(own, other));
  }
}

function otherEnd({ first, second }: ClusterLink, than: Connection): LinkEnd {
  return first.connection === than ? second : first;
}

/** Describes the path of a signal to `end` from the other end of the link. */
function hopTo(link: ClusterLink, end: LinkEnd): Hop {
  const { cluster, connection, own } = end === link.first ? link.second : link.first;
  return {
    direction: cluster.direction(end.cluster),
    source: connection,
    sender: own,
    target: end.connection,
  };
}

/**
 * Generates unlink ids, and the references of the monitors that implement one-way links. All clusters share this
 * counter, because several clusters may monitor processes on the same node. It stays below `2 ** 50`, so it fits into
 * the first two words of a reference.
 */
let lastNumber = 0;
