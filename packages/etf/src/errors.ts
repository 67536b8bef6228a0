import {
  codesOf,
  type ErrorFacts,
  type ErrorOf,
  IsthmusError,
  newError,
} from "@isthmus/wire/errors/internal";

/**
 * The codes that this package throws. For invalid input, `context.offset` is the index of the offending byte.
 */
export const ETF_ERRORS = {
  ETF_TRUNCATED: {
    meaning: "The input ends in the middle of a term.",
    advice: "Pass the complete term.",
  },
  ETF_VERSION: {
    meaning: "The first byte is not 131, the version byte of the external term format.",
    advice: "Pass the output of `term_to_binary`.",
  },
  ETF_TRAILING_BYTES: {
    meaning: "The input has extra bytes after the term.",
    advice: "Use `decodePrefix` if the input may contain more than one term.",
  },
  ETF_TAG_UNKNOWN: {
    meaning: "A term's type tag is unknown, or is not allowed at that position.",
    advice: "Check the program that encoded the term. If it runs a newer OTP release, upgrade this package.",
  },
  ETF_MALFORMED: {
    meaning:
      "Part of the encoded term is invalid, or the input is not a `Buffer`, a `Uint8Array` or an `ArrayBuffer`.",
    advice: "Check the program that encoded the term, and pass the bytes unchanged.",
  },
  ETF_ATOM_INVALID: {
    meaning: "An atom is too long, is not valid UTF-8, or refers to an atom cache entry that does not exist.",
    advice:
      "Use a different name. If the error occurred while decoding, check the program that encoded the term.",
  },
  ETF_DUPLICATE_KEY: {
    meaning: "A map has the same key twice.",
    advice:
      "Remove one of the two entries. If the error occurred while decoding, check the program that encoded the term.",
  },
  ETF_COMPRESSED_INVALID: {
    meaning: "A compressed term is corrupt, or does not expand to the size that its header declares.",
    advice: "Check the sender.",
  },
  ETF_ZLIB_MISSING: {
    meaning: "A term is compressed, or is to be compressed, in a runtime without zlib, such as a browser.",
    advice:
      "Pass `inflate` to `decode`, or `deflate` to `encode`. The packages pako and fflate have such functions.",
  },
  ETF_DEPTH_LIMIT: {
    meaning: "A term is nested deeper than `maxDepth`.",
    advice:
      "Flatten the term. If you call the codec yourself, you can raise the limit. When encoding, check that the term does not contain itself.",
  },
  ETF_ELEMENTS_LIMIT: {
    meaning: "A term has more than `maxElements` elements.",
    advice: "Split the term. If you call the codec yourself, you can raise the limit.",
  },
  ETF_BIGNUM_LIMIT: {
    meaning: "An integer is larger than `maxBignumBytes`.",
    advice: "Send the number as a binary. If you call the codec yourself, you can raise the limit.",
  },
  ETF_INFLATED_LIMIT: {
    meaning: "A compressed term expands to more than `maxInflatedBytes`.",
    advice: "Split the term. If you call the codec yourself, you can raise the limit.",
  },
  ETF_MEMORY_LIMIT: {
    meaning: "A large term does not fit into what is left of the program's heap.",
    advice: "Send less at once, or start Node.js with a higher `--max-old-space-size`.",
  },
  ETF_UNEXPECTED_TERM: {
    meaning: "The next term does not have the requested type.",
    advice: "Use `TermReader.term`, which reads a term of any type, or reject the message.",
  },
  ETF_NUMBER_UNSAFE: {
    meaning: "An integer given as a `number` is beyond 2^53, so it may have been rounded.",
    advice: "Use a `bigint`, or `new Float(value)`.",
  },
  ETF_UNREPRESENTABLE: {
    meaning: "A value is not a term, or the receiver cannot decode it.",
    advice:
      "Build the term with the constructors in `@isthmus/etf`, or with `toTerm` from `@isthmus/client`. If the receiving node is too old to decode the term, upgrade that node.",
  },
  ETF_SIZE_LIMIT: {
    meaning: "A term or a part of it is too large to encode or to forward.",
    advice: "Split the term.",
  },
  ETF_TEXT_INVALID: {
    meaning: "The text passed to `parseTerm` is not a valid literal.",
    advice: "Correct the text at the line and column that the message gives.",
  },
  ETF_CONVERSION: {
    meaning: "The `erlang_js` adapter cannot convert a value.",
    advice: "Convert the value to plain data or to a term first.",
  },
} satisfies ErrorFacts;

/** The codes of {@link ETF_ERRORS}. */
export const ETF_ERROR_CODES = /* @__PURE__ */ codesOf(ETF_ERRORS);

/** A code of {@link ETF_ERROR_CODES}. */
export type EtfErrorCode = keyof typeof ETF_ERRORS;

export const etfError: ErrorOf<EtfErrorCode> = newError;

/** Creates an error for invalid input, and adds the byte offset to its message and context. */
export function errorAt(code: EtfErrorCode, message: string, offset: number, cause?: unknown): IsthmusError {
  return new IsthmusError(code, `${message} (at byte ${offset})`, { context: { offset }, cause });
}

export function truncatedAt(offset: number): IsthmusError {
  return errorAt("ETF_TRUNCATED", "The input ends in the middle of a term. Pass the complete term.", offset);
}
