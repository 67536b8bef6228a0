// `erpc` catches a function's failure for its caller, and the strict boundary keeps the details from that
// caller. Nobody would ever see them, so we hand them back to the function's node, where a new process
// crashes with them. The node's logger and its error tracker then treat the failure like any other crash.

import type { Connection } from "@isthmus/core";
import { type Signal, TermBody } from "@isthmus/core/channel";
import { atom, encode, Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import { partsOf } from "../../plan/mfa.ts";
import type { Reduced } from "../../policy/answers.ts";
import { stateOf } from "../state-of.ts";
import { indentationOf } from "./indentation.ts";
import { briefCrash, type Crash, wholeCrash } from "./read-crash.ts";

const RAISE = { module: atom("erlang"), function: atom("raise"), arity: 3 };
const ERROR = atom("error");
/** Without a monitor, the node does not send us the failure a second time. */
const NO_OPTIONS = new TermBody().of([]);
/** The node prints a failure, and with it whatever the caller has sent. */
const MAX_BYTES = 16 * 1024;
/** A level takes up to seven spaces, so a report stays below 1 MB. `bench/shapes.mjs` checks that. */
const MAX_INDENTATION = 100_000;

/**
 * The arguments with which `erlang:raise/3` repeats the failure in `signal`.
 * @param mfa the called function, if it is known
 */
export function reportOf(signal: Signal, reduced: Reduced, mfa: string | undefined): Term[] {
  const whole = signal.bodyEnd - signal.bodyStart <= MAX_BYTES ? wholeCrash(signal, reduced) : undefined;
  const { reason, stack } = whole !== undefined && isSmall(whole) ? whole : briefCrash(signal, reduced);
  return [ERROR, reason, mfa === undefined ? stack : withCalledFunction(stack, mfa)];
}

/**
 * @param user the node's own standard output. With any other group leader, the node might send the report
 * away.
 */
export function sendReport(connection: Connection, user: Pid, report: Term[]): void {
  const ref = stateOf(connection).ownMonitors.reference();
  const from = new Pid(ref.node, 0, 0, ref.creation);
  connection.signals.spawnRequest(ref, from, user, RAISE, NO_OPTIONS, new TermBody().of(report), undefined);
}

function isSmall({ reason, stack }: Crash): boolean {
  // Atoms arrive as short references to a cache, so a failure can be much larger than its signal.
  return encode([reason, stack]).length <= MAX_BYTES && indentationOf([reason, stack]) <= MAX_INDENTATION;
}

/** An exit or a throw has no stack, and a tail call removes the called function from that of an error. */
function withCalledFunction(stack: readonly Tuple[], mfa: string): readonly Tuple[] {
  const parts = partsOf(mfa);
  const [module, name] = [internWeakly(parts.module), internWeakly(parts.name)];
  const isNamed = stack.some(({ elements }) => elements[0] === module && elements[1] === name);
  return isNamed ? stack : [...stack, tuple(module, name, parts.arity, [])];
}
