import { type Term, tuple } from "@isthmus/etf";
import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import type { BodySource } from "../channel/frame-writer.ts";
import { coreError } from "../errors.ts";
import { JS_ERROR, NOCATCH } from "./atoms.ts";
import { EncodedBody } from "./bodies.ts";
import { describeSafely } from "./error-text.ts";
import { contextWith } from "./term-shape.ts";

/** The exit reason of a process, encoded once for all remote links and monitors. */
export class ExitReason {
  readonly term: Term;
  #body: BodySource | undefined;

  constructor(term: Term) {
    this.term = term;
  }

  /**
   * The encoded reason. A process must be able to exit with any reason, so a reason that cannot be encoded is
   * replaced with `{js_error, Message}`.
   */
  get body(): BodySource {
    try {
      this.#body ??= new EncodedBody(this.term);
    } catch (error) {
      this.#body = new EncodedBody(jsError(error));
    }
    return this.#body;
  }
}

/** The class of an Erlang exception. */
export type RaiseClass = "throw" | "error" | "exit";

/**
 * Raises an exception like Erlang's `throw/1`, `error/1` or `exit/1`. Use it in functions passed to
 * `ProcessTable.expose`, and in the handlers of processes and servers. In a process's handler, it makes the
 * process exit with this reason.
 * @throws IsthmusError `RAISED`, always
 */
export function raise(raiseClass: RaiseClass, reason: Term): never {
  throw coreError("RAISED", `${raiseClass}: ${describeSafely(reason, {})}`, {
    context: contextWith({ reason }, { class: raiseClass }),
  });
}

/**
 * Converts a thrown value to an Erlang class and reason. An error from {@link raise} carries its own class
 * and reason. Anything else becomes an `error` with the reason `{js_error, Message}`.
 */
export function raisedBy(error: unknown): { readonly class: RaiseClass; readonly reason: Term } {
  if (isIsthmusError(error) && error.code === "RAISED") {
    const { class: raiseClass, reason } = (error as IsthmusError).context;
    return { class: raiseClass as RaiseClass, reason: reason as Term };
  }
  return { class: "error", reason: jsError(error) };
}

/** Returns the exit reason that a BEAM would give a process whose code threw `error`. */
export function crashReason(error: unknown): Term {
  const raised = raisedBy(error);
  switch (raised.class) {
    case "exit":
      return raised.reason;
    case "throw":
      return tuple(tuple(NOCATCH, raised.reason), []);
    case "error":
      return isIsthmusError(error) && error.code === "RAISED" ? tuple(raised.reason, []) : raised.reason;
  }
}

/** Builds `{js_error, Message}` from the first 1000 characters of an error's message. */
function jsError(error: unknown): Term {
  // Do not use `instanceof`, which fails for an error from another realm, such as a `vm` context.
  const { message = error } = Object(error) as Partial<Error>;
  return tuple(JS_ERROR, String(message).slice(0, 1000).toWellFormed());
}
