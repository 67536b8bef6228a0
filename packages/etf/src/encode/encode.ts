import { constants, deflateSync } from "node:zlib";
import { etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import { LocalTerm } from "../terms/scalars.ts";
import { TermWriter, type TermWriterOptions } from "./term-writer.ts";

/** Options for compression, the nesting limit, and which OTP release's format to write. */
export interface EncodeOptions {
  /**
   * Compresses the term with zlib if that makes it smaller. Pass true for level 6, or a level from 1 to 9.
   * The default is false.
   */
  readonly compressed?: boolean | number;
  /**
   * Writes the same format as `term_to_binary/1` in the given OTP release. OTP 25 and older use Latin-1 atoms and the
   * short port format where possible. Every release can read the old and the new format. The default is the new format.
   */
  readonly otpRelease?: number;
  /** The maximum nesting depth. A deeper term fails with `ETF_DEPTH_LIMIT`. The default is 1,000,000. */
  readonly maxDepth?: number;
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

let shared: TermWriter | undefined;

/**
 * Encodes a term as `term_to_binary` does. The result starts with the version byte 131.
 * @throws IsthmusError the codes of {@link TermWriter.term}
 */
export function encode(term: Term, options?: EncodeOptions): Buffer {
  if (term instanceof LocalTerm) return Buffer.concat([Buffer.from([VERSION, LOCAL_EXT]), term.bytes]);
  if (options?.otpRelease !== undefined || options?.maxDepth !== undefined) {
    return finish(new TermWriter(writerOptions(options)), term, options);
  }
  // Remove the shared writer from its variable while we use it, because a getter in the term could call `encode` again.
  const writer = shared ?? new TermWriter({ slabBytes: SHARED_BYTES });
  shared = undefined;
  const bytes = finish(writer, term, options);
  if (writer.bytes.length === SHARED_BYTES) shared = writer;
  return bytes;
}

function finish(writer: TermWriter, term: Term, options: EncodeOptions | undefined): Buffer {
  writer.u8(VERSION);
  writer.term(term);
  const plain = writer.take();
  const compressed = options?.compressed ?? false;
  if (compressed === false) return plain;
  return compress(plain, compressed === true ? constants.Z_DEFAULT_COMPRESSION : compressed);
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

function compress(plain: Buffer, level: number): Buffer {
  if (level !== -1 && !(Number.isInteger(level) && level >= 1 && level <= 9)) {
    throw etfError(
      "ETF_UNREPRESENTABLE",
      `The compression level is ${level}, but must be an integer from 1 to 9.`,
    );
  }
  const packed = deflateSync(plain.subarray(1), { level });
  // Like a BEAM, use the compressed form only if it is smaller.
  if (packed.length + 6 >= plain.length) return plain;
  const head = Buffer.from([VERSION, COMPRESSED, 0, 0, 0, 0]);
  head.writeUInt32BE(plain.length - 1, 2);
  return Buffer.concat([head, packed]);
}
