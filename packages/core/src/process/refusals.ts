import { type Reference, TermReader } from "@isthmus/etf";
import { tokenEnd } from "@isthmus/etf/raw";
import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import type { Signal } from "../channel/signal.ts";
import { coreError } from "../errors.ts";

/**
 * How many tokens to search for the reference of a call or reply. It is always near the start, as in
 * `{'$gen_call', {Pid, [[alias | Ref] | Label]}, Request}`.
 */
const FIRST_TOKENS = 10;
const REFUSED = /^(ETF_.+_LIMIT|ETF_TAG_UNKNOWN|FRAGMENT_LIMIT)$/;
const SMALL_TUPLE = 104;
const NEWER_REFERENCE = 90;

/**
 * Returns the error if it concerns a valid term that exceeds our limits or comes from a newer OTP release. Then only the message is
 * dropped, and the connection stays open.
 * @throws `error` when the term is not valid
 */
export function refusalOf(error: unknown): IsthmusError {
  if (isIsthmusError(error) && REFUSED.test(error.code)) return error;
  throw error;
}

/**
 * @throws IsthmusError `FRAGMENT_LIMIT` if only the first bytes of the message were kept, or the error in
 *   {@link Signal.refusal}
 */
export function checkComplete({ bodyStart, bodyEnd, missingBytes, refusal }: Signal): void {
  if (missingBytes === 0) return;
  if (refusal !== undefined) throw refusal;
  const bytes = bodyEnd - bodyStart + missingBytes;
  throw coreError(
    "FRAGMENT_LIMIT",
    `A message has ${bytes} bytes, more than there was room for. Send it in parts, or raise maxFragmentBytes.`,
    { context: { bytes } },
  );
}

/** Whether a message is a call, `{Label, {Pid, Tag}, Request}`. */
export function isCall({ bytes, bodyStart, bodyEnd }: Signal): boolean {
  if (bytes[bodyStart] !== SMALL_TUPLE || bytes[bodyStart + 1] !== 3) return false;
  const from = tokenEnd(bytes, bodyStart + 2, bodyEnd);
  return bytes[from] === SMALL_TUPLE && bytes[from + 1] === 2;
}

/**
 * Returns the references near the start of a message. That is where a call has its monitor's reference, and a
 * reply has the reference of its request.
 */
export function firstReferences({ bytes, bodyStart, bodyEnd, atomRefs }: Signal): Reference[] {
  const found: Reference[] = [];
  const reader = new TermReader();
  let at = bodyStart;
  for (let i = 0; i < FIRST_TOKENS && at < bodyEnd; i++) {
    const next = tokenEnd(bytes, at, bodyEnd);
    if (next < 0 || next > bodyEnd) break;
    if (bytes[at] === NEWER_REFERENCE) {
      reader.reset(bytes, at, next, atomRefs);
      found.push(reader.reference());
    }
    at = next;
  }
  return found;
}
