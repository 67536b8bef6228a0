import { Duplex } from "node:stream";

/**
 * A stream whose other end is the test. `give` feeds it incoming bytes, and `sent` has the bytes written to
 * it.
 */
export class WireDuplex extends Duplex {
  readonly sent: Buffer[] = [];
  ended = false;

  give(bytes: Buffer): void {
    this.push(bytes);
  }

  giveEnd(): void {
    this.push(null);
  }

  get written(): Buffer {
    return Buffer.concat(this.sent);
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.sent.push(chunk);
    done();
  }

  override _final(done: () => void): void {
    this.ended = true;
    done();
  }
}

/** Waits until pending stream callbacks, promises and immediates have run. */
export async function settle(turns = 4): Promise<void> {
  for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
}

/** Splits the bytes into chunks, either as one chunk, byte by byte, or at the given offsets. */
export function pieces(bytes: Buffer, how: "whole" | "bytes" | readonly number[]): Buffer[] {
  if (how === "whole") return [bytes];
  if (how === "bytes") return Array.from(bytes, (byte) => Buffer.from([byte]));
  const cuts = [...new Set(how.map((cut) => cut % bytes.length))].sort((a, b) => a - b);
  return [...cuts, bytes.length].map((end, i) => bytes.subarray(i === 0 ? 0 : cuts[i - 1], end));
}

/** Adds a length prefix to each frame. */
export function framed(frames: readonly Buffer[], lengthBytes: 2 | 4): Buffer {
  return Buffer.concat(
    frames.flatMap((frame) => {
      const length = Buffer.alloc(lengthBytes);
      length.writeUIntBE(frame.length, 0, lengthBytes);
      return [length, frame];
    }),
  );
}
