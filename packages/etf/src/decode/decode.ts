import { allocate, BufferView, isAnyArrayBuffer, isBuffer } from "#platform";
import { errorAt, etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import type { Atom } from "../terms/atom.ts";
import { LocalTerm } from "../terms/scalars.ts";
import type { TermBuilder } from "./term-builder.ts";
import { TermReader, type TermReaderOptions } from "./term-reader.ts";

/** The limits for decoding, and options for input that is normally rejected. */
export interface DecodeOptions extends TermReaderOptions {
  /**
   * Decodes LOCAL_EXT (`term_to_binary(T, [local])`) as an opaque {@link LocalTerm}. By default this tag is
   * rejected.
   */
  readonly local?: boolean | undefined;
  /** The atoms that ATOM_CACHE_REF refers to. */
  readonly atomRefs?: readonly Atom[] | undefined;
  /** Makes the binaries and maps. @internal */
  readonly builder?: TermBuilder | undefined;
}

const VERSION = 131;
const LOCAL_EXT = 121;

let shared = /* @__PURE__ */ new TermReader();

/**
 * Decodes the output of `term_to_binary`, which is the version byte 131 followed by one term. The term may be
 * compressed.
 * @throws IsthmusError `ETF_VERSION`, `ETF_TRAILING_BYTES`, and the codes of {@link TermReader.term}
 */
export function decode(input: Uint8Array | ArrayBufferLike, options?: DecodeOptions): Term {
  const bytes = bufferOf(input);
  const { term, used } = decodePrefix(bytes, options);
  if (used < bytes.length) {
    throw errorAt(
      "ETF_TRAILING_BYTES",
      `${bytes.length - used} extra bytes follow the term. Use decodePrefix if the input may contain more than one term.`,
      used,
    );
  }
  return term;
}

/**
 * Decodes the term at the start of `bytes`, and also returns the number of bytes that it used, like
 * `binary_to_term(Bytes, [used])`. The input must start with the version byte 131.
 * @throws IsthmusError the same errors as {@link decode}
 */
export function decodePrefix(
  input: Uint8Array | ArrayBufferLike,
  options?: DecodeOptions,
): { term: Term; used: number } {
  const buffer = bufferOf(input);
  if (buffer.length === 0) throw errorAt("ETF_TRUNCATED", "The input is empty. Pass a complete term.", 0);
  if (buffer[0] !== VERSION) {
    throw errorAt(
      "ETF_VERSION",
      `The first byte is ${buffer[0]}, but an encoded term starts with ${VERSION}. Pass the output of term_to_binary.`,
      0,
    );
  }
  if (options?.local === true && buffer[1] === LOCAL_EXT) {
    return { term: new LocalTerm(buffer.subarray(2)), used: buffer.length };
  }
  const isPlain = options === undefined || Object.keys(options).every((name) => name === "builder");
  const decoder = isPlain ? shared : new TermReader(options);
  decoder.reset(buffer, 1, buffer.length, options?.atomRefs);
  decoder.builder = options?.builder;
  try {
    return { term: decoder.term(), used: decoder.offset };
  } catch (error) {
    // Replace the shared reader, because it may still hold on to partly decoded terms.
    if (decoder === shared) shared = new TermReader();
    throw error;
  } finally {
    decoder.reset(NONE, 0, 0);
  }
}

function bufferOf(input: Uint8Array | ArrayBufferLike): Buffer {
  if (isBuffer(input)) return input;
  if (ArrayBuffer.isView(input)) return new BufferView(input.buffer, input.byteOffset, input.byteLength);
  if (isAnyArrayBuffer(input)) return new BufferView(input, 0, input.byteLength);
  const advice = typeof input === "string" ? ' For Base64, use Buffer.from(text, "base64").' : "";
  throw etfError("ETF_MALFORMED", `The input must be a Buffer, a Uint8Array or an ArrayBuffer.${advice}`);
}

const NONE = /* @__PURE__ */ allocate(0);
