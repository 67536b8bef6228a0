import { type Reference, type Term, Tuple } from "@isthmus/etf";
import type { IsthmusError } from "@isthmus/wire";
import { type References, referenceNumber } from "./identifiers.ts";
import { replyTagNumber } from "./reply-tag.ts";

/** A call that waits for its reply. */
export interface PendingReply {
  readonly arrived: (reply: Term) => void;
  /** Called if the reply has arrived but cannot be delivered, for example because it exceeds a limit. */
  readonly refused: (error: IsthmusError) => void;
}

/**
 * The pending calls of one process. Replies usually arrive at an alias, but nodes that do not support aliases
 * reply to the pid. This class intercepts those replies.
 */
export class Replies {
  readonly #references: References;
  /** The pending calls, keyed by the number of the reference in the reply's tag. */
  readonly #expected = new Map<number, PendingReply>();

  constructor(references: References) {
    this.#references = references;
  }

  /**
   * Registers a pending call, which receives the reply that is tagged with `ref` or `[alias | ref]`. The call
   * stays registered until you call {@link Replies.forget}.
   */
  expect(ref: Reference, call: PendingReply): void {
    this.#expected.set(referenceNumber(ref), call);
  }

  forget(ref: Reference): void {
    this.#expected.delete(referenceNumber(ref));
  }

  /** @returns whether the message was an expected reply */
  take(message: Term): boolean {
    if (this.#expected.size === 0 || !(message instanceof Tuple) || message.size !== 2) return false;
    const [tag, reply] = message.elements as readonly [Term, Term];
    const call = this.#expected.get(replyTagNumber(tag, this.#references));
    call?.arrived(reply);
    return call !== undefined;
  }

  /**
   * Fails the call whose reply could not be delivered.
   * @returns whether a call was waiting for the reply with this reference
   */
  refuse(ref: Reference, error: IsthmusError): boolean {
    const call = this.#expected.get(this.#references.number(ref));
    call?.refused(error);
    return call !== undefined;
  }
}
