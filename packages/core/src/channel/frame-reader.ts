import { FLAG } from "@isthmus/dist-handshake";
import type { Atom } from "@isthmus/etf";
import { coreError } from "../errors.ts";
import { DistHeaderReader } from "./dist-header-reader.ts";
import { type FragmentLimits, Fragments } from "./fragments.ts";
import type { Signal } from "./signal.ts";
import { SignalReader } from "./signal-reader.ts";

const VERSION = 131;
const HEADER = 68;
const FIRST_FRAGMENT = 69;
const NEXT_FRAGMENT = 70;
/** The size of a fragment's fixed fields: the version, tag, sequence ID and fragment number. */
const FRAGMENT_START = 18;
/**
 * The maximum size of one atom in a distribution header. An entry consists of the slot, the length, and up to
 * 255 characters of UTF-8.
 */
const HEADER_ATOM_BYTES = 1 + 2 + 255 * 4;

/**
 * Whether a connection with these flags uses distribution headers. If not, it uses the older pass-through
 * framing.
 */
export function usesDistHeader(flags: bigint): boolean {
  return (flags & (FLAG.DIST_HDR_ATOM_CACHE | FLAG.FRAGMENTS)) !== 0n;
}

/** Decodes the frames of one connection into signals. */
export class FrameReader {
  readonly #signals: SignalReader;
  readonly #header: DistHeaderReader | undefined;
  readonly #fragments: Fragments;

  /**
   * @param peer the name of the node at the other end
   * @param flags the capability flags that both nodes announced
   */
  constructor(
    peer: Atom,
    flags: bigint,
    limits: {
      readonly fragments?: Partial<FragmentLimits>;
      /**
       * If a fragmented message is larger than this, only its first bytes are kept (see
       * {@link Signal.missingBytes}).
       */
      readonly maxMessageBytes?: number | undefined;
      /** Closes the connection when it uses too much of the shared memory budget ({@link FragmentRoom}). */
      readonly giveWay?: () => void;
      readonly address?: unknown;
    } = {},
  ) {
    this.#signals = new SignalReader(peer);
    const { maxMessageBytes, giveWay, address } = limits;
    const fragments = new Fragments(limits.fragments, maxMessageBytes, giveWay, address);
    this.#fragments = fragments;
    this.#header = usesDistHeader(flags)
      ? new DistHeaderReader((bytes) => fragments.cache(bytes))
      : undefined;
  }

  /**
   * Reads one frame, given without its length prefix. The caller must filter out ticks, which are empty
   * frames.
   * @returns the signal, which is valid until the next call, or undefined if more fragments must arrive first
   * @throws IsthmusError `FRAME_MALFORMED`, `FRAGMENT_LIMIT`, `CONTROL_MALFORMED`, `CONTROL_NOT_OWN`, or a
   *   code of `@isthmus/etf`
   */
  read(bytes: Buffer, start: number, end: number): Signal | undefined {
    const header = this.#header;
    if (header === undefined) {
      // Like a BEAM, we accept any value in the first byte.
      if (end - start < 3 || bytes[start + 1] !== VERSION) throw malformed(bytes, start);
      return this.#signals.read(bytes, start + 2, end, true);
    }
    if (end - start < 3 || bytes[start] !== VERSION) throw malformed(bytes, start);
    const kind = bytes[start + 1]!;
    if (kind === HEADER) {
      const control = header.read(bytes, start + 2, end);
      return this.#signals.read(bytes, control, end, false, header.atomRefs);
    }
    if ((kind !== FIRST_FRAGMENT && kind !== NEXT_FRAGMENT) || end - start < FRAGMENT_START)
      throw malformed(bytes, start);
    return this.#fragment(header, bytes, start, end, end - start);
  }

  /**
   * Reads the first bytes of an oversized frame of `length` bytes. They must include the control message.
   * @returns a signal with {@link Signal.missingBytes}
   * @throws IsthmusError with the same codes as `read`
   */
  readHead(head: Buffer, length: number): Signal {
    // Only an unfragmented message may be oversized. A BEAM's fragments are 64 KiB, so an oversized fragment
    // is a protocol error.
    if (this.#header !== undefined && head[1] !== HEADER) throw malformed(head, 0);
    const signal = this.read(head, 0, head.length) as Signal;
    signal.missingBytes += length - head.length;
    return signal;
  }

  /**
   * Called with the first bytes `[start, end)` of an incomplete frame of `length` bytes. A fragment is copied
   * straight into its message as it arrives, because buffering the whole frame first would cost an extra
   * copy.
   * @returns true if the rest must be passed to {@link FrameReader.readStreamed}, or false if the whole frame
   *   must be passed to `read`
   */
  startStreamed(bytes: Buffer, start: number, end: number, length: number): boolean {
    const header = this.#header;
    if (header === undefined || end - start <= FRAGMENT_START || bytes[start] !== VERSION) return false;
    const kind = bytes[start + 1];
    if (kind === FIRST_FRAGMENT) {
      // Start streaming only once enough bytes have arrived to hold the longest possible header.
      const at = start + FRAGMENT_START;
      const atoms = bytes[at]!;
      if (end - at < 2 + (atoms >> 1) + atoms * HEADER_ATOM_BYTES) return false;
    } else if (kind !== NEXT_FRAGMENT) return false;
    this.#fragment(header, bytes, start, end, length);
    return true;
  }

  /**
   * Reads the next bytes of a frame that `startStreamed` accepted. `left` is the number of bytes still to
   * come.
   * @returns the signal if its message is now complete
   * @throws IsthmusError with the same codes as `read`
   */
  readStreamed(bytes: Buffer, start: number, end: number, left: number): Signal | undefined {
    const message = this.#fragments.append(bytes.subarray(start, end), left);
    if (message === undefined) return undefined;
    const signal = this.#signals.read(message.bytes, 0, message.bytes.length, false, message.atomRefs);
    signal.missingBytes += message.missingBytes;
    // Check that the message has a buffer of its own. The first bytes of a skipped message may be in Node's
    // shared buffer pool instead.
    signal.isGathered = message.bytes.byteOffset === 0;
    return signal;
  }

  /** See {@link Fragments.limitMessages}. */
  limitMessages(maxBytes: number, maxFragmentBytes = maxBytes): void {
    this.#fragments.limitMessages(maxBytes, maxFragmentBytes);
  }

  /** The memory that incomplete fragmented messages use, in bytes. */
  get held(): number {
    return this.#fragments.held;
  }

  /** Releases the memory of incomplete messages. Call it when the connection closes. */
  close(): void {
    this.#fragments.close();
  }

  /**
   * Reads the bytes `[start, end)` of a fragment of `length` bytes. They may be the whole fragment or just
   * its start.
   */
  #fragment(header: DistHeaderReader, bytes: Buffer, start: number, end: number, length: number) {
    const sequence = bytes.readBigUInt64BE(start + 2);
    const number = bytes.readBigUInt64BE(start + 10);
    let terms = start + FRAGMENT_START;
    if (bytes[start + 1] === FIRST_FRAGMENT) {
      terms = header.read(bytes, terms, end);
      this.#fragments.startFirst(sequence, number, start + length - terms, header.atomRefs);
    } else this.#fragments.startNext(sequence, number, start + length - terms);
    return this.readStreamed(bytes, terms, end, start + length - end);
  }
}

function malformed(bytes: Buffer, start: number): Error {
  return coreError(
    "FRAME_MALFORMED",
    "The peer sent a frame that is not in the format agreed in the handshake. Check the peer's distribution library.",
    { context: { first: bytes[start], second: bytes[start + 1] } },
  );
}
