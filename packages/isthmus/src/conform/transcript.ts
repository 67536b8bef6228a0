import { flagNames } from "@isthmus/dist-handshake";
import { describeSignal, SignalDecoder } from "./signals.ts";
import type { WireOptions } from "./wire.ts";

/** One message that was sent or received during a case. */
export interface Line {
  /** The number of the connection within the case, starting at 1. */
  readonly connection: number;
  readonly from: "kit" | "node";
  /** A description of the message, as far as it can be decoded. */
  readonly meaning: string;
  readonly length: number;
  /**
   * The first bytes of the message, including the length prefix. Digests are shown as `xx`, because a digest
   * and its challenge allow brute-forcing the cookie.
   */
  readonly hex: string;
}

const SHOWN_BYTES = 512;
const MAX_LINES = 2000;

/** Records the bytes that are exchanged during a case. */
export class Transcript {
  readonly lines: Line[] = [];
  #connections = 0;

  /** Returns a function that records the messages of a new connection. */
  connection(lengthBytes: number): NonNullable<WireOptions["record"]> {
    const connection = ++this.#connections;
    let flags = -1n;
    /**
     * Whether we have sent the node a challenge. From then on, any handshake message may contain a digest.
     */
    let isChallenged = false;
    /**
     * The side that opened the connection. The tag "N" means a name message from this side, but a challenge
     * from the other side.
     */
    let dialer: Line["from"] | undefined;
    const decoders: Partial<Record<Line["from"], SignalDecoder>> = {};
    return (from, bytes, isHandshake) => {
      let hex = bytes.toString("hex", 0, SHOWN_BYTES);
      let meaning: string;
      if (isHandshake) {
        const message = bytes.subarray(lengthBytes);
        const tag = message.toString("latin1", 0, 1);
        isChallenged ||= from === "kit" && (tag === "r" || (tag === "N" && flags !== -1n));
        if (tag === "N" && message.length >= 9) flags &= message.readBigUInt64BE(1);
        // A faulty node may send its digest under the wrong tag, so mask every message that is not known to
        // be harmless.
        const open = /^[Nnsc]$/.test(tag) ? hex.length : 2 * (lengthBytes + (tag === "r" ? 5 : 1));
        if (isChallenged) hex = hex.slice(0, open).padEnd(hex.length, "x");
        dialer ??= from;
        meaning = handshakeMeaning(tag, message, from === dialer);
      } else {
        decoders[from] ??= new SignalDecoder(flags);
        meaning = frameMeaning(decoders[from], bytes.subarray(4));
      }
      if (this.lines.push({ connection, from, meaning, length: bytes.length, hex }) > MAX_LINES)
        this.lines.shift();
    };
  }
}

function handshakeMeaning(tag: string, message: Buffer, isDialer: boolean): string {
  if (tag === "s") return `status ${message.toString("latin1", 1, 80).replace(/^(named):.*/s, "$1")}`;
  if (tag === "N" && message.length >= 9) {
    const flags = message.readBigUInt64BE(1);
    return `${isDialer ? "name" : "challenge"}, ${flagNames(flags).length} flags: 0x${flags.toString(16)}`;
  }
  return { n: "old name", c: "complement", r: "reply", a: "acknowledgement" }[tag] ?? "not valid";
}

function frameMeaning(decoder: SignalDecoder, frame: Buffer): string {
  if (frame.length === 0) return "tick";
  try {
    const signal = decoder.read(frame);
    return signal === undefined ? "fragment" : describeSignal(signal);
  } catch {
    return "not valid";
  }
}
