import type { Atom } from "@isthmus/etf";
import { OVERSIZED_HEAD_BYTES } from "@isthmus/wire";
import { coreError } from "../errors.ts";
import { free } from "./free.ts";

/** Limits for fragmented messages. */
export interface FragmentLimits {
  /** Incomplete messages on one connection. @default 4096 */
  readonly maxOpenSequences: number;
  /**
   * Bytes of the incomplete messages of one connection; a fragment counts as at least 256. @default 512 MiB
   */
  readonly maxFragmentBytes: number;
  /** Where several connections share what they may hold. @default each by itself */
  readonly room?: FragmentRoom;
}

/**
 * Makes an incomplete message or atom cache hold less. Only with `mayClose` it may close the connection for that.
 * @returns false when it did not
 */
type Refuse = (message: object, mayClose: boolean) => boolean;

/** What the connections from one address hold. */
interface Holder {
  bytes: number;
  /** In the order of their last fragments. */
  open: Map<object, { bytes: number; readonly refuse: Refuse }>;
}

/**
 * What incomplete messages and long atom caches of several connections may hold together, or data that waits for slow peers. When
 * there is no more room, the address that holds most gives way: its message that has waited longest for a fragment is refused. If
 * none of its messages can be refused, one of its connections is closed. Names of nodes do not count, because a peer can invent them.
 */
export class FragmentRoom {
  /** In all. */
  maxBytes: number;
  /** Length of the longest fragmented message so far. */
  longest = 0;
  #held = 0;
  #holders = new Map<unknown, Holder>();
  /** Bytes of complete long messages that are being processed. */
  #busy = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** The used part, from 0 to 1. */
  get usage(): number {
    return this.#held / this.maxBytes;
  }

  /** A message from `address` holds `bytes` more, or less. */
  take(address: unknown, message: object, bytes: number, refuse: Refuse): void {
    const holder = this.#holders.get(address) ?? { bytes: 0, open: new Map() };
    const held = holder.open.get(message) ?? { bytes: 0, refuse };
    held.bytes += bytes;
    holder.bytes += bytes;
    this.#held += bytes;
    if (holder.open.size !== 1 || held.bytes <= 0 || !holder.open.has(message))
      holder.open = without(holder.open, message);
    if (held.bytes > 0) holder.open.set(message, held);
    if (holder.open.size > 0) this.#holders.set(address, holder);
    else this.#holders = without(this.#holders, address);
    if (bytes <= 0) return;
    for (let before = Infinity; this.#held > this.maxBytes && this.#held < before; ) {
      before = this.#held;
      this.#refuse();
    }
  }

  #refuse(): void {
    let most: Holder | undefined;
    for (const holder of this.#holders.values())
      if (most === undefined || holder.bytes > most.bytes) most = holder;
    for (const mayClose of [false, true])
      for (const [message, { refuse }] of most!.open) if (refuse(message, mayClose)) return;
  }

  /** Whether connections must not receive further long messages now. */
  get isBusy(): boolean {
    return this.#busy > this.maxBytes / 2;
  }

  /** Counts a complete message of `bytes` that takes long to process. Call it again with `-bytes` when that is done. */
  countBusy(bytes: number): void {
    this.#busy += bytes;
    if (!this.isBusy) for (const resume of this.#waiting.splice(0)) resume();
  }

  /** Calls `resume` when the room is no longer busy. */
  wait(resume: () => void): void {
    this.#waiting.push(resume);
  }
}

/** Default limits. */
export const DEFAULT_FRAGMENT_LIMITS: FragmentLimits = {
  maxOpenSequences: 4096,
  maxFragmentBytes: 512 * 1024 * 1024,
};

/** Overhead of keeping a fragment, and of an incomplete message. A BEAM's fragments have 64 KiB, so this affects only abuse. */
const LEAST_CHARGE = 256;
const MESSAGE_CHARGE = 4096;

/** An atom cache up to this counts nowhere: 2048 atoms of 64 characters. */
const OWN_ATOM_BYTES = 512 * 1024;

/** Estimated memory of an atom of a peer: two bytes for a character, and as much for its entry in the table of atoms. */
export function atomBytes(atom: Atom | undefined): number {
  return atom === undefined ? 0 : atom.text.length * 4;
}

/**
 * How much more memory than has come is allocated at once, if so much is announced: much for a few incomplete messages, so that
 * little is copied again, and little for many.
 */
const GROWTH = { few: 64, many: 4 };
const FEW = 16;
/** The part of its memory that a complete message uses, or it moves to less: it may wait for a slow receiver. */
const LEAST_USED = 0.75;
const EMPTY = Buffer.alloc(0);

/** A reassembled message. */
export interface WholeMessage {
  /** Control term and body. */
  readonly bytes: Buffer;
  readonly atomRefs: readonly Atom[];
  /** Bytes that were skipped because the message is too long; `bytes` then has only the first ones. */
  readonly missingBytes: number;
}

interface Sequence {
  readonly key: string;
  /** Number of missing fragments. */
  left: bigint;
  /** Memory for the message; the first `size` bytes have arrived. */
  bytes: Buffer;
  size: number;
  /** Expected length. */
  readonly announced: number;
  readonly atomRefs: readonly Atom[];
  /** Memory of `atomRefs`, which also a skipped message keeps. */
  readonly atomBytes: number;
  /** Skipped bytes; -1 when nothing is skipped. */
  skipped: number;
  /** Bytes counted in the limit. */
  charge: number;
}

/**
 * Reassembles fragmented messages, several at a time. One object per connection. Bytes are copied to their place when they
 * arrive, so that the last fragment is not more work than the others. Memory grows with the bytes that have arrived, not
 * with the announced length. Format: external term format, Distribution Header for Fragmented Messages.
 */
export class Fragments {
  readonly #limits: FragmentLimits;
  /** Undefined when the connection is closed. */
  #room: FragmentRoom | undefined;
  readonly #maxMessageBytes: number | undefined;
  /** By {@link keyOf}. */
  #open = new Map<string, Sequence>();
  #held = 0;
  /** Memory of the atom cache, and the part of it that counts in the room. */
  #cached = 0;
  #cachedInRoom = 0;
  /** The message whose fragment is being streamed. */
  #current: Sequence | undefined;
  readonly #address: unknown;
  readonly #refuse: Refuse;

