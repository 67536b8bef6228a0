import { atom, type TermWriter, tuple } from "@isthmus/etf";
import { CanonicalTerm, TAG } from "./canonical-term.ts";

/** An exit reason with more terms than this is treated as a crash, because searching all of it would block the event loop. */
const MAX_TERMS = 100_000;
/** The kind of crash that is reported if the reason does not start with an atom, as with an Elixir exception. */
const ERROR = atom("error");
const term = new CanonicalTerm();

/**
 * Reduces the reason of a crash to its kind: `{{badmatch, State}, Stacktrace}` becomes `{badmatch, []}`. Stack traces and error
 * values would show the state of a server to the other cluster. The reason of a deliberate exit is not changed. Neither is an
 * `erpc` result, which is an exit reason that starts with a reference.
 * @param out a canonical copy of the reason, and nothing else
 */
export function keepKindOfCrash(out: TermWriter): void {
  if (!isCrash(out)) return;
  term.start(out);
  while (term.tuple() > 0);
  const kind = term.atom ?? ERROR;
  out.truncate(0);
  // The atoms of the removed parts must not leak through the distribution header.
  out.atomReferences = undefined;
  out.term(tuple(kind, []));
}

function isCrash(out: TermWriter): boolean {
  if (term.start(out).tuple() < 0 || term.tag === TAG.REFERENCE) return false;
  if (term.atom?.text.startsWith("bad")) return true;
  term.start(out);
  let left = 1;
  for (let terms = 0; left > 0; terms++) {
    // Do not test the outermost tuple, because a deliberate reason such as `{a, b, []}` looks like a stack trace entry.
    if (terms === MAX_TERMS || (terms > 0 && term.isCallSite)) return true;
    left += term.head() - 1;
  }
  return false;
}
