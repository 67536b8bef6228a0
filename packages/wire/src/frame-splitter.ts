import { IsthmusError } from "./errors.ts";

/** Receives large frames chunk by chunk, for cases where buffering the whole frame would only add a copy. */
export interface FrameStream {
  /**
   * Called with the first bytes `[start, end)` of an incomplete frame of `length` bytes.
   * @returns true to receive the rest through `next`, or false to have the whole frame buffered and passed to
   * `onFrame`
   */
  start(bytes: Buffer, start: number, end: number, length: number): boolean;
  /**
   * Called with the next bytes of a frame that {@link FrameStream.start} accepted.
   * @param left how many bytes of the frame are still to come
   */
  next(bytes: Buffer, start: number, end: number, left: number): void;
}

/** A stream's framing, and the callbacks that receive its frames. */
export interface FrameSplitterOptions {
  /** Size of the big-endian length before each frame. */
  readonly lengthBytes: 2 | 4;
  /** Larger frames are refused as soon as their length is read. See `onOversized`. */
  readonly maxFrameBytes: number;
  /**
   * If this is set, a frame that is larger than `maxFrameBytes` is not an error. The callback gets the
   * frame's length and its first {@link OVERSIZED_HEAD_BYTES} bytes, and may keep those bytes. The rest of
   * the frame is skipped.
   */
  readonly onOversized?: ((head: Buffer, length: number) => void) | undefined;
  /**
   * Called once per frame, in order, with the bytes `[start, end)` of `bytes`. The bytes are a view of the
   * received chunk. You may keep them, but then the whole chunk stays in memory.
   */
  readonly onFrame: (bytes: Buffer, start: number, end: number) => void;
  /** Receives frames that span several chunks. @default such frames are buffered until they are complete */
  readonly streamed?: FrameStream | undefined;
}

/** How many bytes are kept from the start of an oversized frame. */
export const OVERSIZED_HEAD_BYTES: number = 64 * 1024;

/** The maximum size of the initial buffer for a frame that spans chunks. */
const FIRST_BYTES = 2 * 1024 * 1024;
/**
 * The factor by which the buffer for an incomplete frame grows. The factor is large because each growth step
 * copies the buffer into newly allocated memory, which is slow.
 */
const GROWTH = 64;
const EMPTY = Buffer.alloc(0);

/**
 * Splits a byte stream into length-prefixed frames. A frame that lies within one received chunk is passed on
 * without copying. A frame that spans chunks is buffered, or streamed
 * ({@link FrameSplitterOptions.streamed}). Memory use grows with the bytes that have arrived, not with the
 * announced length.
 */
export class FrameSplitter {
  /**
   * The size of the length prefix, which is 2 during the handshake and 4 afterwards. If you change it in
   * `onFrame`, the change applies from the next frame on.
   */
  lengthBytes: 2 | 4;
  /** The size limit for frames. If you change it in `onFrame`, the change applies from the next frame on. */
  maxFrameBytes: number;
  /**
   * Set this in a callback to stop after the current frame. `push` then returns the bytes that it did not
   * process.
   */
  paused = false;
  readonly #onFrame: FrameSplitterOptions["onFrame"];
  readonly #onOversized: FrameSplitterOptions["onOversized"];
  readonly #stream: FrameStream | undefined;
  /** Bytes of an incomplete length prefix (at most 3). */
  #prefix: Buffer = EMPTY;
  /** The frame that is being buffered, its length, and the number of its bytes that have arrived. */
  #frame: Buffer | undefined;
  #wanted = 0;
  #filled = 0;
  /** The length of the oversized frame whose first bytes are being buffered, or 0 if there is none. */
  #oversized = 0;
  /** The number of bytes still to come in a frame that is being streamed or skipped. */
  #left = 0;
  #skipping = false;
  #stopped = false;

  constructor(options: FrameSplitterOptions) {
    this.lengthBytes = options.lengthBytes;
    this.maxFrameBytes = options.maxFrameBytes;
    this.#onFrame = options.onFrame;
    this.#onOversized = options.onOversized;
    this.#stream = options.streamed;
  }

  /** The number of bytes that are buffered until the rest of their frame arrives. */
  get buffered(): number {
    return this.#prefix.length + this.#filled;
  }

