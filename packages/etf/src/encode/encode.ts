import { pin, zlib } from "#platform";
import { etfError } from "../errors.ts";
import { ownCopy } from "../own-copy.ts";
import type { Term } from "../term.ts";
import { LocalTerm } from "../terms/scalars.ts";
import { TermWriter, type TermWriterOptions } from "./term-writer.ts";

/** Options for compression, the nesting limit, and which OTP release's format to write. */
export interface EncodeOptions {
  /**
   * Compresses the term with zlib if that makes it smaller. Pass true for level 6, or a level from 1 to 9.
   * The default is false.
   */
  readonly compressed?: boolean | number | undefined;
  /**
   * Compresses to the zlib format, such as `deflate` from pako or `zlibSync` from fflate. A browser needs
   * this for `compressed`. The default is `node:zlib`.
   */
  // biome-ignore lint/suspicious/noExplicitAny: each library has its own type for the levels 1 to 9
  readonly deflate?: ((bytes: Uint8Array, options: { level: any }) => Uint8Array) | undefined;
  /**
   * Writes the same format as `term_to_binary/1` in the given OTP release. OTP 25 and older use Latin-1 atoms
   * and the short port format where possible. Every release can read the old and the new format. The default
   * is the new format.
   */
  readonly otpRelease?: number | undefined;
  /** The maximum nesting depth. A deeper term fails with `ETF_DEPTH_LIMIT`. The default is 1,000,000. */
  readonly maxDepth?: number | undefined;
}

const VERSION = 131;
const COMPRESSED = 80;
const LOCAL_EXT = 121;
/**
 * The size of the buffer that small encoded terms share, like Node's own buffer pool. A larger term gets its
 * own buffer.
 */
const SHARED_BYTES = 8 * 1024;
const LAST_OLD_RELEASE = 25;
const DEFAULT_LEVEL = 6;

let shared: TermWriter | undefined;
/** The last shared buffer that was protected from being transferred. */
let pinned: Buffer | undefined;

/**
 * Encodes a term as `term_to_binary` does. The result starts with the version byte 131. Like any small
 * `Buffer` in Node.js, a small result may share memory that cannot be transferred to another thread, so post
 * it without a transfer list.
 * @throws IsthmusError the codes of {@link TermWriter.term}
 */
export function encode(term: Term, options?: EncodeOptions): Buffer {
  if (term instanceof LocalTerm) return ownCopy(Uint8Array.of(VERSION, LOCAL_EXT), term.bytes);
  if (options?.otpRelease !== undefined || options?.maxDepth !== undefined) {
    return finish(new TermWriter(writerOptions(options)), term, options);
  }
  // Remove the shared writer from its variable while we use it, because a getter in the term could call
  // `encode` again.
  const writer = shared ?? new TermWriter({ slabBytes: SHARED_BYTES });
  shared = undefined;
  const bytes = finish(writer, term, options);
  if (writer.bytes.length !== SHARED_BYTES) return bytes;
  shared = writer;
  // Transferring a shared buffer to another thread would empty all the other results in it.
  if (writer.bytes !== pinned && !pin(writer.bytes)) return ownCopy(bytes);
  pinned = writer.bytes;
  return bytes;
}

function finish(writer: TermWriter, term: Term, options: EncodeOptions | undefined): Buffer {
  writer.u8(VERSION);
  writer.term(term);
  const plain = writer.take();
  const compressed = options?.compressed ?? false;
  if (compressed === false) return plain;
  return compress(
    plain,
    compressed === true || compressed === -1 ? DEFAULT_LEVEL : compressed,
    options?.deflate,
  );
}

function writerOptions(options: EncodeOptions): TermWriterOptions {
  const old = options.otpRelease !== undefined && options.otpRelease <= LAST_OLD_RELEASE;
  return {
    slabBytes: 1024,
    latin1Atoms: old,
    shortPorts: old,
    ...(options.maxDepth === undefined ? {} : { maxDepth: options.maxDepth }),
  };
}

function compress(plain: Buffer, level: number, deflate = zlib?.deflate): Buffer {
  if (!(Number.isInteger(level) && level >= 1 && level <= 9)) {
    throw etfError(
      "ETF_UNREPRESENTABLE",
      `The compression level is ${level}, but must be an integer from 1 to 9.`,
    );
  }
  if (deflate === undefined)
    throw etfError(
      "ETF_ZLIB_MISSING",
      "This runtime has no zlib. Pass the option deflate together with compressed.",
    );
  const packed = deflate(plain.subarray(1), { level });
  // Like a BEAM, use the compressed form only if it is smaller.
  if (packed.length + 6 >= plain.length) return plain;
  const size = plain.length - 1;
  return ownCopy(Uint8Array.of(VERSION, COMPRESSED, size >>> 24, size >>> 16, size >>> 8, size), packed);
}
