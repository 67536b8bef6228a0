import { FLAG } from "@isthmus/dist-handshake";
import type { Atom, Term, TermWriter } from "@isthmus/etf";
import type { TermTarget } from "@isthmus/etf/raw";
import type { BodySource } from "./frame-writer.ts";

/**
 * Supplies a term as the body of a signal. To avoid allocations, keep one instance and call
 * {@link TermBody.of} for each signal.
 */
export class TermBody implements BodySource {
  #term: Term = false;

  /** Sets the term that the next `writeTo` encodes. */
  of(term: Term): this {
    this.#term = term;
    return this;
  }

  writeTo(out: TermWriter): void {
    out.term(this.#term);
  }
}

/** The node that receives a body. In practice this is a `Connection`. */
export interface Recipient {
  readonly peer: Atom;
  /** The capability flags that both nodes announced in the handshake. */
  readonly flags: bigint;
  /** Cached result of {@link targetOf}, which is called for each message. */
  target?: TermTarget | undefined;
}

/** Describes which terms the node at the other end of a connection can decode. */
export function targetOf(recipient: Recipient): TermTarget {
  recipient.target ??= {
    node: recipient.peer,
    wide: (recipient.flags & FLAG.V4_NC) !== 0n,
    records: (recipient.flags & FLAG.NATIVE_RECORDS) !== 0n,
    atomCache: (recipient.flags & FLAG.DIST_HDR_ATOM_CACHE) !== 0n,
  };
  return recipient.target;
}
