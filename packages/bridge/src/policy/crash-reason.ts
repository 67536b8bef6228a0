// Tells the exit reason of a crash, which shows the state of whatever has failed, from a deliberate one.

import { type Atom, atom, type TermWriter } from "@isthmus/etf";
import { shippedWith } from "../plan/standard-modules.ts";
import type { Untrusted } from "../plan/untrusted-clusters.ts";
import { CanonicalTerm, TAG } from "./canonical-term.ts";

/**
 * An exit reason with more terms than this is treated as a crash, because searching all of it would block the
 * event loop.
 */
export const MAX_REASON_TERMS = 100_000;

/** The tags without `bad_` with which OTP 25 to 29 and Elixir report a value that they could not use. */
const ERROR_TAGS: ReadonlySet<string> = new Set(
  [
    "badarg badarg_exit badarith badarity badbool badbytes badcall badcast badchar badexpr badfield badfile",
    "badfun badkey badly_formatted_application badmap badmatch badop badopen badopt badoption badopts",
    "badpattern badpid badport badrecord badrpc badsig badsnmp badstartspec badstruct badtime badtimeout",
    "badtrunc badtype badValue badvers",
  ].flatMap((line) => line.split(" ")),
);
/** These tags wrap the failure of another process, or the value that no clause has matched. */
const WRAPPING_TAGS: ReadonlySet<string> = new Set(
  "EXIT failed_to_start_child case_clause try_clause with_clause else_clause nocatch".split(" "),
);
const [SHUTDOWN, EXCEPTION] = [atom("shutdown"), atom("__exception__")];

/** Who has sent a reason, and who gets it. */
export interface Ends {
  /** Set if the sending cluster is untrusted. */
  readonly untrusted: Untrusted | undefined;
  readonly hasUntrustedEnd: boolean;
}

// One reader is enough, because reasons are judged one at a time.
const term = new CanonicalTerm();

/** Whether the reason at `mark` has a stack trace or a call in it, or is one of OTP's `bad...` errors. */
export function isCrash(out: TermWriter, mark: number, countsExceptions: boolean, ends: Ends): boolean {
  const { untrusted, hasUntrustedEnd } = ends;
  const tag = term.start(out).goTo(mark).firstAtom?.text ?? "";
  if (hasUntrustedEnd ? tag.startsWith("bad") : isErrorTag(tag)) return true;

  const mayHaveRecords = !hasUntrustedEnd && term.enter(2, SHUTDOWN);
  let [hasRecord, hasFailure] = [false, false];
  term.goTo(mark);
  for (let left = 1, terms = 0; left > 0; terms++, left += term.head() - 1) {
    if (terms === MAX_REASON_TERMS || (countsExceptions && term.is(EXCEPTION))) return true;
    // Do not test the outermost tuple, because a deliberate reason such as `{a, b, []}` looks like a stack
    // trace entry.
    if (terms === 0) continue;
    // Its location could forge a line of the log. From other clusters, such a tuple is an ordinary record.
    if (untrusted !== undefined && term.isForgedCallSite) return true;

    if (term.isCallSite) {
      if (!mayHaveRecords || !isRecord()) return true;
      hasRecord = true;
    }
    hasFailure ||= mayHaveRecords && isFailureTag(term.firstAtom);
  }
  // In `{shutdown, {bad_return, {Module, init, Value}}}`, what looks like a record is part of a failure.
  return hasRecord && hasFailure;
}

function isErrorTag(tag: string): boolean {
  return tag.startsWith("bad_") || ERROR_TAGS.has(tag);
}

function isFailureTag(tag: Atom | undefined): boolean {
  return tag !== undefined && (isErrorTag(tag.text) || WRAPPING_TAGS.has(tag.text));
}

/**
 * Whether the next term, which looks like a call, is an application's own tuple such as `{won, alice, [3]}`.
 * The behaviours of OTP and Elixir put their own calls into a reason, and a stack trace's entry ends in a
 * list. The position does not change.
 */
function isRecord(): boolean {
  const { mark, firstAtom } = term;
  const isEntry = term.tuple() === 4 && (term.skip(3).length >= 0 || term.hitLimit);
  term.goTo(mark);
  const isCall = firstAtom === undefined || shippedWith(firstAtom.text) !== undefined || callsServer();
  return !isEntry && !isCall;
}

/**
 * Whether the list in the next term starts with a pid or an Elixir name. Libraries report a failed call as
 * OTP does, and `{DBConnection.Holder, :checkout, [pool, options]}` has a query's parameters. The position
 * does not change.
 */
function callsServer(): boolean {
  const { mark } = term;
  term.tuple();
  const hasArguments = term.skip(2).tag === TAG.LIST && term.head() > 1;
  const isServer = hasArguments && (term.tag === TAG.PID || term.atom?.text.startsWith("Elixir.") === true);
  term.goTo(mark);
  return isServer;
}
