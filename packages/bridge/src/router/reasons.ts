import { TermBody } from "@isthmus/core/channel";
import { type Atom, atom } from "@isthmus/etf";
import type { Outcome } from "../tracing/span.ts";

/** An exit reason that the bridge makes itself. */
export class Reason extends TermBody {
  readonly atom: Atom;
  /** Of a call that ends with it. */
  readonly outcome: Outcome;

  constructor(name: Outcome) {
    super();
    this.outcome = name;
    this.atom = atom(name);
    this.of(this.atom);
  }
}

export const NOPROC = new Reason("noproc");
export const NOCONNECTION = new Reason("noconnection");
/** Replaces an answer or an exit reason that was denied. */
export const REFUSED = new Reason("refused");
export const SYSTEM_LIMIT = new Reason("system_limit");
