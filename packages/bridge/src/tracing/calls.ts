// Connects the router to tracing.
//
// The router calls `token` to get the `seq_trace` token for each message and spawn request that it forwards. It also
// reports when calls fail and monitors end. A call is tracked only if it is sampled or its caller sent a token, and is
// keyed by the reference that its answer will carry. For all other signals, each method returns after a few
// comparisons.

import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal, type TokenSource } from "@isthmus/core/channel";
import { type Atom, Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import type { Timer } from "@isthmus/wire";
import { OPERATION } from "../policy/operation.ts";
import type { BridgedCluster } from "../router/cluster.ts";
import type { CallObserver, RouterContext } from "../router/context.ts";
import type { Delivery } from "../router/delivery.ts";
import { callerMonitor } from "../router/relations/caller-monitor.ts";
import type { ClusterMonitor } from "../router/relations/relation.ts";
import { stateOf } from "../router/state-of.ts";
import {
  factsOf,
  functionOf,
  isGenAnswer,
  mayBeRequest,
  multiCallMonitor,
  outcomeOfDown,
  requestReference,
  sizeOf,
} from "./call-signals.ts";
import type { Outcome, Span } from "./span.ts";
import { copyToken, KeptToken, type Label, labelToken, readLabel } from "./token.ts";
import type { Sender, Tracer } from "./tracer.ts";

/** A call in flight. */
interface OpenCall {
  /** The caller's cluster. `caller` and `ref` are the original values from that cluster, not proxies. */
  readonly cluster: BridgedCluster;
  readonly caller: Pid;
  readonly ref: Reference;
  readonly isSpawn: boolean;
  readonly span: Span | undefined;
  /** The caller's own token. `hasCrossed` says whether the token was forwarded to the receiver. */
  readonly token: KeptToken | undefined;
  readonly hasCrossed: boolean;
  /**
   * Expires the call if the caller has no monitor, because the bridge cannot see when such a caller gives up.
   */
  timer: Timer | undefined;
}

/**
 * A special label that tells the next bridge not to sample calls, because this bridge already samples them. The label
 * is attached to an unsampled call if no label has been sent for {@link LABEL_INTERVAL_MS}. Attaching it to every call
 * would cost more than the sampling itself.
 */
const SAMPLED_HERE = { traceId: "f".repeat(32), spanId: "f".repeat(16) };
const LABEL_INTERVAL_MS = 1000;
const LABEL_VALID_MS = 5000;
const UNMONITORED_MS = 30_000;
const SLOTS = 4096;

/** Tracks calls until they end, to record their spans and to return each caller's `seq_trace` token with the answer. */
export class Calls implements CallObserver {
  readonly #context: () => RouterContext;
  readonly #tracer: Tracer;
  readonly #open = new Map<BridgedCluster, Map<string, OpenCall>>();
  #size = 0;
  /**
   * A quick filter for answers. Each open call is counted in two slots, chosen by hashing its reference and its
   * caller's pid. Most answers hash to a slot whose count is 0, and then need no lookup in `#open`.
   */
  readonly #slots = new Uint32Array(SLOTS);
  /**
   * For each connection to another bridge, when we last sent a label (`#labelSentAt`) and when we last received a label
   * (`#labelReceivedAt`).
   */
  readonly #labelSentAt = new WeakMap<Connection, number>();
  readonly #labelReceivedAt = new WeakMap<Connection, number>();
  /**
   * The reference of the last monitor that ended with `noproc`. A caller monitors the server before it sends the
   * request, so the DOWN may reach the bridge first. When the request arrives with this reference, we end its call at
   * once.
   */
  #missing: Reference | undefined;

  constructor(context: () => RouterContext, tracer: Tracer) {
    this.#context = context;
    this.#tracer = tracer;
  }

  token(delivery: Delivery, target: Connection): TokenSource {
    const { signal, to, operation, isGroupMessage } = delivery;
    const hasToken = signal.tokenEnd > 0;
    if (!hasToken && this.#size === 0 && !this.#tracer.isOn) return undefined;
    const answered = this.#size > 0 && !isGroupMessage ? this.#answered(delivery) : undefined;
    const token = answered && this.#answer(answered, delivery, target);
    const { otherWork, isOn } = this.#tracer;
    if (answered !== undefined || to instanceof Reference || operation === OPERATION.REPLY) {
      if (isOn && signal.from instanceof Pid) otherWork.answered(signal.from);
    } else otherWork.received(to);
    if (answered !== undefined) return token;
    if (!isGroupMessage && mayBeRequest(delivery)) return this.#request(delivery, target);
    // Drop the token from the answer to an untracked call. The caller sent no token, so it must not get a token back.
    if (!hasToken || (to instanceof Reference && delivery.trace && isGenAnswer(signal))) return undefined;
    return copyToken(delivery, target);
  }

  failed(delivery: Delivery, outcome: Outcome, mfa = delivery.mfa): void {
    if ((this.#size === 0 && !this.#tracer.isOn) || !mayBeRequest(delivery)) return;
    const ref = requestReference(delivery);
    if (ref === undefined) return;
    const open = this.#find(delivery.cluster, ref);
    if (open !== undefined) this.#end(open, outcome);
    if (open !== undefined || !this.#tracer.isOn) return;
    const label = this.#counted(delivery, readLabel(delivery.signal));
    if (this.#isSampled(delivery, label)) this.#tracer.end(this.#start(delivery, label, mfa), outcome);
  }

  ended({ direction, ref }: Pick<ClusterMonitor, "direction" | "ref">, outcome: Outcome): void {
    const call = this.#find(direction.from, ref);
    if (call !== undefined) this.#end(call, outcome);
  }

  down({ direction, ref, to }: ClusterMonitor, signal: Signal, isMissing: boolean): void {
    if (isMissing) this.#missing = ref;
    const call = this.#find(direction.from, ref);
    if (call === undefined) return;
    const outcome = outcomeOfDown(signal, call.isSpawn);
    if (call.isSpawn) this.#end(call, outcome, sizeOf(signal), { cluster: direction.to, pid: to as Pid });
    else this.#end(call, outcome);
  }

  /** Ends the calls that are still in flight when the bridge stops. */
  close(): void {
    for (const calls of this.#open.values())
      for (const call of calls.values()) this.#end(call, "noconnection");
  }

  #request(delivery: Delivery, target: Connection): TokenSource {
    const { signal, direction, trace } = delivery;
    const { isOn } = this.#tracer;
    const context = this.#context();
    const hasToken = signal.tokenEnd > 0;
    const isDrawn = !hasToken && isOn && this.#isSampled(delivery, undefined);
    const toBridge = isOn && direction.to.isRemote;
    const isDue =
      toBridge &&
      context.clock.now() - (this.#labelSentAt.get(target) ?? -LABEL_INTERVAL_MS) >= LABEL_INTERVAL_MS;
    if (!hasToken && !isDrawn && !isDue) return undefined;
    const ref = requestReference(delivery);
    const found = readLabel(signal);
    const isNotice = found?.spanId === SAMPLED_HERE.spanId;
    const copy = isNotice ? undefined : copyToken(delivery, target);
    if (ref === undefined || !this.#canTrack(delivery.cluster, ref)) return copy;
    const label = isOn ? this.#counted(delivery, found) : undefined;
    const isSampled = hasToken ? isOn && this.#isSampled(delivery, label) : isDrawn;
    // Never replace a token that the application has set.
    const mayLabel = isOn && (copy === undefined || found !== undefined) && target.signals.traceLabels;
    const server = signal.kind === SIGNAL.SEND ? (delivery.to as Atom | Pid) : undefined;
    const span = isSampled ? this.#start(delivery, label, functionOf(delivery), server) : undefined;
    const token = isNotice ? undefined : KeptToken.of(signal);
    if (span !== undefined || token !== undefined)
      this.#add(delivery, { ref, span, token, hasCrossed: copy !== undefined && !mayLabel });
    if (!mayLabel) return copy;
    if (!(trace || toBridge)) return undefined;
    const next = span ?? (label?.isDeliberate && !isNotice ? label : isDue ? SAMPLED_HERE : undefined);
    if (next !== undefined && toBridge) this.#labelSentAt.set(target, context.clock.now());
    return next && labelToken(delivery, next, isSampled);
  }

  /**
   * Returns the request's trace label, or undefined if the label must be ignored. A label from an ordinary node is used
   * only if the rule sets `trace`. A label from another bridge is always used.
   */
  #counted({ cluster, source, trace }: Delivery, label: Label | undefined): Label | undefined {
    if (!cluster.isRemote) return trace ? label : undefined;
    if (label?.isDeliberate) this.#labelReceivedAt.set(source, this.#context().clock.now());
    return label;
  }

  #isSampled({ cluster, source }: Delivery, label: Label | undefined): boolean {
    if (label !== undefined && this.#tracer.follows(label)) return label.isSampled;
    if (!this.#tracer.draws()) return false;
    const heard = cluster.isRemote ? this.#labelReceivedAt.get(source) : undefined;
    return heard === undefined || this.#context().clock.now() - heard > LABEL_VALID_MS;
  }

  #start(delivery: Delivery, label: Label | undefined, mfa: string | undefined, server?: Atom | Pid): Span {
    const { cluster, signal, since = this.#context().clock.now() } = delivery;
    return this.#tracer.start(
      factsOf(delivery, mfa),
      { cluster, pid: signal.from as Pid },
      label,
      since,
      server,
    );
  }

  /**
   * Finds the open call that a message answers. An answer is sent either to the call's alias, or to the
   * caller as `{Ref, Answer}`.
   */
  #answered({ signal, direction, to, operation }: Delivery): OpenCall | undefined {
    if (to instanceof Reference) {
      const monitor = multiCallMonitor(signal);
      return this.#find(direction.to, monitor === undefined ? to : direction.translator.reference(monitor));
    }
    if (!(to instanceof Pid) || this.#slots[to.id % SLOTS] === 0) return undefined;
    const tag =
      operation === OPERATION.REPLY || operation < 0 ? callerMonitor(signal, OPERATION.REPLY) : undefined;
    return tag && this.#find(direction.to, direction.translator.reference(tag));
  }

  #answer(call: OpenCall, delivery: Delivery, target: Connection): TokenSource {
    const { cluster, signal } = delivery;
    // If the answer carries the caller's token, prefer that copy, because its serial has advanced.
    const copy = call.hasCrossed ? copyToken(delivery, target) : undefined;
    const answerer = signal.from instanceof Pid ? { cluster, pid: signal.from } : undefined;
    this.#end(call, "ok", sizeOf(signal), answerer);
    return copy !== undefined && call.token?.isContinuedBy(copy) ? copy : call.token;
  }

  #canTrack(cluster: BridgedCluster, ref: Reference): boolean {
    const size = this.#open.get(cluster)?.size ?? 0;
    return size < this.#context().limits.maxRelations && this.#find(cluster, ref) === undefined;
  }

  #add(delivery: Delivery, known: Pick<OpenCall, "ref" | "span" | "token" | "hasCrossed">): void {
    const { cluster, source, signal } = delivery;
    const { clock } = this.#context();
    const isSpawn = signal.kind === SIGNAL.SPAWN_REQUEST;
    const call: OpenCall = { ...known, cluster, caller: signal.from as Pid, isSpawn, timer: undefined };
    const key = referenceNumbers(call.ref);
    this.#open.set(cluster, (this.#open.get(cluster) ?? new Map()).set(key, call));
    this.#count(call, 1);
    if (isSpawn || stateOf(source).relations.held.has(key)) return;
    if (this.#missing && referenceNumbers(this.#missing) === key) this.#end(call, "noproc");
    else call.timer = clock.after(UNMONITORED_MS, () => this.#end(call, "unanswered"));
  }

  #find(cluster: BridgedCluster, ref: Reference): OpenCall | undefined {
    if (this.#size === 0 || this.#slots[ref.words[0]! % SLOTS] === 0) return undefined;
    return this.#open.get(cluster)?.get(referenceNumbers(ref));
  }

  #end(call: OpenCall, outcome: Outcome, answerBytes?: number, answerer?: Sender): void {
    this.#open.get(call.cluster)!.delete(referenceNumbers(call.ref));
    this.#count(call, -1);
    call.timer?.cancel();
    if (call.span !== undefined) this.#tracer.end(call.span, outcome, answerBytes, answerer);
  }

  #count({ ref, caller }: OpenCall, change: 1 | -1): void {
    this.#size += change;
    this.#slots[(ref.words[0] ?? 0) % SLOTS]! += change;
    this.#slots[caller.id % SLOTS]! += change;
  }
}
