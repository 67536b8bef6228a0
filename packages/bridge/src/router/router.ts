// How a signal crosses from one cluster to another
//
// The bridge has a hidden node in each cluster, and each of these nodes has a router. This page follows a signal from the cluster
// "shop" to "billing". Our node in the shop gives each signal that it receives to `route`. If that returns false, the node handles the
// signal itself, as a BEAM does (`onSignal` in `node.ts` of core). One reused `Delivery` collects the results of the steps:
//
//   shop1 -> Connection -> route -> 1 resolve -> 2 copy -> 3 authorize -> 4 forward -> Connection -> billing1
//
// 1. Resolve: who is the receiver? (`resolver.ts`)
//      a name         exported by a route (`targets/routes.ts`): `orders` of billing, on one of its nodes
//      a proxy pid    `<bridge, sealed id, sealed serial, index>`: the index identifies the node incarnation, and the seal proves
//                     that the shop has received this pid (`../identity`)
//      anything else  a process of our own node
// 2. Copy the body for billing1, which must be connected: until then the signal waits (`pending.ts`). Identifiers are translated, and
//    every term gets its canonical encoding, which the receiver can decode. Atoms keep their numbers (`atom-references.ts` of etf).
// 3. Authorize: does the policy allow the copy? The copy is what is sent, so no encoding can hide a request. `AuditLog.apply` has the
//    last word: it applies `rate` and `policy_mode: log`, and logs. Denied signals are answered (`failed-signals.ts`).
// 4. Forward: write the control message and the copy to the connection with billing1. Its header gives each atom a place in the
//    atom cache of billing1 (`dist-header-writer.ts` of core). The answer takes the same steps through the router of billing.
//
// Signals stay in order, also those that have to wait:
//      for billing1, until it is connected
//      behind a long message of the same sender, which is copied in several turns of the event loop (`long-copies.ts`)
//      in the shop, when billing1 reads slowly: the bridge reads less from those who send most (`flow-control.ts`)
//
// A denied signal looks as if its receiver did not exist: monitors, links and calls end with `noproc`, a function is `undef`, and
// messages are dropped. Over a limit the reason is `system_limit`, and for a denied reply `refused`. If billing1 cannot be connected,
// it is `noconnection`, also for signals that would be denied.
//
// Links and monitors are recorded at both connections, spawn requests at the node that runs them (`connection-state.ts`), because
// neither node notices when the other is lost. Signals that belong to a record (DOWN, EXIT, UNLINK ...) find it by their reference
// or pids, and skip the steps.
//
// Mirrors (`../mirror`) are further nodes of the bridge: a signal to a mirror goes to the mirrored node. Groups (`../groups`)
// intercept messages to some of our own processes, and forward them to many. A cluster of another site is a cluster like any other.
// Tracing (`../tracing`) chooses the `seq_trace` token of what is forwarded, and learns how calls end.

import type { Connection, SignalRouter } from "@isthmus/core";
import { SIGNAL, type Signal, type SignalKind } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { Atom, Pid, Reference } from "@isthmus/etf";
import { FOUND, internWeakly } from "@isthmus/etf/raw";
import type { CreationMap } from "../identity/creation-map.ts";
import type { ClusterNames } from "../identity/translator.ts";
import { classify } from "../policy/classify.ts";
import { type Decision, isOverLimit, VERDICT } from "../policy/decision.ts";
import { OPERATION } from "../policy/operation.ts";
import { AnnouncedNodes } from "../sites/node-names.ts";
import { Cluster, type MirroredNode } from "./cluster.ts";
import { ConnectionState, relationKey } from "./connection-state.ts";
import { chargeNames, type RouterContext } from "./context.ts";
import { belongsTo, Delivery, isLate } from "./delivery.ts";
import { FailedSignals } from "./failed-signals.ts";
import { BARRIER } from "./flow/barriers.ts";
import { LongCopies } from "./flow/long-copies.ts";
import { Pending } from "./flow/pending.ts";
import { NameBudget } from "./name-budget.ts";
import { NOCONNECTION, NOPROC, SYSTEM_LIMIT } from "./reasons.ts";
import { ClusterLinks } from "./relations/links.ts";
import { ClusterMonitors } from "./relations/monitors.ts";
import { referenceIn, required } from "./required.ts";
import { Resolver } from "./resolver.ts";
import { ForwardedRpc } from "./targets/forwarded-rpc.ts";
import type { RouteNameStatus } from "./targets/route-status.ts";
import { Routes } from "./targets/routes.ts";

