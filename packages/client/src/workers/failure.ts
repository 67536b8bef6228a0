import { inspect } from "node:util";
import { crashReason, describe } from "@isthmus/core/internal";
import { atom, type Term, tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";

const DETAILS = atom("$error");
const JS_ERROR = atom("js_error");
const NIL = atom("nil");
const MAX_TEXT = 16_384;

/** Describes what a handler has thrown, for its caller and for Elixir's `Logger`. */
export class HandlerFailure {
  /** The caller's exit reason, such as `{js_error, Message}`. */
  readonly reason: Term;
  /** The error's stack, followed by those of its causes. */
  readonly text: string;
  readonly #name: Term;
  readonly #code: Term;
  /** Whether the handler has chosen its exit reason with `raise`. */
  readonly #isRaised: boolean;

  constructor(error: unknown) {
    const isRaised = isIsthmusError(error) && error.code === "RAISED";
    const { name, code, message } = (isRaised ? {} : Object(error)) as Record<string, unknown>;
    const isPlainObject = !isRaised && Object(error) === error && typeof message !== "string";
    this.reason = crashReason(isPlainObject ? inspect(error, { breakLength: Infinity }) : error);
    this.#isRaised = isRaised;
    this.text = isRaised ? describe(this.reason) : bounded(traceOf(error));
    this.#name = typeof name === "string" ? bounded(name) : NIL;
    this.#code =
      typeof code === "string" ? bounded(code) : Number.isSafeInteger(code) ? (code as number) : NIL;
  }

  /**
   * The reason for a caller that can make an `Isthmus.Worker.Error` of it. The caller logs it if we could
   * not.
   */
  withDetails(isLogged: boolean): Term {
    return tuple(DETAILS, this.reason, this.#name, this.#code, this.text, atom(String(isLogged)));
  }

  /**
   * The reason for a caller in another cluster. It has only the error's name and code, because a message or a
   * cause often holds a secret, such as a database's URL.
   */
  throughBridge(wantsDetails: boolean): Term {
    const reason = this.#isRaised ? this.reason : tuple(JS_ERROR, this.#name === NIL ? "Error" : this.#name);
    return wantsDetails ? tuple(DETAILS, reason, this.#name, this.#code, NIL, true) : reason;
  }
}

/**
 * The stacks of an error and its causes. Other properties are left out, because they often hold a request
 * with its secrets.
 */
function traceOf(error: unknown, depth = 0): string {
  const { stack, cause } = Object(error) as Partial<Error>;
  if (typeof stack !== "string") return inspect(error);
  return cause === undefined || depth === 3 ? stack : `${stack}\nCaused by: ${traceOf(cause, depth + 1)}`;
}

function bounded(text: string): string {
  return text.slice(0, MAX_TEXT).toWellFormed();
}
