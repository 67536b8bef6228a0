import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import { type Atom, Pid, type Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import type { Direction } from "../cluster.ts";
import { type ClusterMonitor, type ConnectionState, endAll } from "../connection-state.ts";
import { checkRoom, countRelation, type RouterContext } from "../context.ts";
import { belongsTo, type Delivery, egressOf } from "../delivery.ts";
import { NOCONNECTION, type Reason } from "../reasons.ts";
import { referenceIn } from "../required.ts";
import { sendReason } from "./send-reason.ts";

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
    this.end(monitor);
    return true;
  }

  /** Removes a monitor, also on the target's node. */
  end(monitor: ClusterMonitor): void {
    this.#forget(monitor);
    const { target, watcherThere, to, refThere } = monitor;
    if (target.closeReason === undefined) target.signals.demonitor(watcherThere, to, refThere);
  }

  /** Sends DOWN to a caller on the node of `source` whose request was not delivered. `ref` is its monitor. */
  fail(source: Connection, request: Signal, ref: Reference, reason: Reason): void {
    const state = this.#context.states.get(source);
    const key = referenceNumbers(ref);
    const monitor = state?.watching.get(key);
    // one of a process of our own node is not recorded here
    const { to, from } = state?.waiting.get(key)?.signal ?? request;
    state?.waiting.delete(key);
    if (monitor !== undefined) this.#fail(monitor, reason);
    else if (belongsTo<Pid>(source, from) && belongsTo(source, ref) && source.closeReason === undefined)
      source.signals.down(to as Pid | Atom, from, ref, reason, 0);
  }

  /** Sends DOWN to a caller whose reply, from the node of `target`, was not delivered. */
  failAnswered(target: Connection, refThere: Reference, reason: Reason): void {
    const monitor = this.#context.states.get(target)?.watched.get(referenceNumbers(refThere));
    if (monitor !== undefined) this.#fail(monitor, reason);
  }

  /** Removes and returns the monitor for which the node of `target` has sent DOWN. */
  take(target: Connection, signal: Signal): ClusterMonitor | undefined {
    const monitor = this.#context.states.get(target)?.watched.get(referenceNumbers(referenceIn(signal)));
    if (monitor === undefined) return undefined;
    const isMissing = this.#context.traffic.down(monitor, signal);
    this.#context.calls.down(monitor, signal, isMissing);
    if (isMissing) {
      monitor.direction.from.counters.undeliverable++;
      monitor.route?.missing(target, monitor.watcher, monitor.ref);
    }
    this.#forget(monitor);
    return monitor;
  }

  /**
   * Forwards DOWN to the watcher. Messages of the target leave from the egress node, so DOWN must take the same connection and
   * not overtake them.
   */
  down(monitor: ClusterMonitor, signal: Signal): void {
    const { direction, source, target } = monitor;
    const back = direction.to.direction(direction.from);
    const egress = egressOf(back, target, signal.from);
    const own = egress === back.to.node || egress.name === source.localName;
    const via = own ? source : egress.connection(source.peer);
    if (via !== undefined || !egress.isConnecting(source.peer)) {
      this.#down(monitor, back, signal, via ?? source);
      return;
    }
    const kept = signal.detach();
    egress.whenConnected(source.peer, (connection) => this.#down(monitor, back, kept, connection ?? source));
  }

  /** Ends all monitors of a lost connection: those of its processes with `noconnection`. */
  lost(connection: Connection, { watched, watching }: ConnectionState): void {
    const nodeOf = ({ source, target }: ClusterMonitor) => (source === connection ? target : source);
    for (const monitors of [watched, watching])
      endAll(monitors.values(), nodeOf, (monitor) => this.#fail(monitor, NOCONNECTION));
  }

  #down(monitor: ClusterMonitor, back: Direction, signal: Signal, via: Connection): void {
    if (monitor.source.closeReason !== undefined || via.closeReason !== undefined) return;
    const { address, watcher, ref, target: source } = monitor;
    sendReason(this.#context, { direction: back, source, signal, target: via }, (reason) =>
      via.signals.down(address, watcher, ref, reason, senderOf(monitor)),
    );
  }

  #fail(monitor: ClusterMonitor, reason: Reason): void {
    if (monitor.key === undefined || monitor.link !== undefined) return;
    this.#context.calls.ended(monitor, reason.outcome);
    this.end(monitor);
    const { source, address, watcher, ref } = monitor;
    if (source.closeReason === undefined)
      source.signals.down(address, watcher, ref, reason, senderOf(monitor));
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

/** DOWN must not overtake messages of this sender: the target, or for a name the whole node. */
function senderOf({ direction: { from, to }, address, target }: ClusterMonitor): Pid | number | undefined {
  return address instanceof Pid ? address : to.direction(from).translator.unknownSender(target);
}
