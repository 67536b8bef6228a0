import { SIGNAL } from "@isthmus/core/channel";
import { type Atom, Pid, Reference } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { VERDICT } from "../policy/decision.ts";
import { OPERATION } from "../policy/operation.ts";
import type { Outcome } from "../tracing/span.ts";
import type { BridgedCluster } from "./cluster.ts";
import type { RouterContext } from "./context.ts";
import type { Delivery } from "./delivery.ts";
import { notify } from "./flow/notices.ts";
import { exceedsLimit } from "./message-limit.ts";
import { NOCONNECTION, NOPROC, REFUSED, type Reason, SYSTEM_LIMIT } from "./reasons.ts";
import { callerMonitor } from "./relations/caller-monitor.ts";
import type { Gaps } from "./relations/gaps.ts";
import type { ClusterMonitors } from "./relations/monitors.ts";
import { referenceIn } from "./required.ts";

/**
 * Handles one cluster's undelivered signals. It logs denials, and answers the signals so that no sender is left
 * waiting.
 */
export class FailedSignals {
  readonly #cluster: BridgedCluster;
  readonly #context: RouterContext;
  readonly #monitors: ClusterMonitors;
  readonly #gaps: Gaps;

  constructor(cluster: BridgedCluster, context: RouterContext, monitors: ClusterMonitors, gaps: Gaps) {
    this.#cluster = cluster;
    this.#context = context;
    this.#monitors = monitors;
    this.#gaps = gaps;
  }

  /**
   * Answers an undelivered signal the way a BEAM does when the receiver does not exist. If the signal is a call's
   * request or reply, this ends the waiting caller's monitor.
   * @param outcome the outcome to record in the call's span
   */
  answer(
    delivery: Delivery,
    reason: Reason,
    outcome: Outcome = reason === NOPROC ? "denied" : reason.outcome,
  ): void {
    const { source, signal, operation, to, isGroupMessage, isRpc } = delivery;
    if (reason === NOCONNECTION) {
      this.#cluster.counters.undeliverable++;
      this.#context.traffic.unreachable(delivery);
    }
    if (isGroupMessage) return;
    this.#context.calls.failed(delivery, outcome);
    if (signal.kind !== SIGNAL.SEND) {
      this.#answerRelation(delivery, reason);
      return;
    }
    // If a reply was not delivered, the waiting caller is the message's receiver rather than its sender. The operation
    // is unknown (negative) if the body was never copied, so such a message may be a reply too.
    const mayBeReply = !isRpc && (operation < 0 || operation === OPERATION.REPLY || to instanceof Reference);
    const answered = mayBeReply ? callerMonitor(signal, OPERATION.REPLY) : undefined;
    const ref = answered ?? callerMonitor(signal, OPERATION.CALL);
    if (answered) this.#monitors.failAnswered(source, answered, reason === NOPROC ? REFUSED : reason);
    else if (ref !== undefined)
      this.#monitors.fail(source, signal, ref, reason, (write) => this.#inOrder(delivery, reason, write));
  }

  /**
   * Logs a denied signal.
   * @param reason the explanation for the log, or undefined if no route matches
   * @param why the value of the `reason` label in metrics
   */
  log(delivery: Delivery, reason: string | undefined, why = reason): void {
    const { audit, policy } = this.#context;
    const described = delivery.describe();
    const record = { ...described, ...(reason === undefined ? policy.countDenied(described) : { reason }) };
    audit.deny(record, delivery.traffic?.name, VERDICT.DENIED, why);
  }

  /** Logs a denied signal, and answers as if its receiver did not exist. */
  deny(delivery: Delivery, reason?: string): void {
    this.log(delivery, reason);
    this.answer(delivery, NOPROC);
  }

