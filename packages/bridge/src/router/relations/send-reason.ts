import type { Connection } from "@isthmus/core";
import { addJob, type BodySource } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { isIsthmusError } from "@isthmus/wire";
import { keepKindOfCrash } from "../../policy/crash-reason.ts";
import { REASONS, VERDICT } from "../../policy/decision.ts";
import { OPERATION } from "../../policy/operation.ts";
import { chargeNames, type RouterContext } from "../context.ts";
import { CopiedTerm } from "../copied-term.ts";
import type { Delivery } from "../delivery.ts";
import { REFUSED } from "../reasons.ts";

/** An exit or DOWN signal from the connection `source` to `target`. */
type ExitSignal = Pick<Delivery, "direction" | "source" | "signal"> & { readonly target: Connection };

/**
 * Calls `send` with a copy of the exit reason for the other cluster. A long reason is copied in slices and sent later, which keeps
 * the order: it is the last signal of its process.
 */
export function sendReason(
  context: RouterContext,
  exit: ExitSignal,
  send: (reason: BodySource) => void,
): void {
  const { direction, signal, target } = exit;
  if (signal.bodyEnd - signal.bodyStart <= SIZES.largeTermBytes) {
    send(copyReason(context, exit, direction.body)!);
    return;
  }
  const body = new CopiedTerm(direction.translator);
  const kept = { ...exit, signal: signal.detach() };
  const step = (units: number): boolean => {
    if (target.closeReason !== undefined) return true;
    try {
      const reason = copyReason(context, kept, body, units);
      if (reason !== undefined) send(reason);
      return reason !== undefined;
    } catch (error) {
      target.fail(error);
      return true;
    }
  };
  const bytes = signal.bodyEnd - signal.bodyStart;
  addJob({ bytes, room: direction.from.fragments, step });
}

/**
 * Copies an exit reason to `body`, and reduces that of a crash to its kind.
 * @param units the amount of work for this turn; copies everything when missing
 * @returns undefined when the copy is not complete; `refused` when the reason is denied or malformed
 */
function copyReason(
  context: RouterContext,
  { direction, source, signal, target }: ExitSignal,
  body: CopiedTerm,
  units?: number,
): BodySource | undefined {
  const { from, to, policy } = direction;
  const { audit } = context;
  let reason: string;
  try {
    const decodes = chargeNames(context, direction, source, target);
    if (units === undefined) body.copy(signal, signal.bodyStart, signal.bodyEnd, decodes);
    else if (!body.advance(signal, decodes, units)) return undefined;
    if (policy.trusted || audit.dryRun) return body;
    keepKindOfCrash(body.out);
    const { found } = body;
    if (found === 0 || !policy.pid(source.peer, target.peer)[OPERATION.REPLY]!.denies(found)) return body;
    reason = REASONS[VERDICT.FUN]!;
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    reason = error.message;
  }
  const record = { cluster: from.id, to: to.id, node: source.peer.text, operation: "reply" };
  audit.deny({ ...record, target: `a process of ${target.peer.text}`, rule: "default:reasons", reason });
  return REFUSED;
}
