// Our own node answers a denied request to run a function with `undef`, as a BEAM would. It decodes only
// small terms, and would answer a large request with `system_limit`, which tells the caller to try again. So
// it gets such a request without its arguments.

import { SIGNAL, Signal } from "@isthmus/core/channel";
import { atom, encode, type Term } from "@isthmus/etf";
import { OWN_TERMS } from "../own/own-terms.ts";
import { peekArguments } from "./peek-call.ts";

/** The caller sees this in the stack trace, in place of each argument. */
const OMITTED = atom("...");
const USER = atom("user");
const MAX_ARITY = 255;
/** No term of this size can exceed any of `OWN_TERMS`. */
const SMALL_BYTES = OWN_TERMS.maxBignumBytes;

/** Returns a request for the same function that our own node can always decode. */
export function withoutLargeArguments(request: Signal): Signal {
  const { kind, bytes, bodyStart, bodyEnd, optionsStart, optionsEnd } = request;
  const args = bodyEnd - bodyStart > SMALL_BYTES ? peekArguments(request) : undefined;
  if (args === undefined || args.count < 0 || args.count > MAX_ARITY) return request;

  // For `rex`, the group leader follows the arguments. For `erpc`, the end of the list around them does.
  const rest: Term[] = [new Array<Term>(args.count).fill(OMITTED)];
  if (kind === SIGNAL.SEND) rest.push(USER);
  else if (args.start > bodyStart) rest.push([]);

  const options = bytes.subarray(optionsStart, optionsEnd);
  const head = bytes.subarray(bodyStart, args.start);
  const shortened = Buffer.concat([options, head, ...rest.map((term) => encode(term).subarray(1))]);
  return Object.assign(new Signal(), request, {
    bytes: shortened,
    isGathered: false,
    tokenEnd: 0,
    optionsStart: 0,
    optionsEnd: options.length,
    bodyStart: options.length,
    bodyEnd: shortened.length,
  });
}
