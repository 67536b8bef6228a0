// The two ways in which an application's term becomes the body of a signal. Either way, the term is encoded
// before the application's call returns, so errors are thrown at once and later changes have no effect.

import { encode, type Term, type TermWriter } from "@isthmus/etf";
import type { BodySource } from "../channel/frame-writer.ts";

/** A term that is encoded immediately, to be sent later. It cannot use a connection's atom cache. */
export class EncodedBody implements BodySource {
  readonly #bytes: Buffer;

  constructor(term: Term) {
    this.#bytes = encode(term);
  }

  writeTo(out: TermWriter): void {
    out.copy(this.#bytes, 1, this.#bytes.length);
  }
}

/**
 * A term that is encoded straight into a connection's frame, with that connection's atom cache. Its binaries
 * are copied, because the application may reuse them as soon as `send` returns.
 */
export class DirectBody implements BodySource {
  /** The term, for as long as its signal is being written. */
  term: Term = false;

  writeTo(out: TermWriter): void {
    out.copiesBinaries = true;
    try {
      out.term(this.term);
    } catch (error) {
      // The writer refers to an unfinished term until it finishes another one. The frame is discarded anyway.
      out.term(false);
      throw error;
    } finally {
      out.copiesBinaries = false;
    }
  }
}