  /**
   * @param maxMessageBytes of longer messages, and of those beyond `maxFragmentBytes`, only the first bytes are kept.
   * Without it only `maxFragmentBytes` counts.
   * @param giveWay closes the connection: it holds much in {@link FragmentRoom} that refusing messages does not free
   * @param address who holds it there; by default this connection alone
   */
  constructor(
    limits: Partial<FragmentLimits> = {},
    maxMessageBytes?: number,
    giveWay: () => void = () => undefined,
    address?: unknown,
  ) {
    this.#limits = { ...DEFAULT_FRAGMENT_LIMITS, ...limits };
    this.#room = limits.room;
    this.#maxMessageBytes = maxMessageBytes;
    this.#address = address ?? this;
    this.#refuse = (one, mayClose) => {
      const sequence = one === this ? undefined : (one as Sequence);
      if (sequence !== undefined && sequence.charge > refusedBytes(sequence)) this.#skip(sequence);
      else if (mayClose) giveWay();
      else return false;
      return true;
    };
  }

  /** Bytes of incomplete messages. */
  get held(): number {
    return this.#held;
  }

  /** The connection is closed: gives back what its messages hold. */
  close(): void {
    for (const sequence of this.#open.values()) this.#charge(sequence, -sequence.charge);
    this.#open.clear();
    this.cache(-this.#cached);
    this.#room = undefined;
  }

  /** The atom cache of the connection holds `bytes` more, or less. */
  cache(bytes: number): void {
    this.#cached += bytes;
    const more = Math.max(0, this.#cached - OWN_ATOM_BYTES) - this.#cachedInRoom;
    if (more === 0) return;
    this.#cachedInRoom += more;
    this.#room?.take(this.#address, this, more, this.#refuse);
  }

  /**
   * The first fragment of a message, with `size` bytes for {@link Fragments.append}: control term and first bytes of the body.
   * @param count number of fragments
   */
  startFirst(id: bigint, count: bigint, size: number, atomRefs: readonly Atom[]): void {
    const key = keyOf(id);
    if (id === 0n || count === 0n || this.#open.has(key))
      throw malformed("starts a message that is open already, or has no sequence number");
    if (this.#open.size >= this.#limits.maxOpenSequences)
      throw exceeded("maxOpenSequences", this.#limits.maxOpenSequences);
    const sequence: Sequence = {
      key,
      left: count,
      bytes: EMPTY,
      size: 0,
      announced: Number(count) * size,
      atomRefs,
      atomBytes: atomRefs.reduce((sum, atom) => sum + atomBytes(atom), 0),
      skipped: -1,
      charge: 0,
    };
    this.#open.set(key, sequence);
    this.#current = sequence;
    this.#hold(sequence, size, sequence.atomBytes + MESSAGE_CHARGE);
  }

  /** A further fragment; `number` counts down to 1. */
  startNext(id: bigint, number: bigint, size: number): void {
    const sequence = this.#open.get(keyOf(id));
    if (sequence === undefined || sequence.left !== number) throw malformed("is out of order");
    this.#hold(sequence, size);
    this.#current = sequence;
  }

  /**
   * Adds bytes to the fragment that `startFirst` or `startNext` announced.
   * @param left missing bytes of the fragment
   */
  append(part: Buffer, left: number): WholeMessage | undefined {
    const sequence = this.#current as Sequence;
    if (sequence.skipped < 0) this.#add(sequence, part);
    else {
      const wanted = Math.min(part.length, OVERSIZED_HEAD_BYTES - sequence.size);
      if (wanted > 0) this.#add(sequence, part.subarray(0, wanted));
      sequence.skipped += part.length - wanted;
    }
    if (left > 0) return undefined;
    this.#current = undefined;
    sequence.left--;
    if (sequence.left > 0n) return undefined;
    this.#open = without(this.#open, sequence.key);
    this.#charge(sequence, -sequence.charge);
    const { atomRefs, size } = sequence;
    const missingBytes = Math.max(0, sequence.skipped);
    if (this.#room) this.#room.longest = Math.max(this.#room.longest, size + missingBytes);
    return { bytes: fitted(sequence.bytes, size), atomRefs, missingBytes };
  }

  /** Copies received bytes to their place. */
  #add(sequence: Sequence, part: Buffer): void {
    const size = sequence.size + part.length;
    if (size > sequence.bytes.length) {
      const room = size * GROWTH[this.#open.size > FEW ? "many" : "few"];
      const likely = size <= sequence.announced ? Math.min(sequence.announced, room) : size * 2;
      const longer = Buffer.allocUnsafeSlow(Math.max(size, Math.min(likely, this.#limits.maxFragmentBytes)));
      sequence.bytes.copy(longer, 0, 0, sequence.size);
      sequence.bytes = longer;
    }
    part.copy(sequence.bytes, sequence.size);
    sequence.size = size;
  }

  /** Counts a fragment of `size` bytes, or skips the message when it is too long. */
  #hold(sequence: Sequence, size: number, atoms = 0): void {
    if (sequence.skipped >= 0) {
      this.#charge(sequence, 0);
      return;
    }
    const charge = Math.max(size, LEAST_CHARGE) + atoms;
    const { maxFragmentBytes } = this.#limits;
    const most = this.#maxMessageBytes;
    // A message that is alone may use the whole limit for its own bytes.
    const held = this.#open.size === 1 && size >= LEAST_CHARGE ? sequence.size + size : this.#held + charge;
    if (held <= maxFragmentBytes && (most === undefined || sequence.size + size <= most)) {
      this.#charge(sequence, charge);
      return;
    }
    if (!this.#holdsData) throw exceeded("maxFragmentBytes", maxFragmentBytes);
    this.#skip(sequence);
  }

  /** Whether incomplete messages have data, and are not many fragments with next to nothing. */
  get #holdsData(): boolean {
    let bytes = 0;
    for (const { size } of this.#open.values()) bytes += size;
    return bytes > this.#held / 2;
  }

  /** Keeps only the first bytes of a message. */
  #skip(sequence: Sequence): void {
    const head = Buffer.from(sequence.bytes.subarray(0, Math.min(sequence.size, OVERSIZED_HEAD_BYTES)));
    sequence.skipped = sequence.size - head.length;
    sequence.size = head.length;
    sequence.bytes = head;
    this.#charge(sequence, refusedBytes(sequence) - sequence.charge);
  }

  #charge(sequence: Sequence, bytes: number): void {
    sequence.charge += bytes;
    this.#held += bytes;
    this.#room?.take(this.#address, sequence, bytes, this.#refuse);
  }
}

/**
 * Removes an entry, the last one with its Map. An emptied Map makes a new table, and V8 keeps that alive until the next full
 * garbage collection: with a few thousand of them, long messages would cause one every 200 MB.
 */
export function without<K, V>(map: Map<K, V>, key: K): Map<K, V> {
  if (map.size === 1 && map.has(key)) return new Map();
  map.delete(key);
  return map;
}

/** A text that is no number: the hashes that V8 makes of numbers are known, and a peer could choose ids with the same one. */
function keyOf(id: bigint): string {
  return `#${id}`;
}

/** The first `size` bytes. They move to less memory when much of it would be kept for nothing. */
function fitted(bytes: Buffer, size: number): Buffer {
  if (size > bytes.length * LEAST_USED) return bytes.subarray(0, size);
  const copy = Buffer.allocUnsafeSlow(size);
  bytes.copy(copy);
  free(bytes);
  return copy;
}

/** What a refused message still holds. */
function refusedBytes(sequence: Sequence): number {
  return MESSAGE_CHARGE + OVERSIZED_HEAD_BYTES + sequence.atomBytes;
}

function malformed(what: string): Error {
  return coreError("FRAME_MALFORMED", `A fragment ${what}. Check the peer's distribution library.`);
}

function exceeded(limit: keyof FragmentLimits, value: number): Error {
  return coreError(
    "FRAGMENT_LIMIT",
    `Incomplete messages exceed ${limit} (${value}). Raise the limit if you expect such messages.`,
    { context: { limit } },
  );
}
