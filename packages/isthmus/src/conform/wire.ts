import type { Socket } from "node:net";
import { u16, u32 } from "./terms.ts";

/** Thrown when the tested node behaves differently from OTP. The message says what the node did. */
export class Deviation extends Error {}

/** The node has closed the connection. */
export class Closed extends Deviation {
  constructor(awaited: string) {
    super(`The node closed the connection instead of sending ${awaited}.`);
  }
}

/** The framing and limits of a {@link Wire}. */
export interface WireOptions {
  /** The size in bytes of the length prefix of handshake messages. Over TLS, the size is 4. @default 2 */
  readonly lengthBytes?: 2 | 4 | undefined;
  /** How long to wait for the node to answer. @default no limit */
  readonly timeoutMs?: number | undefined;
  /** The size limit for incoming messages. A larger message throws a {@link Deviation}. @default no limit */
  readonly maxBytes?: number | undefined;
  /** Called with the bytes of every message, in both directions. */
  readonly record?: ((from: "kit" | "node", bytes: Buffer, isHandshake: boolean) => void) | undefined;
}

/** Reads and writes length-prefixed messages on a socket. */
export class Wire {
  readonly socket: Socket;
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  readonly timeoutMs: number;
  /** Whether the handshake is still in progress. Afterwards, the length prefix is always four bytes. */
  isHandshake = true;
  readonly #options: WireOptions;
  #chunks: Buffer[] = [];
  #size = 0;
  #wake = (): void => undefined;

  constructor(socket: Socket, options: WireOptions = {}) {
    this.socket = socket;
    this.timeoutMs = options.timeoutMs ?? Infinity;
    this.#options = options;
    this.closed = new Promise((resolve) => socket.once("close", () => resolve()));
    // the node may reset the connection at any time
    socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => {
      this.#chunks.push(chunk);
      this.#size += chunk.length;
      this.#wake();
    });
    socket.on("close", () => this.#wake());
  }

  get open(): boolean {
    return !this.socket.destroyed && this.socket.writable;
  }

  get #lengthBytes(): number {
    return this.isHandshake ? (this.#options.lengthBytes ?? 2) : 4;
  }

  /** Joins the parts into one message with a length prefix. */
  framed(...parts: readonly Buffer[]): Buffer {
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    return Buffer.concat([this.#lengthBytes === 2 ? u16(length) : u32(length), ...parts]);
  }

  /** Sends one message. */
  frame(...parts: readonly Buffer[]): void {
    this.write(this.framed(...parts));
  }

  /** Sends bytes without adding a length prefix. */
  write(bytes: Buffer): void {
    if (!this.open) return;
    this.#options.record?.("kit", bytes, this.isHandshake);
    this.socket.write(bytes);
  }

  /** Sends a message one byte per TCP segment. */
  async trickle(message: Buffer): Promise<void> {
    const bytes = this.framed(message);
    this.#options.record?.("kit", bytes, this.isHandshake);
    for (const byte of bytes) {
      if (this.open) this.socket.write(Buffer.of(byte));
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }

  /**
   * Reads the next message, and returns it without its length prefix.
   * @param awaited a description of the expected message, for error messages
   * @throws Deviation if the connection closes or the wait times out
   */
  async next(
    awaited = "a message",
    timeoutMs = this.isHandshake ? this.timeoutMs : Infinity,
  ): Promise<Buffer> {
    const end = Date.now() + timeoutMs;
    const head = this.#lengthBytes;
    for (let needed = head; ;) {
      if (this.#size >= needed) {
        const all = this.#joined();
        needed = head + all.readUIntBE(0, head);
        if (all.length >= needed) {
          this.#chunks = all.length > needed ? [all.subarray(needed)] : [];
          this.#size -= needed;
          this.#options.record?.("node", all.subarray(0, needed), this.isHandshake);
          return all.subarray(head, needed);
        }
      }
      const isTooLarge = needed > (this.#options.maxBytes ?? Infinity);
      if (isTooLarge || this.socket.destroyed || Date.now() >= end) {
        if (this.#size > 0) this.#options.record?.("node", this.#joined(), this.isHandshake);
        if (isTooLarge)
          throw new Deviation(`The node announced a message of ${needed - head} bytes, which is too large.`);
        if (this.socket.destroyed) throw new Closed(awaited);
        throw new Deviation(`The node did not send ${awaited} within ${timeoutMs / 1000} s.`);
      }
      await wakeable(end, (wake) => {
        this.#wake = wake;
      });
    }
  }

  /** Whether the connection is closed within this time. */
  async closesWithin(ms: number): Promise<boolean> {
    await wakeable(Date.now() + ms, (wake) => void this.closed.then(wake));
    return this.socket.destroyed;
  }

  #joined(): Buffer {
    if (this.#chunks.length > 1) this.#chunks = [Buffer.concat(this.#chunks)];
    return this.#chunks[0]!;
  }
}

/** Sleeps until the time `end`. The callback `keep` receives a function that ends the sleep early. */
export function wakeable(end: number, keep: (wake: () => void) => void): Promise<void> {
  return new Promise((resolve) => {
    // If our own event loop was blocked, let it deliver pending data before we report a timeout.
    const late = () => setImmediate(resolve);
    const timer = end === Infinity ? undefined : setTimeout(late, Math.max(0, end - Date.now()));
    keep(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
