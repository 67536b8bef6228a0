import {
  Atom,
  atom,
  decode,
  ExportFun,
  encode,
  ImproperList,
  Pid,
  parseTerm,
  Reference,
  type Term,
  TermMap,
  TermWriter,
  Tuple,
  tuple,
} from "@isthmus/etf";
import { ANY_TARGET, CopiedTerm } from "../../src/router/copied-term.ts";

export const PID = new Pid(atom("a1@h"), 90, 0, 5);
export const REF = new Reference(atom("a1@h"), 5, [1, 2, 3]);
export const ALIAS = new Reference(atom("a1@h"), 5, [4, 5, 6]);
/** An anonymous function of the module `m`, in the external format. */
const LAMBDA = decode(
  Buffer.concat([
    Buffer.from([
      131,
      112,
      0,
      0,
      0,
      55,
      0,
      ...Array(16).fill(0),
      0,
      0,
      0,
      0,
      0,
      0,
      0,
      0,
      119,
      1,
      109,
      97,
      0,
      97,
      0,
    ]),
    encode(PID).subarray(1),
  ]),
);
/** These atoms stand for the terms that have no literal. */
const STAND_INS = new Map<Term, Term>([
  [atom("pid"), PID],
  [atom("ref"), REF],
  [atom("from"), tuple(PID, REF)],
  [atom("export"), new ExportFun(atom("os"), atom("cmd"), 1)],
  [atom("lambda"), LAMBDA],
  [atom("alias_ref"), ALIAS],
  [atom("foreign_pid"), new Pid(atom("b1@h"), 90, 0, 5)],
  [atom("foreign_ref"), new Reference(atom("b1@h"), 5, [1, 2, 3])],
]);
/** More terms than the reader will skip. */
STAND_INS.set(atom("huge"), Array(1_000_001).fill([]));

function filled(term: Term, more: Record<string, Term>): Term {
  const fill = (inner: Term) => filled(inner, more);
  if (term instanceof Atom) return more[term.text] ?? STAND_INS.get(term) ?? term;
  if (term instanceof ImproperList) return new ImproperList(term.elements.map(fill), fill(term.tail));
  if (term instanceof Tuple) return tuple(...term.elements.map(fill));
  if (term instanceof TermMap) return new TermMap([...term].map(([key, value]) => [fill(key), fill(value)]));
  return Array.isArray(term) ? term.map(fill) : term;
}

/** Writes a term in Erlang's syntax, with {@link STAND_INS} for what has no literal. */
export function written(text: string, more: Record<string, Term> = {}): TermWriter {
  const out = new TermWriter();
  out.term(termOf(text, more));
  return out;
}

export function termOf(text: string, more: Record<string, Term> = {}): Term {
  return filled(parseTerm(text), more);
}

/** The router's copy of a term, with its atoms written out. */
export function copied(term: Term): CopiedTerm {
  const bytes = encode(term);
  return CopiedTerm.unchanged().copyInFull({ bytes }, 1, bytes.length, ANY_TARGET);
}
