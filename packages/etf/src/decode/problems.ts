import { errorAt } from "../errors.ts";
import type { TermLimits } from "../limits.ts";

// The errors that the decoder and the copier throw for invalid input. `at` is the index of the offending
// byte. The messages name no option, because the users of a client or a bridge cannot set those.

export function malformed(message: string, at: number): Error {
  return errorAt("ETF_MALFORMED", message, at);
}

export function invalidAtom(at: number): Error {
  return errorAt("ETF_ATOM_INVALID", "An atom is not valid UTF-8 or has more than 255 characters.", at);
}

export function unknownAtomRef(at: number): Error {
  return errorAt("ETF_ATOM_INVALID", "A term refers to an atom cache entry that does not exist.", at);
}

export function unknownTag(tag: number, at: number): Error {
  return errorAt(
    "ETF_TAG_UNKNOWN",
    `The term tag ${tag} is unknown, or is not allowed at this position.`,
    at,
  );
}

export function unexpected(wanted: string, tag: number, at: number): Error {
  return errorAt("ETF_UNEXPECTED_TERM", `Expected ${wanted}, but found a term with tag ${tag}.`, at);
}

export function duplicateKey(at: number): Error {
  return errorAt("ETF_DUPLICATE_KEY", "A map has the same key twice.", at);
}

export function tooDeep(limits: Pick<TermLimits, "maxDepth">, at: number): Error {
  return errorAt(
    "ETF_DEPTH_LIMIT",
    `A term is nested deeper than ${limits.maxDepth} levels. Flatten it.`,
    at,
  );
}

export function tooMany(limits: Pick<TermLimits, "maxElements">, at: number): Error {
  return errorAt(
    "ETF_ELEMENTS_LIMIT",
    `A term has more than ${limits.maxElements} elements. Split it into smaller terms.`,
    at,
  );
}

export function bignumTooLarge(length: number, limits: TermLimits, at: number): Error {
  return errorAt(
    "ETF_BIGNUM_LIMIT",
    `An integer has ${length} bytes, but the limit is ${limits.maxBignumBytes}. Send it as a binary.`,
    at,
  );
}

export function manyTermsCompressed(at: number): Error {
  return errorAt("ETF_COMPRESSED_INVALID", "Compressed data contains more than one term.", at);
}
