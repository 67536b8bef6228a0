import { isMap } from "node:util/types";
import { inspectTerm, kindOf, type Term, TermMap, Tuple } from "@isthmus/etf";
import { IsthmusError, isIsthmusError } from "@isthmus/wire";
import type { Request } from "./requests.ts";

/** Longer terms are kept out of logs. */
const MAX_LENGTH = 200;
const ELIXIR = { syntax: "elixir", maxLength: MAX_LENGTH } as const;
/** Errors of the other side, which say nothing about what was sent. */
const FAILED_THERE: ReadonlySet<string> = new Set(["CALL_EXIT", "RPC_FAILED"]);

/**
 * The error of a request as the program gets it: its stack has the caller's line, and its message what was sent. A long term in
 * its context can be read, but no logger prints it.
 */
export function explained(error: unknown, request: Request): unknown {
  if (!isIsthmusError(error)) return error;
  const message = FAILED_THERE.has(error.code)
    ? `${error.message} ${sentText(request, error.message)}`
    : error.message;
  const { code, cause } = error;
  return new IsthmusError(code, message, {
    ...(cause === undefined ? {} : { cause }),
    context: brief(error.context),
  });
}

function sentText({ kind, sent }: Request, reason: string): string {
  const text = source(sent);
  const short = text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}...` : text;
  // the function that got it has no clause for it
  const advice = /function.clause/i.test(reason) ? adviceFor(kind, sent) : "";
  return `${kind === "function" ? "The arguments were" : "Sent was"} ${short}.${advice}`;
}

/** A term as Elixir reads it. A list of numbers stays one, although Elixir may print it as text. */
function source(term: Term): string {
  if (Array.isArray(term)) return `[${sources(term)}]`;
  return term instanceof Tuple ? `{${sources(term.elements)}}` : inspectTerm(term, ELIXIR);
}

function sources(terms: readonly Term[]): string {
  return terms.slice(0, MAX_LENGTH).map(source).join(", ");
}

/** What a program in JavaScript mostly means when Elixir does not understand it. */
function adviceFor(kind: Request["kind"], sent: Term): string {
  const parts = sent instanceof Tuple ? sent.elements.slice(1) : Array.isArray(sent) ? (sent as Term[]) : [];
  if (kind !== "function" && parts.length === 1 && Array.isArray(parts[0]))
    return " Arguments follow the name without an array: call(name, 1, 2).";
  const texts = parts.filter((part) => typeof part === "string" && /^[a-z_]\w{0,60}$/.test(part));
  if (texts.length > 0) {
    const shown = texts.slice(0, 3).map((text) => `"${text}"`);
    return ` If ${shown.join(" or ")} is an atom there, write atom(${shown.length === 1 ? shown[0] : "text"}).`;
  }
  return parts.some((part) => part instanceof TermMap)
    ? " If the object is a keyword list or a struct there, write keyword(object) or struct(name, object)."
    : "";
}

/** The context of an error with long values that are not enumerable. */
export function brief(context: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  const copy = {};
  for (const [name, value] of Object.entries(context))
    Object.defineProperty(copy, name, {
      value,
      enumerable: !isLong(value),
      configurable: true,
      writable: true,
    });
  return copy;
}

/** Looks only at the start of a value, which may have millions of parts. */
function isLong(value: unknown): boolean {
  let left = MAX_LENGTH;
  const fits = (part: unknown): boolean => {
    if (typeof part !== "object" || part === null) left -= String(part).length + 1;
    else if (!Array.isArray(part) && !isMap(part) && kindOf(part) !== undefined)
      left -= inspectTerm(part as Term, { maxLength: MAX_LENGTH }).length;
    else if (--left >= 0)
      for (const one of Symbol.iterator in part ? (part as Iterable<unknown>) : Object.entries(part))
        if (!fits(one)) return false;
    return left >= 0;
  };
  return !fits(value);
}
