// Recognizes a function that has failed only because a call of its own has met an outage. A bridge tells the
// first caller `unavailable` then. Without one, the client gets the whole failure, and judges it itself.

import { type Atom, atom } from "@isthmus/etf";

/** The reason that stands for any outage of the next hop. */
export const UNAVAILABLE: Atom = atom("unavailable");

/** How to look into a failure's reason, which a bridge has as bytes and a client as terms. */
export interface ReasonReader<T> {
  /** The term's text, if it is an atom. */
  atom(term: T): string | undefined;
  /** Undefined unless the term is a tuple with this element. */
  element(term: T, index: 0 | 1): T | undefined;
  /** The field `reason`, if the term is an `Isthmus.Pool.Error`. */
  poolReason(term: T): T | undefined;
}

/** The first atoms in the reason of an `Isthmus.Pool.Error`. The last three are those of a stopping node. */
const POOL_OUTAGES: ReadonlySet<string> = new Set([
  "timeout",
  "noconnection",
  "not_started no_bridge",
  "not_started limit",
  "failed system_limit",
  "failed unavailable",
  "failed noproc",
  "failed shutdown",
  "failed killed",
]);

/** The same outages, as `erpc:call/5` and `isthmus_pool:call/4` raise them. */
const ERPC_OUTAGES: ReadonlySet<string> = new Set([
  "erpc timeout",
  "erpc noconnection",
  "noproc function",
  "erpc system_limit",
  "exception unavailable",
  "signal unavailable",
  "exception noproc",
  "signal shutdown",
  "signal killed",
]);

/** A task's crash and `Task.await` each wrap a failure as `{Reason, Details}`. */
const MAX_WRAPPERS = 6;

/** Whether a function's error or exit reason says that a call of its own has met an outage. */
export function isOutageOfNextHop<T>(reader: ReasonReader<T>, reason: T): boolean {
  let inner: T | undefined = reason;
  for (let depth = 0; inner !== undefined && depth <= MAX_WRAPPERS; depth++) {
    const ofPool = reader.poolReason(inner);
    if (ofPool !== undefined) return POOL_OUTAGES.has(firstAtoms(reader, ofPool));
    if (ERPC_OUTAGES.has(firstAtoms(reader, inner))) return true;
    inner = reader.element(inner, 0);
  }
  return false;
}

/** Spells `a`, `{a, b}` and `{a, {b, _}}` as "a" or "a b". */
function firstAtoms<T>(reader: ReasonReader<T>, term: T): string {
  const first = reader.element(term, 0);
  if (first === undefined) return reader.atom(term) ?? "";

  const tag = reader.atom(first);
  const second = tag === undefined ? undefined : reader.element(term, 1);
  return second === undefined ? "" : `${tag} ${reader.atom(reader.element(second, 0) ?? second)}`;
}