  /**
   * Denies a signal that caused an error, for example because its body is malformed or a limit was reached. Any error
   * other than an `IsthmusError` is unexpected, and closes the sender's connection.
   */
  denyAfter(error: unknown, delivery: Delivery): void {
    delivery.hasFailed = true;
    if (!isIsthmusError(error)) {
      delivery.source.fail(error);
      return;
    }
    // Remove the decoder's advice, because it names options that the bridge does not have.
    this.log(delivery, error.message.replace(/ Raise max[A-Z][^.]*\./, ""), error.code);
    if (error.code.endsWith("_LIMIT")) this.#overLimit(delivery, error.code);
    else this.answer(delivery, NOPROC);
  }

  /** Drops a signal because the bridge cannot connect to the receiver's node. */
  unreachable(delivery: Delivery): void {
    this.#drop(delivery, NOCONNECTION);
  }

  /**
   * Denies a signal that is too large to forward. Either its body, trace label or spawn options exceeded a limit, or other
   * incoming messages had used up the available memory.
   */
  denyOversized(delivery: Delivery): void {
    const { refusal } = delivery.signal;
    if (refusal !== undefined) {
      this.denyAfter(refusal, delivery);
      return;
    }
    const isTooLarge = exceedsLimit(delivery.signal, this.#context.limits);
    // The last argument is a metric label, so its wording must not change.
    if (isTooLarge) this.log(delivery, "larger than max_message_bytes", "longer than max_message_bytes");
    else this.log(delivery, "too many large messages are arriving at once", "too many long messages at once");
    this.#overLimit(delivery, isTooLarge ? "MESSAGE_LIMIT" : "FRAGMENT_LIMIT");
  }

  #overLimit(delivery: Delivery, code: string): void {
    const { overLimit } = this.#cluster.counters;
    overLimit.set(code, (overLimit.get(code) ?? 0) + 1);
    this.#drop(delivery, SYSTEM_LIMIT);
  }

  /** Drops a signal that no rule has denied, and makes sure that the processes involved can notice the loss. */
  #drop(delivery: Delivery, reason: Reason): void {
    const { kind } = delivery.signal;
    delivery.hasFailed = true;
    if (!delivery.isRpc && (kind === SIGNAL.SEND || kind === SIGNAL.EXIT2))
      this.#gaps.report(delivery, reason);
    this.answer(delivery, reason);
  }

  /** Answers a monitor, link or spawn request. */
  #answerRelation(delivery: Delivery, reason: Reason): void {
    const { source, signal } = delivery;
    const { kind, from, to } = signal;
    // A BEAM closes the connection if it gets an exit signal for a pid from before its last restart.
    if (!(from instanceof Pid) || source.closeReason !== undefined || !source.hasCreation(from.creation))
      return;
    if (kind === SIGNAL.SPAWN_REQUEST) {
      source.signals.spawnReply(referenceIn(signal), from, 0, reason.atom);
      return;
    }
    const ref = kind === SIGNAL.MONITOR && !(to instanceof Reference) ? referenceIn(signal) : undefined;
    if (ref === undefined && !(kind === SIGNAL.LINK && to instanceof Pid)) return;
    if (ref !== undefined && reason === NOPROC) this.#context.missing.add(source, ref);
    this.#inOrder(delivery, reason, () => {
      if (ref === undefined) source.signals.exit(to as Pid, from, reason);
      else source.signals.down(to as Pid | Atom, from, ref, reason, to instanceof Pid ? to : 0);
    });
  }

  /**
   * Writes the bridge's answer to an undelivered signal. The answer must not overtake signals that the intended
   * receiver has already sent to the sender.
   */
  #inOrder({ source, resolved, node, to }: Delivery, reason: Reason, write: () => void): void {
    const direction = resolved?.to.direction(resolved.from);
    // The receiver's node may be gone while its last signals are still waiting here.
    const other =
      node && (resolved?.to.node.connection(node) ?? direction?.queues.find(node, source.peer)?.lastSource);
    // A `noproc` answer need not wait, because a process that does not exist has sent nothing. If the queue is full, no
    // answer waits, because queued answers could pile up without limit.
    const waits = other !== undefined && reason !== NOPROC && !(to instanceof Reference);
    if (direction === undefined || !waits || direction.queues.isFull(other, source.peer, 0)) write();
    else notify(this.#context, { direction, source: other, sender: to, target: source }, write);
  }
}
