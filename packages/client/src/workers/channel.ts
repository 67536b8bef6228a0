// The private channel between a program and the Elixir process that supervises it (`Isthmus.Worker.Channel`).
//
// It consists of two connections to one Unix socket, one for each direction. With a single connection, a
// write that fails after a crash would make the BEAM discard our last frames unread, and it could not tell
// which requests had started.
//
// We receive `<<Size:32, Id:48, Term>>`, so that a term that cannot be decoded still has its ID, and send
// `<<Size:32, Term>>`.

import { connect, type Socket } from "node:net";
import { noteOneMessage } from "@isthmus/core/internal";
import { type Atom, encode, type Term, tuple } from "@isthmus/etf";
import { detached } from "@isthmus/wire/internal";

const SIZE_BYTES = 4;
const ID_BYTES = 6;
const READ_BYTES = 256 * 1024;
/** The tags of LIST_EXT and NIL_EXT, and the size of a list's tag and length. */
const LIST = { tag: 108, nil: 106, headerBytes: 5 };

export class Channel {
  isOpen = true;
  readonly #input: Socket;
  readonly #output: Socket;
  readonly #onFrame: (id: number, term: Buffer) => void;
  /** The start of a frame that has not arrived completely, and how many bytes it still lacks at least. */
  #partial: Buffer[] = [];
  #missing = 0;

  constructor(path: string, onFrame: (id: number, term: Buffer) => void, onClose: (error?: Error) => void) {
    this.#onFrame = onFrame;
    const buffer = Buffer.allocUnsafeSlow(READ_BYTES);
    const callback = (count: number): boolean => {
      this.#read(Buffer.from(buffer.subarray(0, count)));
      return true;
    };
    this.#input = detached(() => connect({ path, onread: { buffer, callback } }));
    this.#output = detached(() => connect({ path }));
    const closed = (error?: Error): void => {
      if (!this.isOpen) return;
      this.close();
      onClose(error);
    };
    for (const socket of [this.#input, this.#output]) socket.on("error", closed).on("close", () => closed());
  }

  /** @throws IsthmusError if `term` cannot be encoded */
  send(term: Term): void {
    const bytes = encode(term);
    const frame = Buffer.allocUnsafe(SIZE_BYTES + bytes.length);
    frame.writeUInt32BE(bytes.length);
    frame.set(bytes, SIZE_BYTES);
    if (this.isOpen) this.#output.write(frame);
  }

  /** Sends `{Kind, Id, Elements}`. There is at least one element, and each is a result of `encode`. */
  sendList(kind: Atom, id: number, elements: readonly Buffer[]): void {
    const head = encode(tuple(kind, id, []));
    let size = head.length + LIST.headerBytes;
    for (const element of elements) size += element.length - 1;
    const frame = Buffer.allocUnsafe(SIZE_BYTES + size);
    frame.writeUInt32BE(size);
    frame.set(head, SIZE_BYTES);
    frame[frame.length - 1] = LIST.nil;

    // Going backwards, each part overwrites the version byte of the element after it.
    let end = frame.length - 1;
    for (let i = elements.length - 1; i >= 0; i--) {
      frame.set(elements[i]!, end - elements[i]!.length);
      end -= elements[i]!.length - 1;
    }
    frame[end - LIST.headerBytes] = LIST.tag;
    frame.writeUInt32BE(elements.length, end - 4);
    if (this.isOpen) this.#output.write(frame);
  }

  /** Returns a promise if the operating system has not yet taken everything that was sent. */
  flushed(): Promise<unknown> | undefined {
    if (!this.isOpen || this.#output.writableLength === 0) return undefined;
    return new Promise((resolve) => this.#output.write("", resolve));
  }

  /** Lets the program end although the channel is open. */
  unref(): void {
    this.#input.unref();
    this.#output.unref();
  }

  close(): void {
    this.isOpen = false;
    this.#input.destroy();
    this.#output.destroySoon();
  }

  #read(chunk: Buffer): void {
    this.#partial.push(chunk);
    this.#missing -= chunk.length;
    if (this.#missing > 0) return;
    const bytes = this.#partial.length === 1 ? chunk : Buffer.concat(this.#partial);
    let at = 0;
    while (at + SIZE_BYTES <= bytes.length) {
      const end = at + SIZE_BYTES + bytes.readUInt32BE(at);
      this.#missing = end - bytes.length;
      if (this.#missing > 0) break;
      const start = at + SIZE_BYTES;
      // A program may transfer a large binary, which empties everything else in the same memory.
      if (end - at === bytes.buffer.byteLength) noteOneMessage(bytes);
      this.#onFrame(bytes.readUIntBE(start, ID_BYTES), bytes.subarray(start + ID_BYTES, end));
      at = end;
    }
    this.#partial = at < bytes.length ? [bytes.subarray(at)] : [];
  }
}
