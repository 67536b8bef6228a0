import type { BodySource, Signal, TokenSource } from "@isthmus/core/channel";
import { isIsthmusError } from "@isthmus/wire";
import { bridgeError } from "../../errors.ts";
import { keepKindOfCrash } from "../../policy/crash-reason.ts";
import { OPERATION } from "../../policy/operation.ts";
import { contentReason } from "../../traffic/audit.ts";
import { chargeNames, type RouterContext } from "../context.ts";
import { type Copying, copyBody } from "../flow/copy-body.ts";
import type { Hop } from "../flow/egress.ts";
import { notify } from "../flow/notices.ts";
import type { Progress } from "../flow/signal-queue.ts";
import { exceedsLimit } from "../message-limit.ts";
import { NOCONNECTION, REFUSED, SYSTEM_LIMIT } from "../reasons.ts";
import type { QueuedExit } from "./records.ts";

/**
 * An exit reason up to this size is queued even when the queue is full. That is safe because the number of links and
 * monitors is limited.
 */
export const SMALL_REASON_BYTES = 1024;

/**
 * Forwards a DOWN or an exit, in order, by calling `send` with a copy of the reason. A denied or malformed reason is
 * replaced by `refused`. If the queue is full, the reason is replaced by `system_limit`. If the process's earlier
 * messages may be lost while the reason is queued, it is replaced by `noconnection`.
 */
export function forwardReason(
  context: RouterContext,
  hop: Hop,
  signal: Signal,
  send: (reason: BodySource, token: TokenSource) => void,
): void {
  const { direction, source, target } = hop;
  if (signal.size > SMALL_REASON_BYTES && direction.queues.isFull(source, target.peer, signal.size)) {
    notify(context, hop, () => send(SYSTEM_LIMIT, undefined));
    return;
  }
  const copying = { direction, source, signal, body: direction.body, partial: undefined };
  let queued: QueuedExit | undefined;
  const write = (): Progress => {
    const reason = queued?.isAfterLoss === true ? NOCONNECTION : copyReason(context, copying, hop);
    if (typeof reason === "boolean" || "until" in reason) return reason;
    if (queued !== undefined) context.states.get(target)?.queuedExits.delete(queued);
    send(reason, reason === REFUSED ? undefined : trustedToken(context, hop, copying.signal));
    return true;
  };
  if (notify(context, hop, write, signal.size)) return;
  copying.signal = signal.detach();
  queued = { source, sender: hop.sender, isAfterLoss: false };
  context.states.get(target)?.queuedExits.add(queued);
}

/**
 * With full trust, a `seq_trace` token also crosses with an exit or a spawn reply, just as it would inside one cluster.
 */
export function trustedToken(context: RouterContext, hop: Hop, signal: Signal): TokenSource {
  const { direction, source, target } = hop;
  if (signal.tokenEnd === 0 || !direction.policy.trusted) return undefined;
  if (!signal.smallLabel && !target.signals.traceLabels) return undefined;
  const decodes = chargeNames(context, direction, source, target);
  try {
    return direction.token.copyInFull(signal, signal.tokenStart, signal.tokenEnd, decodes);
  } catch (error) {
    // If the token cannot be copied, forward the signal without it.
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}

/** Copies an exit reason. Without full trust, a crash's details are removed (see `policy/crash-reason.ts`). */
function copyReason(
  context: RouterContext,
  copying: Copying,
  hop: Hop,
): BodySource | Exclude<Progress, true> {
  const { source, target } = hop;
  const { from, to, policy } = hop.direction;
  const { audit } = context;
  let reason: string;
  try {
    if (exceedsLimit(copying.signal, context.limits))
      throw bridgeError("MESSAGE_LIMIT", "The exit reason or result is larger than max_message_bytes.");
    const progress = copyBody(context, copying, target);
    if (progress !== true) return progress;
    const { body } = copying;
    if (policy.trusted || audit.dryRun) return body;
    keepKindOfCrash(body.out);
    const { found } = body;
    if (found === 0) return body;
    const decision = policy.pid(source.peer, target.peer)[OPERATION.REPLY]!;
    if (!decision.denies(found)) return body;
    reason = contentReason(decision, found);
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    reason = error.message;
  }
  const record = { cluster: from.id, to: to.id, node: source.peer.text, operation: "reply" };
  audit.deny({ ...record, target: `a process of ${target.peer.text}`, rule: "default:reasons", reason });
  return REFUSED;
}
