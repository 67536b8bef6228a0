import { FLAG } from "@isthmus/dist-handshake";
import { type Atom, Pid, type TermWriter } from "@isthmus/etf";
import { AtomReferences } from "@isthmus/etf/raw";
import { DistHeaderWriter } from "./dist-header-writer.ts";
import { usesDistHeader } from "./frame-reader.ts";
import { SenderQueues } from "./sender-queues.ts";
import { SIZES } from "./sizes.ts";

/**
 * Writes the body of a signal, either by encoding a term or by rewriting encoded bytes. Callers reuse these
 * objects to avoid an allocation for each message.
 */
export interface BodySource {
  /** Writes exactly one term, without a version byte. If it throws, the partly written frame is discarded. */
  writeTo(out: TermWriter): void;
  /** The atoms that the encoded body already refers to. Used only for a peer with an atom cache. */
  readonly atomReferences?: AtomReferences | undefined;
}

/** The overhead in bytes that is counted for each queued frame. */
const FRAME_CHARGE = 256;
/**
 * A frame with borrowed binaries is written at once, together with the output before it, so no other signal
 * can pass it. Beyond this size, the binaries are copied instead.
 */
const MAX_BORROWING_BYTES = 2 * 1024 * 1024;
const VERSION = 131;
const HEADER = 68;
const FIRST_FRAGMENT = 69;
const NEXT_FRAGMENT = 70;
const PASS_THROUGH = 112;
/** The size of the length prefix, version and tag that start a frame with a distribution header. */
const FRAME_START = 6;

/**
 * The sender of a signal. A signal must not overtake earlier signals from the same sender.
 *
 * - A pid means that the sender is known.
 * - A number is a node's creation, and means that the sender is an unknown process on that node.
 * - 0 means that no process sent the signal.
 * - Undefined means that the sender could be any process on any node.
 */
export type Sender = Pid | number | undefined;

/**
 * Called after each frame.
 * @param borrows whether the frame refers to the application's own binaries, and must be taken before this
 * call returns
 */
export type Written = (bytes: number, borrows: boolean) => void;

/** A frame that is queued for sending. */
interface Frame {
  /** The atoms for the frame's distribution header. */
  readonly atoms: readonly (Atom | undefined)[];
  /** `terms` holds the bytes that have not been sent yet, and `bytes` is their total length. */
  readonly terms: Buffer[];
  bytes: number;
  /** The size of the control tuple, which must fit entirely in the first fragment. */
  readonly control: number;
  /**
   * The message's sequence ID, and the number of fragments left to send. Both are 0 until the first fragment
   * is sent.
   */
  sequence: bigint;
  fragments: number;
}

/**
 * Puts signals into frames. Depending on the peer, it uses either pass-through framing or distribution
 * headers with an atom cache and fragments. The fragments of a large message are sent one at a time
 * ({@link FrameWriter.nextFragment}), interleaved with the signals of other processes.
 *
 * Later signals from the same sender wait until its large message has been sent ({@link SenderQueues}).
 */
export class FrameWriter {
  readonly out: TermWriter;
  readonly #written: Written;
  /** Whether frames have a distribution header. `#cache` is undefined if the peer has no atom cache. */
  readonly #hasHeader: boolean;
  readonly #cache: DistHeaderWriter | undefined;
  /** Collects the atoms of a frame if its body does not provide `atomReferences`. */
  readonly #references = new AtomReferences();
  readonly #fragments: boolean;
  /** Bytes that must be sent before those in `out`. */
  readonly #ready: Buffer[] = [];
  #readyBytes = 0;
  #queues = new SenderQueues<Frame>();
  /** The frame that was queued last. */
  #newest: Frame | undefined;
  #sequence = 0n;
  #pendingBytes = 0;
  #mark = 0;
  /**
   * How many bytes to reserve for the distribution header, by opcode. We reserve the size of the last header
   * with that opcode, because the next header usually has the same size.
   */
  readonly #headerSizes = new Uint32Array(64).fill(1);
  #op = 0;
  #headerBytes = 1;
  /**
   * Where the body starts in the current frame, or -1 if the frame has no body. A frame without a body is
   * never fragmented.
   */
  #bodyAt = -1;
  // The state of the current frame.
  #from: Sender;
  #isLast = false;
  #isWhole = false;

  /**
   * @param flags the capability flags that both nodes announced
   * @param written called with the length of each frame
   */
  constructor(out: TermWriter, flags: bigint, written: Written) {
    this.out = out;
    this.#written = written;
    this.#hasHeader = usesDistHeader(flags);
    this.#cache = (flags & FLAG.DIST_HDR_ATOM_CACHE) !== 0n ? new DistHeaderWriter() : undefined;
    this.#fragments = (flags & FLAG.FRAGMENTS) !== 0n;
  }

  /** Whether any frames are still queued, either large messages or frames that must wait for them. */
  get pending(): boolean {
    return !this.#queues.isEmpty;
  }

