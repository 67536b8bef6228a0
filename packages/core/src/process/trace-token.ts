import { type Pid, type Term, Tuple, tuple } from "@isthmus/etf";

/**
 * The `seq_trace` token of a process, `{Flags, Label, Serial, From, LastSerial}`. The process adopts the
 * token of each message that it receives, and attaches it to the messages that it sends. A message without a
 * token clears the process's token.
 */
export class TraceToken {
  #token: Tuple | undefined;
  #clock = 0;
  #last = 0;

  get term(): Tuple | undefined {
    return this.#token;
  }

  /**
   * Adopts the token of a received message, or a token that the application sets. Passing undefined clears
   * the token.
   */
  received(token: Term | undefined): void {
    const [flags, , serial] = token instanceof Tuple && token.size === 5 ? token.elements : [];
    if (typeof flags !== "number" || typeof serial !== "number") {
      this.#token = undefined;
      return;
    }
    this.#token = token as Tuple;
    this.#last = serial;
    if (serial > this.#clock) this.#clock = serial;
  }

  /**
   * Returns the token for a signal that `from` is about to send, or undefined if the process has no token.
   */
  next(from: Pid): Tuple | undefined {
    if (this.#token === undefined) return undefined;
    const [flags, label] = this.#token.elements as [Term, Term];
    this.#clock++;
    this.#token = tuple(flags, label, this.#clock, from, this.#last);
    return this.#token;
  }
}

/** Whether the token's label is a small integer, which every node can read. */
export function hasSmallLabel({ elements }: Tuple): boolean {
  const label = elements[1];
  return typeof label === "number" && Math.abs(label) < 2 ** 27;
}
