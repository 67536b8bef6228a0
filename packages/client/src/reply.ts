import { Atom, inspectTerm, type Term, Tuple } from "@isthmus/etf";
import { clientError } from "./errors.ts";
import { brief } from "./explained.ts";
import { fromReceived, type TextOptions } from "./values/from-term.ts";
import { originOf } from "./values/memory.ts";
import { PROFILES, type ProfileName } from "./values/profile.ts";
import { toTerm } from "./values/to-term.ts";

/** The value in a reply `{:ok, value}`. */
export type OkOf<Reply> = 0 extends 1 & Reply // only for `any`
  ? Reply
  : Reply extends readonly ["ok", infer Value]
    ? Value
    : Reply extends readonly ["error", unknown] | "error"
      ? never
      : Reply;

/**
 * For each reply `"error"` of this turn of the event loop, in order, whether it was a text: a string does not remember whether it was
 * an atom, and `ok(await ...)` runs in the same turn. Later, `ok("error")` fails.
 */
const areTexts: boolean[] = [];

/**
 * The value of a reply `{:ok, value}`; `{:error, reason}` and `:error` are thrown. Other replies are returned, also a list
 * `[:ok, 1]` and the text `"error"`.
 * @example `const order = ok(await orders.call("get", 42))`
 * @throws IsthmusError `ERROR_REPLY`, with `context.reason`
 */
export function ok<Reply>(reply: Reply): OkOf<Reply> {
  const tag = tagOf(reply);
  if (tag === "ok") return (reply as unknown[])[1] as OkOf<Reply>;
  if (tag !== "error") return reply as OkOf<Reply>;
  const reason = Array.isArray(reply) ? reply[1] : undefined;
  const text =
    reply === "error" ? ":error" : inspectTerm(toTerm(reply), { syntax: "elixir", maxLength: 200 });
  throw clientError(
    "ERROR_REPLY",
    `The other side replied ${text}. Handle this reason, or correct the request.`,
    { context: brief({ reason }) },
  );
}

function tagOf(reply: unknown): unknown {
  if (reply === "error") return areTexts.shift() === true ? undefined : reply;
  if (!Array.isArray(reply) || reply.length !== 2) return undefined;
  const origin = originOf(reply);
  if (origin === undefined) return reply[0];
  return origin instanceof Tuple && origin.elements[0] instanceof Atom ? reply[0] : undefined;
}

/** A reply as the program gets it: converted, and unwrapped if the profile says so. */
export async function readReply(term: Term, profile: ProfileName, options: TextOptions): Promise<unknown> {
  const value = await fromReceived(term, profile, options);
  const isText = value === "error" && !(term instanceof Atom);
  if (PROFILES[profile].unwrapsReplies) return isText ? value : ok(value);
  if (value === "error" && areTexts.push(isText) === 1) setImmediate(() => areTexts.splice(0));
  return value;
}