  /** The frame that was queued last. Its `bytes` field drops to 0 when the whole frame is ready to send. */
  get newest(): { readonly bytes: number } | undefined {
    return this.#newest;
  }

  /** The number of bytes that have been written but not yet taken for sending. */
  get bytes(): number {
    return this.out.length + this.#readyBytes + this.#pendingBytes;
  }

  /** The part of {@link FrameWriter.bytes} that {@link FrameWriter.take} would return. */
  get readyBytes(): number {
    return this.out.length + this.#readyBytes;
  }

  /**
   * Whether all unsent bytes are in the buffer of `out`. If so, {@link TermWriter.take} returns them in one
   * piece.
   */
  get isPlain(): boolean {
    return this.#readyBytes === 0 && this.#queues.isEmpty && !this.out.attached;
  }

  /**
   * Moves all bytes that can be sent now to `parts`. Queued frames stay queued.
   * @returns the number of bytes
   */
  take(parts: Buffer[]): number {
    const bytes = this.#readyBytes + this.out.length;
    for (const part of this.#ready) parts.push(part);
    this.#ready.length = 0;
    this.#readyBytes = 0;
    this.out.takeParts(parts);
    return bytes;
  }

  /**
   * Starts a frame, and writes the first elements of its control tuple.
   * @param body the body that will follow
   * @param last true if later signals do not have to wait for this signal
   */
  begin(op: number, arity: number, from: Sender, body?: BodySource, last = false): void {
    const out = this.out;
    this.#bodyAt = -1;
    this.#op = op;
    this.#headerBytes = this.#headerSizes[op] as number;
    this.#from = from;
    this.#isLast = last;
    this.#isWhole = false;
    if (from === undefined && !last) this.flush();
    const mark = out.mark();
    this.#mark = mark;
    out.ensure(FRAME_START + 4 + this.#headerBytes);
    const bytes = out.bytes;
    let at = out.position + 4;
    if (this.#hasHeader) {
      bytes[at++] = VERSION;
      bytes[at++] = HEADER;
      bytes[at] = 0;
      at += this.#headerBytes;
      if (this.#cache !== undefined) {
        out.atomReferences = body?.atomReferences;
        if (out.atomReferences === undefined) {
          this.#references.start();
          out.atomReferences = this.#references;
        } else out.atomReferences.release();
      }
    } else {
      bytes[at++] = PASS_THROUGH;
      bytes[at++] = VERSION;
    }
    bytes[at++] = 104;
    bytes[at++] = arity;
    bytes[at++] = 97;
    bytes[at++] = op;
    out.position = at;
  }

  /** Writes the body, the last part of a frame. */
  body(body: BodySource): void {
    if (!this.#hasHeader) this.out.u8(VERSION);
    this.#bodyAt = this.out.mark();
    body.writeTo(this.out);
  }

  /** Prevents the current frame from being fragmented, however large it is. */
  keepWhole(): void {
    this.#isWhole = true;
  }

  /** Removes the current frame. */
  abandon(): void {
    this.out.atomReferences = undefined;
    this.out.truncate(this.#mark);
  }

  /**
   * Completes the current frame.
   * @returns whether the frame would have been fragmented without {@link FrameWriter.keepWhole}
   */
  end(): boolean {
    const out = this.out;
    const references = out.atomReferences;
    out.atomReferences = undefined;
    const length = out.mark() - this.#mark;
    let borrows = out.borrowsSince(this.#mark);
    if (borrows && this.bytes > MAX_BORROWING_BYTES) {
      out.copyBorrowed();
      borrows = false;
    }
    const terms = length - FRAME_START - this.#headerBytes;
    const needsFragments = terms > SIZES.fragmentBytes && this.#isFragmented;
    const isLarge = needsFragments && !this.#isWhole;
    if (!(isLarge || this.pending) || !this.#enqueue(references, isLarge)) {
      if (references !== undefined) this.#fitHeader(references);
      out.patchU32(this.#mark, out.mark() - this.#mark - 4);
    }
    this.#written(length, borrows);
    return needsFragments && this.#isWhole;
  }

  /**
   * Makes about one fragment's worth of queued data ready to send. This is either the next fragment of a
   * large message, or several small frames that were waiting for such a message. Senders are served
   * round-robin.
   */
  nextFragment(): void {
    let frame = this.#queues.next();
    for (let budget = SIZES.fragmentBytes; budget > 0 && frame !== undefined;) {
      budget -= this.#send(frame) + FRAME_CHARGE;
      if (frame.bytes === 0) frame = this.#queues.shift();
    }
  }

  /** Makes all waiting frames ready to send. */
  flush(): void {
    while (this.pending) this.nextFragment();
  }

  /** Drops everything that was written. */
  drop(): void {
    this.#queues = new SenderQueues();
    this.#newest = undefined;
    this.#pendingBytes = 0;
    this.take([]);
  }

  /**
   * Whether the current frame may be fragmented. The frame must have a body, and its sender must be known or
   * have exited. If the sender could be any live process, all later frames would have to wait anyway, so
   * fragmenting would gain nothing.
   */
  get #isFragmented(): boolean {
    return this.#fragments && this.#bodyAt >= 0 && (this.#from !== undefined || this.#isLast);
  }

  /**
   * Queues the current frame if it is large or must wait for a queued frame.
   * @returns whether it was queued
   */
  #enqueue(references: AtomReferences | undefined, isLarge: boolean): boolean {
    const from = this.#from;
    const node = from instanceof Pid ? from.creation : from;
    const process = from instanceof Pid ? queueKeyOf(from) : this.#isLast ? "exited" : "any";
    if (!isLarge && !this.#queues.delays(node, process)) return false;
    const frame = this.#detach(references);
    this.#queues.add(frame, node, process);
    this.#newest = frame;
    this.#pendingBytes += frame.bytes + FRAME_CHARGE;
    return true;
  }

  /**
   * Makes a queued frame ready to send, or only its next fragment if it is large.
   * @returns the number of bytes, not counting the header
   */
  #send(frame: Frame): number {
    const { out } = this;
    const { atoms, bytes, control } = frame;
    let tag = HEADER;
    let length = bytes;
    if (frame.fragments > 0) {
      tag = NEXT_FRAGMENT;
      length = Math.min(bytes, SIZES.fragmentBytes);
    } else if (bytes > SIZES.fragmentBytes && control < bytes) {
      tag = FIRST_FRAGMENT;
      // The first fragment must contain the whole control tuple.
      length = Math.max(SIZES.fragmentBytes, control);
      frame.fragments = 1 + Math.ceil((bytes - length) / SIZES.fragmentBytes);
      this.#sequence = BigInt.asUintN(64, this.#sequence + 1n) || 1n;
      frame.sequence = this.#sequence;
    }
    const mark = out.mark();
    out.u32(0);
    out.u8(VERSION);
    out.u8(tag);
    if (tag !== HEADER) {
      out.u64(frame.sequence);
      out.u64(BigInt(frame.fragments--));
    }
    if (tag !== NEXT_FRAGMENT) {
      const size = this.#cache?.enter(atoms, atoms.length) ?? 1;
      out.ensure(size);
      out.bytes[out.position] = 0;
      this.#cache?.write(out.bytes, out.position);
      out.position += size;
    }
    for (const part of cut(frame.terms, length)) out.copy(part, 0, part.length);
    out.patchU32(mark, out.mark() - mark - 4);
    frame.bytes -= length;
    this.#pendingBytes -= frame.bytes === 0 ? length + FRAME_CHARGE : length;
    return length;
  }

  /**
   * Writes the distribution header into the space reserved before the terms. If the header's size differs
   * from the reserved size, the terms are moved.
   */
  #fitHeader({ atoms, length }: AtomReferences): void {
    const out = this.out;
    const cache = this.#cache as DistHeaderWriter;
    const size = cache.enter(atoms, length);
    const terms = this.#mark + FRAME_START + this.#headerBytes;
    if (size !== this.#headerBytes) {
      if (size > this.#headerBytes) out.insert(terms, size - this.#headerBytes);
      else out.remove(terms - this.#headerBytes + size, this.#headerBytes - size);
      this.#headerSizes[this.#op] = size;
    }
    cache.write(out.bytes, out.indexOf(this.#mark + FRAME_START));
  }

  /**
   * Moves the terms of the current frame out of `out`. Everything written before the frame becomes ready to
   * send.
   */
  #detach(references: AtomReferences | undefined): Frame {
    const start = this.#mark + FRAME_START + this.#headerBytes;
    const bytes = this.out.mark() - start;
    const terms: Buffer[] = [];
    this.out.takeParts(terms);
    this.#ready.push(...cut(terms, this.#mark));
    this.#readyBytes += this.#mark;
    cut(terms, start - this.#mark);
    const control = this.#bodyAt < 0 || this.#isWhole ? bytes : this.#bodyAt - start;
    const atoms = references?.atoms.slice(0, references.length) ?? [];
    return { atoms, terms, bytes, control, sequence: 0n, fragments: 0 };
  }
}

/**
 * The key of a process's send queue. It omits the node name, because a bridge may send one process's signals
 * under two node names.
 */
function queueKeyOf({ id, serial, creation }: Pid): string {
  return `${id}.${serial}.${creation}`;
}

/** Removes and returns the first `n` bytes of `parts`. */
function cut(parts: Buffer[], n: number): Buffer[] {
  let count = 0;
  while (count < parts.length && n >= (parts[count] as Buffer).length) n -= (parts[count++] as Buffer).length;
  const first = parts.splice(0, count);
  if (n > 0) {
    const part = parts[0] as Buffer;
    first.push(part.subarray(0, n));
    parts[0] = part.subarray(n);
  }
  return first;
}