  /**
   * Skips the rest of the frame that is being buffered, as if it were oversized.
   * @returns false if that would free nothing, or if there is no `onOversized` callback
   */
  skipFrame(): boolean {
    const frame = this.#frame;
    if (frame === undefined || this.#filled <= OVERSIZED_HEAD_BYTES || this.#onOversized === undefined)
      return false;
    this.#frame = undefined;
    this.#left = this.#wanted - this.#filled;
    this.#filled = 0;
    this.#skipping = true;
    this.#onOversized(Buffer.from(frame.subarray(0, OVERSIZED_HEAD_BYTES)), this.#wanted);
    return true;
  }

  /** Drops any incomplete frame and ignores all further bytes. Call it when the connection is closing. */
  stop(): void {
    this.#stopped = true;
    this.#prefix = EMPTY;
    this.#frame = undefined;
    this.#filled = 0;
    this.#left = 0;
  }

  /**
   * Processes the next received bytes. The caller may reuse `chunk` if the callbacks have kept no part of it.
   * @returns the unprocessed bytes, if a callback has set `paused`. Push them again later, before any further
   * bytes.
   * @throws IsthmusError `FRAME_TOO_LARGE`, or whatever `onFrame`, `onOversized` or `streamed` throws
   */
  push(chunk: Buffer): Buffer | undefined {
    let at = 0;
    if (this.#left > 0) at = this.#pass(chunk, 0);
    else if (this.#frame !== undefined) at = this.#fill(chunk, 0);
    else if (this.#prefix.length > 0) {
      chunk = Buffer.concat([this.#prefix, chunk]);
      this.#prefix = EMPTY;
    }
    // If a frame is still incomplete, it has consumed the whole chunk and the loop ends.
    while (!this.#stopped && this.#frame === undefined && this.#left === 0) {
      if (this.paused && at > 0 && at < chunk.length) return chunk.subarray(at);
      const header = this.lengthBytes;
      if (chunk.length - at < header) {
        if (at < chunk.length) this.#prefix = Buffer.from(chunk.subarray(at));
        return undefined;
      }
      const length = header === 4 ? chunk.readUInt32BE(at) : chunk.readUInt16BE(at);
      at += header;
      if (length > this.maxFrameBytes) {
        if (this.#onOversized === undefined) this.#refuse(length);
        this.#oversized = length;
        at = this.#gather(chunk, at, Math.min(length, OVERSIZED_HEAD_BYTES));
      } else if (chunk.length - at >= length) {
        at += length;
        this.#onFrame(chunk, at - length, at);
      } else if (at < chunk.length && this.#stream?.start(chunk, at, chunk.length, length) === true) {
        if (!this.#stopped) this.#left = length - (chunk.length - at);
        this.#skipping = false;
        return undefined;
      } else {
        at = this.#gather(chunk, at, length);
      }
    }
    return undefined;
  }

  #refuse(length: number): never {
    this.stop();
    throw new IsthmusError(
      "FRAME_TOO_LARGE",
      `The peer announced a frame of ${length} bytes, but the limit is ${this.maxFrameBytes}. Raise the limit if you expect messages of this size.`,
      { context: { length, limit: this.maxFrameBytes } },
    );
  }

  /**
   * Streams or skips the rest of a frame in `chunk`, from `at` on. Returns the offset after the bytes that
   * were used.
   */
  #pass(chunk: Buffer, at: number): number {
    const stop = Math.min(chunk.length, at + this.#left);
    this.#left -= stop - at;
    if (stop > at && !this.#skipping) this.#stream?.next(chunk, at, stop, this.#left);
    return stop;
  }

  /**
   * Starts buffering `wanted` bytes, beginning at offset `at` of `chunk`. Returns the offset after the bytes
   * that it used.
   */
  #gather(chunk: Buffer, at: number, wanted: number): number {
    // The buffer need not be zeroed, because every byte is written before it is read.
    this.#frame = Buffer.allocUnsafeSlow(Math.min(wanted, FIRST_BYTES));
    this.#wanted = wanted;
    this.#filled = 0;
    return this.#fill(chunk, at);
  }

  /**
   * Copies from `chunk` into the frame that is being buffered. Returns the offset in `chunk` after the copied
   * bytes.
   */
  #fill(chunk: Buffer, at: number): number {
    let frame = this.#frame as Buffer;
    const wanted = this.#wanted;
    const stop = Math.min(chunk.length, at + wanted - this.#filled);
    const filled = this.#filled + stop - at;
    if (filled > frame.length) {
      const larger = Buffer.allocUnsafeSlow(Math.min(wanted, Math.max(filled, frame.length * GROWTH)));
      frame.copy(larger, 0, 0, this.#filled);
      this.#frame = larger;
      frame = larger;
    }
    chunk.copy(frame, this.#filled, at, stop);
    this.#filled = filled;
    if (filled < wanted) return stop;
    this.#frame = undefined;
    this.#filled = 0;
    const length = this.#oversized;
    if (length === 0) {
      this.#onFrame(frame, 0, wanted);
      return stop;
    }
    this.#oversized = 0;
    this.#onOversized?.(frame, length);
    if (this.#stopped) return stop;
    this.#left = length - wanted;
    this.#skipping = true;
    return this.#pass(chunk, stop);
  }
}
