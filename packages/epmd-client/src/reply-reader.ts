import { epmdError } from "./errors.ts";
import type { EpmdNodeInfo } from "./names.ts";
import {
  type Alive2Reply,
  decodeAlive2Reply,
  decodeNamesReply,
  decodePort2Reply,
  type EpmdNames,
} from "./replies.ts";

/** The default for `maxReplyBytes`, which is enough for about ten thousand names. */
const DEFAULT_MAX_REPLY_BYTES = 1024 * 1024;

/** Describes how to find the end of one kind of reply and decode it. epmd's replies have no length prefix. */
export interface ReplyFormat<T> {
  /**
   * Returns how many bytes the reply needs, judging by its first bytes. `Infinity` means that the reply ends
   * when epmd closes the connection.
   */
  need(start: Buffer): number;
  /** Called once, with the whole reply. */
  decode(reply: Buffer): T;
}

/** The reply to ALIVE2 has 4 or 6 bytes, depending on its tag. The connection stays open afterwards. */
export const alive2Format: ReplyFormat<Alive2Reply> = {
  need: (start) => (start[0] === 118 ? 6 : start[0] === 121 ? 4 : 1),
  decode: decodeAlive2Reply,
};

/**
 * The reply to PORT2 has 2 bytes if the name is unknown. Otherwise the reply's length depends on the lengths
 * of its name and `extra` fields.
 */
export const port2Format: ReplyFormat<EpmdNodeInfo | undefined> = {
  need(start) {
    if (start[0] !== 119) return 1;
    if (start.length < 2) return 2;
    if (start[1] !== 0) return 2;
    if (start.length < 12) return 12;
    const extraAt = 12 + start.readUInt16BE(10);
    return start.length < extraAt + 2 ? extraAt + 2 : extraAt + 2 + start.readUInt16BE(extraAt);
  },
  decode: decodePort2Reply,
};

/** The reply to NAMES ends when epmd closes the connection. */
export const namesFormat: ReplyFormat<EpmdNames> = { need: () => Infinity, decode: decodeNamesReply };

/**
 * Assembles one reply from chunks, without I/O. Call `push` for each chunk, and `end` when epmd has closed
 * the connection. The work grows linearly with the bytes received.
 */
export class ReplyReader<T> {
  readonly #format: ReplyFormat<T>;
  readonly #maxBytes: number;
  #chunks: Buffer[] = [];
  #length = 0;
  #need = 1;
  #trailing = 0;

  constructor(format: ReplyFormat<T>, maxBytes = DEFAULT_MAX_REPLY_BYTES) {
    this.#format = format;
    this.#maxBytes = maxBytes;
  }

  /** The number of bytes that arrived after the end of the reply. */
  get trailing(): number {
    return this.#trailing;
  }

  /**
   * Adds a chunk. Returns `{ reply }` once the reply is complete, and undefined until then.
   * @throws IsthmusError `EPMD_REPLY_MALFORMED`, `EPMD_REPLY_TOO_LARGE`
   */
  push(chunk: Buffer): { readonly reply: T } | undefined {
    if (chunk.length === 0) return undefined;
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    while (this.#length >= this.#need) {
      const bytes = this.#join();
      const need = this.#format.need(bytes);
      if (need <= bytes.length) {
        this.#trailing = bytes.length - need;
        return { reply: this.#format.decode(bytes.subarray(0, need)) };
      }
      this.#need = need;
    }
    if (this.#length > this.#maxBytes || (this.#need > this.#maxBytes && this.#need !== Infinity)) {
      throw epmdError(
        "EPMD_REPLY_TOO_LARGE",
        `epmd's reply is larger than ${this.#maxBytes} bytes. Check that the program on this port is epmd.`,
        { context: { limit: this.#maxBytes } },
      );
    }
    return undefined;
  }

  /**
   * Call this when epmd has closed the connection. For some requests, that marks the end of the reply.
   * @throws IsthmusError `EPMD_NO_REPLY`, `EPMD_REPLY_MALFORMED`
   */
  end(): { readonly reply: T } {
    if (this.#length === 0) {
      throw epmdError(
        "EPMD_NO_REPLY",
        "epmd closed the connection without an answer. Check that the program on this port is epmd.",
      );
    }
    return { reply: this.#format.decode(this.#join()) };
  }

  #join(): Buffer {
    const bytes = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks, this.#length);
    this.#chunks = [bytes];
    return bytes;
  }
}
