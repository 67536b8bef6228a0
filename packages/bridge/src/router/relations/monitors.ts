import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import { type Atom, Pid, type Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import type { Direction } from "../cluster.ts";
import type { ConnectionState } from "../connection-state.ts";
import { checkRoom, countRelation, type RouterContext } from "../context.ts";
import { belongsTo, type Delivery } from "../delivery.ts";
import type { Hop } from "../flow/egress.ts";
import { endAll, isClear, notify } from "../flow/notices.ts";
import type { Sender } from "../flow/signal-queue.ts";
import { NOCONNECTION, type Reason } from "../reasons.ts";
import { referenceIn } from "../required.ts";
import { forwardReason } from "./exit-reason.ts";
import type { ClusterMonitor } from "./records.ts";

/** Monitors between clusters. */
export class ClusterMonitors {
  readonly #context: RouterContext;

  constructor(context: RouterContext) {
    this.#context = context;
  }

  /**
   * Handles a monitor signal, or a call with the monitor `ref`; without one there is nothing to do.
   * @param target the connection with the node of the monitored process
   */
  monitor(delivery: Delivery, target: Connection, ref: Reference | undefined): void {
    const { source, signal, direction, route } = delivery;
    const here = this.#context.states.get(source);
    // a reference of another node, or one in use, would replace another monitor
    if (here === undefined || !belongsTo(source, ref)) return;
    if (here.watching.has(referenceNumbers(ref))) return;
    checkRoom(this.#context, direction.from, source);
    const watcher = signal.from as Pid;
    const { translator } = direction;
    const [watcherThere, refThere] = [translator.pid(watcher), translator.reference(ref)];
    const key = referenceNumbers(refThere);
    const [address, to] = [signal.to, delivery.to] as [Pid | Atom, Pid | Atom];
    this.add({ direction, source, watcher, ref, address, target, watcherThere, refThere, to, route, key });
    this.#context.traffic.monitored(delivery, ref);
    target.signals.monitor(watcherThere, to, refThere);
  }

  /** Records a monitor. */
  add(monitor: ClusterMonitor): void {
    const { states } = this.#context;
    monitor.key ??= referenceNumbers(monitor.refThere);
    if (monitor.link === undefined) {
      const watching = states.get(monitor.source)?.watching;
      // a spawn reply may have the reference of another monitor
      const own = referenceNumbers(monitor.ref);
      const before = watching?.get(own);
      if (before !== undefined) this.#forget(before);
      watching?.set(own, monitor);
      countRelation(this.#context, monitor.direction.from, monitor.source, 1);
    }
    states.get(monitor.target)?.watched.set(monitor.key, monitor);
    monitor.route?.hold(monitor.watcher, monitor.ref);
  }

  /** Handles a demonitor signal. @returns whether the monitor was one between clusters */
  demonitor(source: Connection, ref: Reference): boolean {
    const state = this.#context.states.get(source);
    const key = referenceNumbers(ref);
    const monitor = state?.watching.get(key);
    if (monitor === undefined) return state?.waiting.delete(key) === true;
    this.#context.calls.ended(monitor, "timeout");
    this.remove(monitor);
    return true;
  }

  /** Removes a monitor, also on the target's node. */
  remove(monitor: ClusterMonitor): void {
    this.#forget(monitor);
    const { direction, source, watcher, target, watcherThere, to, refThere } = monitor;
    if (target.closeReason !== undefined) return;
    if (isClear(direction)) target.signals.demonitor(watcherThere, to, refThere);
    else {
      const hop = { direction, source, sender: watcher, target };
      notify(this.#context, hop, () => target.signals.demonitor(watcherThere, to, refThere));
    }
  }

  /** Ends a monitor with a reason of the bridge's own, although its process may be alive. */
  end(monitor: ClusterMonitor, reason: Reason): void {
    if (monitor.key === undefined || monitor.link !== undefined) return;
    this.#context.calls.ended(monitor, reason.outcome);
    this.remove(monitor);
    const { source, address, watcher, ref, to } = monitor;
    // The process behind a name may send more, and that must not overtake the DOWN.
    notify(this.#context, backTo(monitor, to instanceof Pid ? to : undefined), () =>
      source.signals.down(address, watcher, ref, reason, senderOf(monitor), false),
    );
  }

  /**
   * Sends DOWN to a caller on the node of `source` whose request was not delivered.
   * @param ref the caller's monitor
   * @param inOrder delays the DOWN of a monitor that is not recorded, until earlier signals have been sent
   */
  fail(
    source: Connection,
    request: Signal,
    ref: Reference,
    reason: Reason,
    inOrder = (write: () => void): void => write(),
  ): void {
    const state = this.#context.states.get(source);
    const key = referenceNumbers(ref);
    const monitor = state?.watching.get(key);
    // one of a process of our own node is not recorded here
    const { to, from } = state?.waiting.get(key)?.signal ?? request;
    state?.waiting.delete(key);
    if (monitor !== undefined) this.end(monitor, reason);
    else if (belongsTo<Pid>(source, from) && belongsTo(source, ref) && source.closeReason === undefined)
      inOrder(() => source.signals.down(to as Pid | Atom, from, ref, reason, to instanceof Pid ? to : 0));
  }

  /** Sends DOWN to a caller whose reply, from the node of `target`, was not delivered. */
  failAnswered(target: Connection, refThere: Reference, reason: Reason): void {
    const monitor = this.#context.states.get(target)?.watched.get(referenceNumbers(refThere));
    if (monitor !== undefined) this.end(monitor, reason);
  }

  /** Removes and returns the monitor for which the node of `target` has sent DOWN. */
  take(target: Connection, signal: Signal): ClusterMonitor | undefined {
    const monitor = this.#context.states.get(target)?.watched.get(referenceNumbers(referenceIn(signal)));
    if (monitor === undefined) return undefined;
    const isMissing = this.#context.traffic.down(monitor, signal);
    this.#context.calls.down(monitor, signal, isMissing);
    if (isMissing) {
      monitor.direction.from.counters.undeliverable++;
      monitor.route?.missing(target);
      if (!(monitor.address instanceof Pid))
        this.#context.states.get(monitor.source)?.missing.add(monitor.ref);
    }
    this.#forget(monitor);
    return monitor;
  }

  /** Forwards a DOWN to the watcher. */
  down(monitor: ClusterMonitor, signal: Signal): void {
    const { source, address, watcher, ref, to } = monitor;
    forwardReason(this.#context, backTo(monitor, to), signal, (reason) =>
      source.signals.down(address, watcher, ref, reason, senderOf(monitor)),
    );
  }

  /** Ends all monitors of a lost connection. The watchers of its processes get `noconnection`. */
  lost(connection: Connection, { watched, watching }: ConnectionState): void {
    const otherEnd = ({ direction, source, target }: ClusterMonitor): [Direction, Connection] =>
      source === connection ? [direction, target] : [direction.to.direction(direction.from), source];
    const all = [...watched.values(), ...watching.values()];
    endAll(this.#context, connection, all, otherEnd, (monitor) => this.end(monitor, NOCONNECTION));
  }

  #forget(monitor: ClusterMonitor): void {
    const { states, traffic } = this.#context;
    traffic.ended(monitor.ref);
    if (monitor.link === undefined) {
      states.get(monitor.source)?.watching.delete(referenceNumbers(monitor.ref));
      countRelation(this.#context, monitor.direction.from, monitor.source, -1);
    }
    states.get(monitor.target)?.watched.delete(monitor.key!);
    monitor.key = undefined;
    monitor.route?.release(monitor.watcher, monitor.ref);
  }
}

/** The way of a DOWN, from the monitored process to its watcher. */
function backTo({ direction: { from, to }, source, target }: ClusterMonitor, sender: Sender): Hop {
  return { direction: to.direction(from), source: target, sender, target: source };
}

/** DOWN must not overtake messages of this sender: the target, or for a name the whole node. */
function senderOf({ direction, target, to }: ClusterMonitor): Pid | number | undefined {
  const { translator } = direction.to.direction(direction.from);
  return to instanceof Pid ? translator.pid(to) : translator.unknownSender(target);
}