/** Forwards signals of one cluster to others. The top of this file explains how. */
export class Router extends Cluster implements SignalRouter {
  /** Whether nodes may connect: not before every cluster has its node, because their first signal may be for any. */
  isOpen = false;
  /** Atoms that names of groups and mirrors of other clusters have brought to the nodes of this one. */
  readonly foreignNames = new NameBudget();
  /** For a cluster of another site: the nodes of ours that it knows by name. */
  readonly announced = new AnnouncedNodes();
  readonly routes: Routes;
  readonly #context: RouterContext;
  readonly #monitors: ClusterMonitors;
  readonly #links: ClusterLinks;
  readonly #pending: Pending;
  readonly #rpc: ForwardedRpc;
  readonly #longCopies: LongCopies;
  readonly #resolver: Resolver;
  readonly #failed: FailedSignals;
  readonly #delivery = new Delivery(this);

  constructor(id: string, self: Atom, map: CreationMap<ClusterNames>, context: RouterContext) {
    super(id, self, map, context);
    this.#context = context;
    this.#monitors = new ClusterMonitors(context);
    this.#links = new ClusterLinks(context, this.#monitors);
    this.#pending = new Pending(context);
    const failed = new FailedSignals(this, context, this.#monitors);
    this.#failed = failed;
    this.routes = new Routes(this, context, this.#monitors);
    this.#rpc = new ForwardedRpc({
      routes: this.routes,
      ...{ cluster: this, context, monitors: this.#monitors, links: this.#links, failed },
      answer: (delivery) => this.#handleAtOwnNode(delivery),
    });
    this.#resolver = new Resolver(this, this.routes, this.#rpc, failed);
    this.#longCopies = new LongCopies({
      ...{ context, failed },
      forward: (delivery) => this.#forwardCopied(delivery),
      route: (...delayed) => this.#routeDelayed(...delayed),
    });
  }

  /** Bytes of signals whose receiver's node is being connected. */
  get pendingBytes(): number {
    return this.#pending.bytes;
  }

  /** Replaces the routes, and applies the present policy and limits. Links, monitors and connections stay. */
  configure(): void {
    this.reconfigure();
    this.routes.configure();
  }

  /** Where the names of the routes from this cluster are registered; those with a pattern are left out. */
  routeNames(): RouteNameStatus[] {
    return this.routes.names();
  }

  /** Resolves when every connected node has processed all signals that were sent to it, or is lost. */
  async settled(): Promise<void> {
    const { states } = this.#context;
    const all = this.node.nodes().map(({ node }) => {
      const connection = this.node.connection(internWeakly(node));
      return connection && states.get(connection)?.barriers.reached(connection);
    });
    await Promise.all(all);
  }

  // ---- signals

  /** @param mirrored set for a signal that came to a mirror */
  route(source: Connection, signal: Signal, mirrored?: MirroredNode): boolean {
    if (this.#longCopies.delay(source, signal, mirrored)) return true;
    return this.#route(this.#delivery.start(source, signal, mirrored));
  }

  #route(delivery: Delivery): boolean {
    const { source, signal } = delivery;
    try {
      if (OPERATIONS_OF[signal.kind] === undefined) return this.#routeRecorded(source, signal);
      if (this.isRemote) this.announced.resolve(delivery);
      const resolved = this.#resolver.resolve(delivery);
      if (resolved === "ours") return this.#routeToOwnNode(delivery);
      if (resolved === "found" && this.#copy(delivery) && this.#authorize(delivery)) this.#forward(delivery);
    } catch (error) {
      this.#failed.denyAfter(error, delivery);
    }
    return true;
  }

  /**
   * For our own node: no other node ends a process of the bridge. It handles the signal here, because an error then denies the signal
   * and does not close the connection.
   * @returns false for a mirror that is still starting: it must handle the signal itself
   */
  #routeToOwnNode(delivery: Delivery): boolean {
    const { signal, mirrored } = delivery;
    if (signal.kind === SIGNAL.EXIT2) this.#failed.log(delivery, "a process of the bridge");
    else if (mirrored && !this.mirrors.has(mirrored.name) && signal.missingBytes === 0) return false;
    else this.#handleAtOwnNode(delivery);
    return true;
  }

  /**
   * Copies the body of a signal for its receiver, whose node must be connected: what is judged is what is sent. Until that node
   * is connected, the signal waits. A long copy takes several turns, and is then forwarded by its job.
   * @param target the connection to send it on; by default that of the receiver's node
   * @returns whether the copy is complete
   */
  #copy(delivery: Delivery, target?: Connection): boolean {
    const { source, signal, direction, node } = delivery;
    const size = signal.bodyEnd - signal.bodyStart;
    delivery.target = target ?? (node && delivery.egress.connection(node));
    if (delivery.target === undefined && node !== undefined) {
      this.#wait(delivery);
      return false;
    }
    delivery.body = direction.body;
    // also sets who is charged for a group leader
    const decodes = chargeNames(this.#context, direction, source, delivery.target);
    if (size <= 0) return true;
    if (signal.missingBytes > 0) {
      this.#failed.denyTooLong(delivery);
      return false;
    }
    if (size > SIZES.largeTermBytes) return this.#longCopies.start(delivery, decodes);
    direction.body.copy(signal, signal.bodyStart, signal.bodyEnd, decodes);
    return true;
  }

  #forwardCopied(delivery: Delivery): void {
    if (delivery.target?.closeReason !== undefined) this.#failed.answer(delivery, NOCONNECTION);
    else if (this.#authorize(delivery)) this.#forward(delivery);
  }

  /** Routes a signal that has waited behind a long one. */
  #routeDelayed(source: Connection, signal: Signal, mirrored: MirroredNode | undefined): void {
    if (isLate(source, signal)) return;
    try {
      const delivery = this.#delivery.start(source, signal, mirrored);
      if (!this.#route(delivery)) this.#handleAtOwnNode(delivery);
    } catch (error) {
      source.fail(error);
    }
  }

  /** Lets the processes of our own node handle a signal at once. */
  #handleAtOwnNode(delivery: Delivery): void {
    const { source, signal, mirrored } = delivery;
    const node = (mirrored && this.mirrors.get(mirrored.name)) ?? this.node;
    if (signal.missingBytes > 0) this.#failed.denyTooLong(delivery);
    else node.processes.signal(source, signal);
  }

  /**
   * Whether the policy allows a signal, by the copy of its body.
   * @param decided earlier decisions about the same message for other receivers
   */
  #authorize(delivery: Delivery, decided?: Map<Decision, boolean>): boolean {
    const { source, signal, direction, to, node, body } = delivery;
    const { policy } = direction;
    // the function decides which node runs it, and the body is copied again for that node
    if (node === undefined)
      return this.#rpc.choose(delivery) && this.#copy(delivery) && this.#authorize(delivery);
    if (delivery.isRpc) return this.#rpc.authorize(delivery);
    delivery.trace = policy.trusted;
    if (policy.trusted) return true;
    // a log event may go where its function may print
    const isLog = delivery.operation === OPERATION.IO;
    const operation = isLog
      ? OPERATION.IO
      : signal.kind === SIGNAL.SEND
        ? classify(body.out, to instanceof Reference)
        : required(OPERATIONS_OF[signal.kind], "the operation of a signal");
    const decisions =
      to instanceof Atom && !isLog ? policy.name(to, source.peer, node) : policy.pid(source.peer, node);
    const decision = required(decisions[operation], "the decision about an operation");
    delivery.operation = operation;
    delivery.trace = decision.trace;
    const size = signal.bodyEnd > signal.bodyStart ? body.out.length : 0;
    const found = size > 0 ? body.found : 0;
    // for some members a record becomes a tuple, and not for others
    const before = (found & FOUND.RECORD) === 0 ? decided?.get(decision) : undefined;
    if (before !== undefined) return before;
    const verdict = this.#context.audit.apply(decision, size, found, delivery);
    decided?.set(decision, verdict === VERDICT.ALLOWED);
    if (verdict === VERDICT.ALLOWED) return true;
    this.#failed.answer(delivery, isOverLimit(verdict) ? SYSTEM_LIMIT : NOPROC);
    return false;
  }

  /** Sends an allowed signal, and counts it with what its receiver gets: that can be much more than was received. */
  #forward(delivery: Delivery): void {
    const target = required(delivery.target, "the connection of a forwarded signal");
    const { frames } = target.signals;
    const before = frames.bytes;
    const state = this.#context.states.get(target);
    if (delivery.isRpc) this.#rpc.forward(delivery, target);
    else if (!this.#send(delivery, target, state)) return;
    this.counters.forwarded++;
    this.#context.traffic.forwarded(delivery);
    state?.flowControl.count(delivery, frames.bytes - before);
  }

  /** @returns false when the receiver cannot exist, or the sender is not of its node: then it is answered with `noproc` */
  #send(delivery: Delivery, target: Connection, state: ConnectionState | undefined): boolean {
    const { source, signal, direction, body, mirrored } = delivery;
    const { from, kind } = signal;
    if (mirrored?.names !== undefined && delivery.to instanceof Atom)
      delivery.to = mirrored.names.of(delivery.to);
    if (delivery.route !== undefined) delivery.to = delivery.route.use(source);
    const { to } = delivery;
    const { translator } = direction;
    const sender = belongsTo<Pid>(source, from) ? translator.pid(from) : undefined;
    // a BEAM closes the connection on a pid that it cannot have, and no node may send for another
    const canSend = sender
      ? kind === SIGNAL.SEND || sender.node.text === target.localName
      : from === undefined;
    if (!canSend || !(to instanceof Atom || target.hasCreation(to.creation))) {
      this.#failed.answer(delivery, NOPROC, "noproc");
      return false;
    }
    if (to instanceof Atom) state?.budget.charge(this, source.peer, to);
    const priority = signal.priority && to instanceof Reference && direction.policy.trusted;
    if (priority && target.signals.priorities)
      target.signals.sendPriority(sender!, to, body, kind === SIGNAL.EXIT2);
    else if (kind === SIGNAL.SEND) {
      const token = this.#context.calls.token(delivery, target);
      if (to instanceof Pid) target.signals.send(sender ?? translator.unknownSender(source), to, body, token);
      else if (to instanceof Atom) target.signals.sendName(sender!, to, body, token);
      else target.signals.sendAlias(sender!, to, body, token);
    } else if (kind === SIGNAL.MONITOR) this.#monitors.monitor(delivery, target, signal.ref);
    else if (!(to instanceof Pid)) {
      this.#failed.answer(delivery, NOPROC);
      return false;
    } else if (kind === SIGNAL.LINK) this.#links.link(delivery, target);
    else if (kind === SIGNAL.EXIT2) target.signals.exit2(sender!, to, body);
    else
      target.signals.groupLeader(
        translator.pid(required(signal.groupLeader, "the group leader")),
        to,
        translator.unknownSender(source),
      );
    // no one else uses the bytes of such a message
    if (signal.isGathered && !delivery.isOneOfMany) target.freeWhenSent(signal.bytes);
    return true;
  }

  /** Lets a signal wait for the receiver's node. */
  #wait(delivery: Delivery): void {
    this.#pending.check(delivery);
    const kept = delivery.keep();
    kept.since ??= this.#context.clock.now();
    const { source, signal, route } = kept;
    const waiting = this.#context.states.get(source)?.waiting;
    const key = relationKey(kept);
    if (key !== undefined) waiting?.set(key, kept);
    // later signals of the caller must go to the node of its monitor
    const bound = signal.kind === SIGNAL.MONITOR ? route : undefined;
    bound?.hold(signal.from as Pid, referenceIn(signal));
    this.#pending.wait(kept, (target) => {
      bound?.release(signal.from as Pid, referenceIn(signal));
      // removed by its sender, and possibly made again
      if (key !== undefined && !(waiting?.get(key) === kept && waiting.delete(key))) return;
      if (target !== undefined) {
        this.#resume(kept, target);
        return;
      }
      // it decides who waits for an answer
      this.#resolver.classify(kept);
      this.#failed.answer(kept, NOCONNECTION);
    });
  }

  /** Forwards a signal that has waited for its node, and the exit of its sender. */
  #resume(delivery: Delivery, target: Connection): void {
    const { source, signal, mirrored, isOneOfMany, exit } = delivery;
    // an earlier long message of the same sender may be copied at this moment
    if (!isOneOfMany && this.#longCopies.delay(source, signal, mirrored)) {
      if (exit !== undefined) this.#longCopies.delay(source, exit, mirrored);
      return;
    }
    try {
      if (this.#copy(delivery, target) && this.#authorize(delivery)) this.#forward(delivery);
      if (exit !== undefined) this.#links.exit(source, exit);
    } catch (error) {
      this.#failed.denyAfter(error, delivery);
    }
  }

  /**
   * Handles a signal that belongs to a recorded link, monitor or request.
   * @returns false when it belongs to a process of our own node
   */
  #routeRecorded(source: Connection, signal: Signal): boolean {
    const { from, to, kind } = signal;
    switch (kind) {
      case SIGNAL.DEMONITOR:
        return (
          this.#monitors.demonitor(source, referenceIn(signal)) || !(to instanceof Atom || this.#isOurs(to))
        );
      case SIGNAL.DOWN: {
        const monitor = this.#monitors.take(source, signal);
        if (monitor?.link !== undefined) this.#links.down(monitor.link, signal);
        else if (monitor !== undefined) this.#monitors.down(monitor, signal);
        else if (from === BARRIER) this.#context.states.get(source)?.barriers.down();
        else if (this.#context.states.get(source)?.nameEnded(source, referenceIn(signal)) !== true)
          return !this.#isOurs(to);
        return true;
      }
      case SIGNAL.SPAWN_REPLY:
        return this.#rpc.reply(source, signal) || !this.#isOurs(to);
      case SIGNAL.UNLINK:
        if (this.#isOurs(to)) return false;
        this.#links.unlink(source, signal);
        return true;
      case SIGNAL.UNLINK_ACK:
        this.#links.unlinked(source, signal);
        return !this.#isOurs(to);
      case SIGNAL.EXIT:
        return this.#links.exit(source, signal) || !this.#isOurs(to);
      default:
        return !this.#isOurs(to);
    }
  }

  #isOurs(to: Signal["to"]): boolean {
    return to instanceof Pid && to.node === this.self && to.creation === this.creation;
  }

  /**
   * Forwards a message to one member of a group. It is not answered.
   * @returns false after an error, which the other members would have, too
   */
  forwardToMember({ source, signal, to, decided }: GroupMessage, member: Pid): boolean {
    const delivery = this.#delivery.start(source, signal, undefined);
    delivery.direction = this.direction(to);
    delivery.isOneOfMany = true;
    delivery.to = member;
    delivery.node = member.node;
    try {
      if (this.#copy(delivery) && this.#authorize(delivery, decided)) this.#forward(delivery);
      return true;
    } catch (error) {
      this.#failed.denyAfter(error, delivery);
      return false;
    }
  }

  /** Whether a node would be disconnected if it got `size` more bytes now, although it reads. */
  delays(target: Connection | undefined, size: number): boolean {
    return target !== undefined && this.#context.states.get(target)?.flowControl.delays(size) === true;
  }

  /** Whether a long message of this connection is being copied. */
  isCopying(source: Connection): boolean {
    return this.#longCopies.has(source);
  }

  // ---- connections

  up(connection: Connection): void {
    this.connected.version++;
    const { states, clock } = this.#context;
    const budget = this.connected.budget(connection);
    states.set(connection, new ConnectionState(connection, budget, clock, this.isRemote));
    this.health.up(connection);
  }

  down(connection: Connection): void {
    this.connected.version++;
    const { states } = this.#context;
    const state = states.get(connection);
    if (state === undefined) return;
    states.delete(connection);
    state.barriers.lost();
    this.#links.lost(connection, state);
    this.#monitors.lost(connection, state);
    this.#rpc.lost(state);
    state.flowControl.writable();
    this.health.down(connection);
  }

  writable(connection: Connection): void {
    this.#context.states.get(connection)?.flowControl.writable();
  }
}

/** A message to several processes. */
export interface GroupMessage {
  readonly source: Connection;
  readonly signal: Signal;
  /** The cluster of the receivers. */
  readonly to: Cluster;
  /** Decisions about the message: whether it is allowed. */
  readonly decided: Map<Decision, boolean>;
}

/** The operations of signals that take the steps; those of messages and calls are found in the body. Others belong to a record. */
const OPERATIONS_OF: Readonly<Record<SignalKind, number | undefined>> = {
  [SIGNAL.SEND]: OPERATION.INFO,
  [SIGNAL.SPAWN_REQUEST]: OPERATION.SPAWN,
  [SIGNAL.MONITOR]: OPERATION.MONITOR,
  [SIGNAL.LINK]: OPERATION.LINK,
  [SIGNAL.EXIT2]: OPERATION.EXIT,
  [SIGNAL.GROUP_LEADER]: OPERATION.GROUP_LEADER,
  ...{ [SIGNAL.UNLINK]: undefined, [SIGNAL.UNLINK_ACK]: undefined, [SIGNAL.EXIT]: undefined },
  ...{ [SIGNAL.DEMONITOR]: undefined, [SIGNAL.DOWN]: undefined, [SIGNAL.SPAWN_REPLY]: undefined },
};
