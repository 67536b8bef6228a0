import { FrameReader, SIGNAL, type Signal } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { atom, encode, type Term, TermReader, tuple } from "@isthmus/etf";
import type { Socket } from "./network.ts";
import { random } from "./random.ts";

const reader = new TermReader();
/** The start of a frame: version, distribution header, no cached atoms. */
const HEADER = Buffer.from([131, 68, 0]);

/**
 * A model node's end of a connection. It writes its own frames, and fragments large messages as a BEAM does.
 */
export class BeamConnection {
  readonly peer: string;
  peerCreation: number | undefined;
  socket: Socket | undefined;
  /** The socket of the handshake in progress. As in `net_kernel`, there is only one for each peer. */
  attempt: Socket | undefined;
  /** When the model node lost it. */
  closedAt: number | undefined;
  /**
   * Each entry holds the frames of one signal. Only the fragments of messages from different senders may be
   * interleaved.
   */
  #out: { sender: unknown; frames: Buffer[] }[] = [];
  #sequence = 0n;

  constructor(peer: string) {
    this.peer = peer;
  }

  open(socket: Socket, flags: bigint, rest: Buffer, onSignal: (signal: Signal, body: Term) => void): void {
    this.socket = socket;
    const frames = new FrameReader(atom(this.peer), flags);
    let input = Buffer.alloc(0);
    const receive = (bytes: Buffer): void => {
      input = input.length === 0 ? bytes : Buffer.concat([input, bytes]);
      while (this.closedAt === undefined && input.length >= 4 && input.length >= 4 + input.readUInt32BE()) {
        const end = 4 + input.readUInt32BE();
        const signal = end === 4 ? undefined : frames.read(input, 4, end);
        if (end === 4) socket.write(Buffer.alloc(4));
        input = input.subarray(end);
        if (signal === undefined) continue;
        const hasBody = signal.bodyEnd > signal.bodyStart && signal.kind !== SIGNAL.SPAWN_REPLY;
        if (hasBody) reader.reset(signal.bytes, signal.bodyStart, signal.bodyEnd, signal.atomRefs);
        onSignal(signal, hasBody ? reader.term() : undefined);
      }
    };
    socket.on("data", receive).resume();
    this.flush();
    receive(rest);
  }

  /** @param sender the process, for a message; any other signal stays behind all earlier ones */
  send(control: Term[], body?: Term, sender?: unknown): void {
    const head = encode(tuple(...control)).subarray(1);
    const terms = body === undefined ? head : Buffer.concat([head, encode(body).subarray(1)]);
    const isFragmented = terms.length > head.length + SIZES.fragmentBytes && terms.length < 20_000;
    const frames = isFragmented ? this.#fragments(terms, head.length) : [frame(HEADER, terms)];
    if (this.#out.push({ sender, frames }) === 1) queueMicrotask(() => this.flush());
  }

  flush(): void {
    if (this.socket === undefined || this.closedAt !== undefined) return;
    const out = this.#out;
    const frames = [];
    while (out.length > 0) {
      const mayPass = out[0].sender && out[1]?.sender && out[0].sender !== out[1].sender;
      const at = mayPass && out[0].frames.length > 1 && random.chance(0.5) ? 1 : 0;
      frames.push(out[at].frames.shift());
      if (out[at].frames.length === 0) out.splice(at, 1);
    }
    if (frames.length > 0 && this.socket.writable) this.socket.write(Buffer.concat(frames));
  }

  #fragments(terms: Buffer, controlBytes: number): Buffer[] {
    const size = Math.max(SIZES.fragmentBytes, controlBytes + 1);
    const count = Math.ceil(terms.length / size);
    this.#sequence++;
    return Array.from({ length: count }, (_, i) => {
      const head = Buffer.alloc(i === 0 ? 19 : 18);
      head.set([131, i === 0 ? 69 : 70]);
      head.writeBigUInt64BE(this.#sequence, 2);
      head.writeBigUInt64BE(BigInt(count - i), 10);
      return frame(head, terms.subarray(i * size, (i + 1) * size));
    });
  }
}

function frame(head: Buffer, terms: Uint8Array): Buffer {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(head.length + terms.length);
  return Buffer.concat([length, head, terms]);
}
