// `erpc` catches a function's failure, and the bridge reports it within limits. But a request with an
// improper list crashes outside the function, and its node then logs all of it, however large it is.
//
// The copier has already seen the tail of every list. Unless one was improper, the arguments need not be read
// again.

import type { TermWriter } from "@isthmus/etf";
import { CanonicalTerm, TAG } from "./canonical-term.ts";

// One reader is enough, because requests are judged one at a time.
const term = new CanonicalTerm();

/** Whether both lists of `[Ref, Module, Function, Arguments]` are proper. A cast has no `Ref`. */
export function isProperErpcCall(body: TermWriter, hasImproperList: boolean): boolean {
  const { tag, length } = term.start(body);
  if (tag !== TAG.LIST) return false;

  term.head();
  skip(length - 1);
  return hasImproperList ? skipProperList() && term.tag === TAG.NIL : isList();
}

/** Whether a message ends in `{Verb, Module, Function, Arguments, GroupLeader}`, with a proper list. */
export function isProperRexCall(body: TermWriter, hasImproperList: boolean): boolean {
  skip(term.start(body).tuple() - 1);
  if (!term.enter(5)) return false;

  skip(3);
  return hasImproperList ? skipProperList() : isList();
}

function isList(): boolean {
  return term.tag === TAG.LIST || term.tag === TAG.STRING || term.tag === TAG.NIL;
}

function skipProperList(): boolean {
  if (term.tag === TAG.STRING) return term.head() === 0;

  if (term.tag === TAG.LIST) skip(term.head() - 1);
  return term.tag === TAG.NIL && term.head() === 0;
}

/** The reader's own `skip` gives up sooner than the check of the content, which has bounded the size. */
function skip(count: number): void {
  for (let left = count; left > 0; left--) left += term.head();
}
