// The encoder for the external term format, and the buffer that it writes to.
//
// This file is long because the encoder and the buffer are a single class. Splitting them would need a
// function call for each byte, which costs more than writing the byte.
import { allocate, BufferView, bytesOfText, utf8Length, writeUtf8 } from "#platform";
import { etfError } from "../errors.ts";
import { adoptTerm, clientValues } from "../other-copies.ts";
import { ownCopy } from "../own-copy.ts";
import { tokenEnd } from "../raw/skip.ts";
import type { Term } from "../term.ts";
import { ATOM_FALSE, ATOM_TRUE, Atom, atomWire } from "../terms/atom.ts";
import { ImproperList, NativeRecord, Tuple } from "../terms/containers.ts";
import { ExportFun, Fun } from "../terms/funs.ts";
import { Pid, Port, Reference } from "../terms/identifiers.ts";
import { isBytes } from "../terms/is-bytes.ts";
import { hasDuplicateKeys } from "../terms/map-keys.ts";
import { BitString, Float, LocalTerm } from "../terms/scalars.ts";
import { TermMap } from "../terms/term-map.ts";
import type { AtomReferences } from "./atom-references.ts";
import { EncodedTerm, FIRST_ATOM } from "./encoded-term.ts";

/** How a {@link TermWriter} uses memory, and which format it writes. */
export interface TermWriterOptions {
  /** The size in bytes of each output buffer (slab) that the writer allocates. The default is 64 KiB. */
  readonly slabBytes?: number | undefined;
  /**
   * The maximum nesting depth (`ETF_DEPTH_LIMIT`). The default is 1,000,000, which in practice only a cyclic
   * term reaches.
   */
  readonly maxDepth?: number | undefined;
  /**
   * Writes atoms in Latin-1 (ATOM_EXT) where possible, as `term_to_binary/1` did before OTP 26. This is not
   * allowed on a distribution connection.
   */
  readonly latin1Atoms?: boolean | undefined;
  /**
   * Writes ports with an ID below 2^28 as NEW_PORT_EXT, as OTP 25 and older do. A node without the V4_NC flag
   * cannot read ports in the newer format.
   */
  readonly shortPorts?: boolean | undefined;
  /**
   * Binaries and byte ranges of this size or more are attached to the output by reference instead of being
   * copied. {@link TermWriter.takeParts} returns the original bytes, so do not change them until the output
   * has been sent. By default everything is copied.
   */
  readonly attachBytes?: number | undefined;
  /**
   * Lets the caller free large copies early. With {@link TermWriter.copiesBinaries}, a large binary is copied
   * into its own buffer instead of the slab, and that buffer is passed to this function. The caller can free
   * it once the output has been sent.
   * @internal
   */
  readonly onLargeCopy?: ((copy: Buffer) => void) | undefined;
  /**
   * Asked before a large binary is copied for `onLargeCopy`. If it returns true, the binary is borrowed
   * instead. Before the binary can change, the caller must then either send the output or call
   * {@link TermWriter.copyBorrowed}.
   * @internal
   */
  readonly mayBorrow?: (() => boolean) | undefined;
}

/** A part of the output that refers to the caller's bytes instead of being copied into the slab. */
interface Attachment {
  /** The output position at which the bytes belong, as returned by {@link TermWriter.mark}. */
  at: number;
  bytes: Buffer;
  /** Whether the bytes may change after the current frame. See {@link TermWriterOptions.mayBorrow}. */
  isBorrowed: boolean;
}

const DEFAULT_SLAB_BYTES = 64 * 1024;
/**
 * A slab larger than this is not reused, so that a connection does not hold on to a lot of memory after a
 * burst.
 */
const MAX_REUSED_BYTES = 256 * 1024;
/**
 * The smallest binary for which {@link TermWriterOptions.onLargeCopy} is called. Freeing a smaller copy early
 * costs more than it saves.
 */
const LARGE_COPY_BYTES = 128 * 1024;
const DEFAULT_MAX_DEPTH = 1_000_000;
const MAX_U32 = 0xffff_ffff;
const TWO_32 = 2 ** 32;
/** The smallest magnitude that does not fit in the 255 bytes of a SMALL_BIG_EXT. */
const SMALL_BIG_LIMIT = 1n << 2040n;
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);
const MIN_SAFE = -MAX_SAFE;
/**
 * Byte ranges up to this length are copied in a loop. `TypedArray.set` would need a view of the range, and
 * creating a view costs as much as copying 130 bytes.
 */
const LOOP_COPY_BYTES = 128;
/** From this length on, it is faster to copy 32-bit words than single bytes. */
const WORD_COPY_BYTES = 16;
/**
 * The largest source buffer that is copied in 32-bit words. Copying words needs a DataView of the source, and
 * the writer caches that view. With a larger source, the cached view would keep too much memory alive.
 */
const MAX_VIEWED_BYTES = 64 * 1024;
/** Binaries up to this length are copied in a loop, which is as fast as `TypedArray.set` for so few bytes. */
const LOOP_BINARY_BYTES = 10;
/** ASCII strings up to this length are written by a loop. */
const LOOP_STRING_LENGTH = 48;
/** Up to this length, reserving three bytes for each character is cheaper than measuring a string first. */
const UNMEASURED_STRING_LENGTH = 512;

const NO_WORDS = new DataView(new ArrayBuffer(0));

/**
 * Markers for what to write after a container's last element. They are objects because V8 compares objects
 * fastest.
 */
const NOTHING: readonly Term[] = [];
const NIL: readonly Term[] = [];
/** Marks that a fun's size field must be filled in once its captured values have been written. */
const FUN_SIZE: readonly Term[] = [];
const EMPTY: readonly Term[] = [];

/**
 * A stack frame that saves our position in a container while one of its elements is written. Frames are
 * reused.
 */
class Container {
  items = EMPTY;
  index = 0;
  length = 0;
  tail: Term = NOTHING;
  inner: Container | undefined = undefined;
  readonly outer: Container | undefined;

  constructor(outer: Container | undefined) {
    this.outer = outer;
  }
}

/** The bytes of an {@link EncodedTerm} between two of its gaps. */
class Piece {
  readonly term: EncodedTerm;
  readonly start: number;
  readonly end: number;
  /** For each of the term's atoms, its number in the current message, or -1. Undefined if they all stay. */
  readonly numbers: readonly number[] | undefined;

  constructor(term: EncodedTerm, start: number, end: number, numbers: readonly number[] | undefined) {
    this.term = term;
    this.start = start;
    this.end = end;
    this.numbers = numbers;
  }
}

/**
 * Writes terms and frames into large buffers, called slabs. {@link TermWriter.take} returns views of a slab,
 * which are not overwritten until you call {@link TermWriter.reuse}, so a socket can send them without a
 * copy. A slab stays in memory as long as any of its views does.
 *
 * A mark ({@link TermWriter.mark}) is a position that counts from the first byte not yet taken. It stays
 * valid until the next `take`, even if the bytes move to another slab.
 *
 * @example
 * ```ts
 * const out = new TermWriter();
 * const mark = out.mark();
 * out.u32(0);
 * out.term(tuple(atom("ok"), 1));
 * out.patchU32(mark, out.mark() - mark - 4);
 * socket.write(out.take());
 * ```
 */
export class TermWriter {
  /**
   * The current output buffer. To write to it directly, call {@link TermWriter.ensure}, write the bytes, and
   * then advance `position`.
   */
  bytes: Buffer;
  /** The index in `bytes` at which the next byte is written. */
  position: number;
  /** The `ArrayBuffer` behind the current slab. */
  #memory: ArrayBufferLike;
  /** DataViews of the slab and of the last copied source, used to copy four bytes at a time. */
  #slab: DataView;
  #source: Uint8Array | undefined;
  #words: DataView = NO_WORDS;
  /**
   * If set, atoms are written as ATOM_CACHE_REF where possible. The message must then be sent with a matching
   * distribution header.
   */
  atomReferences: AtomReferences | undefined;
  /**
   * Whether to copy the binaries in terms even if they are large, because their owner may change them. This
   * does not affect byte ranges passed to `copy`.
   */
  copiesBinaries = false;
  #start: number;
  readonly #slabBytes: number;
  readonly #maxDepth: number;
  readonly #latin1Atoms: boolean;
  readonly #shortPorts: boolean;
  readonly #attachBytes: number;
  readonly #onLargeCopy: TermWriterOptions["onLargeCopy"];
  readonly #mayBorrow: TermWriterOptions["mayBorrow"];
  /** The attached parts of the output, in order. `#attachedBytes` is their total length. */
  readonly #attached: Attachment[] = [];
  #attachedBytes = 0;
  readonly #containers = new Container(undefined);
  readonly #patches: number[] = [];

  constructor(options: TermWriterOptions = {}) {
    this.#slabBytes = options.slabBytes ?? DEFAULT_SLAB_BYTES;
    this.#maxDepth = options.maxDepth ?? DEFAULT_MAX_DEPTH;
    this.#latin1Atoms = options.latin1Atoms ?? false;
    this.#shortPorts = options.shortPorts ?? false;
    this.#attachBytes = Math.max(options.attachBytes ?? 2 ** 31 - 1, LOOP_COPY_BYTES + 1);
    this.#onLargeCopy = options.onLargeCopy;
    this.#mayBorrow = options.mayBorrow;
    this.atomReferences = undefined;
    this.bytes = allocate(this.#slabBytes);
    this.#memory = this.bytes.buffer;
    this.#slab = wordsOf(this.bytes);
    this.position = 0;
    this.#start = 0;
  }

  /** Bytes written since the last {@link TermWriter.take}. */
  get length(): number {
    return this.position - this.#start + this.#attachedBytes;
  }

  /** Whether {@link TermWriter.takeParts} would return more than one part. */
  get attached(): boolean {
    return this.#attachedBytes > 0;
  }

  /** Reserves space for `n` more bytes. This may replace {@link TermWriter.bytes} with a new slab. */
  ensure(n: number): void {
    if (this.position + n > this.bytes.length) this.#grow(n);
  }

  /** Appends a byte. */
  u8(value: number): void {
    this.ensure(1);
    this.bytes[this.position++] = value;
  }

  /** Appends two bytes, big-endian. */
  u16(value: number): void {
    this.ensure(2);
    const at = this.position;
    this.bytes[at] = value >>> 8;
    this.bytes[at + 1] = value;
    this.position = at + 2;
  }

  /** Appends four bytes, big-endian. */
  u32(value: number): void {
    this.ensure(4);
    this.#slab.setUint32(this.position, value);
    this.position += 4;
  }

  /** Appends eight bytes, big-endian. */
  u64(value: bigint): void {
    this.ensure(8);
    this.#slab.setBigUint64(this.position, value);
    this.position += 8;
  }

  /** Overwrites four bytes at a mark. */
  patchU32(at: number, value: number): void {
    this.#slab.setUint32(this.indexOf(at), value);
  }

  /**
   * Returns the current output position, called a mark. It counts from the first byte that has not been taken
   * yet.
   */
  mark(): number {
    return this.position - this.#start + this.#attachedBytes;
  }

  /**
   * Converts a mark to an index in {@link TermWriter.bytes}. The index is valid only until more is written.
   */
  indexOf(mark: number): number {
    let index = this.#start + mark - this.#attachedBytes;
    // Search backwards, because marks are usually near the end.
    for (let i = this.#attached.length - 1; i >= 0; i--) {
      const { at, bytes } = this.#attached[i] as Attachment;
      if (at < mark) break;
      index += bytes.length;
    }
    return index;
  }

  /** Inserts a gap of `n` bytes at a mark, for the caller to fill. */
  insert(at: number, n: number): void {
    this.ensure(n);
    const from = this.indexOf(at);
    this.bytes.copyWithin(from + n, from, this.position);
    this.position += n;
    this.#shift(at, n);
  }

  /**
   * Removes `n` bytes, starting at the mark `at`. The removed range must not end in the middle of attached
   * bytes.
   */
  remove(at: number, n: number): void {
    const from = this.indexOf(at);
    const to = this.indexOf(at + n);
    this.bytes.copyWithin(from, to, this.position);
    this.position -= to - from;
    const kept = this.#attached.filter((one) => one.at < at || one.at >= at + n);
    if (kept.length < this.#attached.length) {
      this.#attached.splice(0, this.#attached.length, ...kept);
      this.#attachedBytes = kept.reduce((sum, { bytes }) => sum + bytes.length, 0);
    }
    this.#shift(at, -n);
  }

  /** Removes all bytes after a mark. */
  truncate(mark: number): void {
    this.position = this.indexOf(mark);
    while (this.#attachedBytes > 0 && (this.#attached.at(-1) as Attachment).at >= mark) {
      this.#attachedBytes -= (this.#attached.pop() as Attachment).bytes.length;
    }
  }

  /** Appends `source[start, end)`. */
  copy(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length >= this.#attachBytes) {
      this.attach(source, start, end);
      return;
    }
    this.ensure(length);
    const bytes = this.bytes;
    let at = this.position;
    if (length <= LOOP_COPY_BYTES) {
      let i = start;
      if (length >= WORD_COPY_BYTES && this.#hasWords(source)) {
        const slab = this.#slab;
        const words = this.#words;
        for (const last = end - 4; i <= last; i += 4, at += 4) slab.setInt32(at, words.getInt32(i));
      }
      while (i < end) bytes[at++] = source[i++] as number;
      this.position = at;
      return;
    }
    bytes.set(start === 0 && end === source.length ? source : source.subarray(start, end), at);
    this.position = at + length;
  }

  /**
   * Whether to copy from `source` four bytes at a time. That needs a DataView, which is worth creating only
   * when we copy from the same source more than once.
   */
  #hasWords(source: Uint8Array): boolean {
    if (source !== this.#source) {
      if (source.buffer.byteLength > MAX_VIEWED_BYTES) return false;
      this.#source = source;
      this.#words = NO_WORDS;
      return false;
    }
    if (this.#words === NO_WORDS) this.#words = wordsOf(source);
    return true;
  }

  /**
   * Appends `source[start, end)` without copying it. Do not change those bytes until the output has been
   * sent.
   */
  attach(source: Uint8Array, start: number, end: number): void {
    const bytes = new BufferView(source.buffer, source.byteOffset + start, end - start);
    this.#attached.push({ at: this.mark(), bytes, isBorrowed: false });
    this.#attachedBytes += end - start;
  }

  /**
   * Whether the output after a mark refers to a borrowed binary.
   * @internal
   */
  borrowsSince(mark: number): boolean {
    for (let i = this.#attached.length - 1; i >= 0; i--) {
      const { at, isBorrowed } = this.#attached[i] as Attachment;
      if (at < mark) break;
      if (isBorrowed) return true;
    }
    return false;
  }

  /**
   * Replaces the borrowed binaries with copies.
   * @internal
   */
  copyBorrowed(): void {
    for (const attachment of this.#attached) {
      if (attachment.isBorrowed) attachment.bytes = this.#largeCopy(attachment.bytes);
      attachment.isBorrowed = false;
    }
  }

  #largeCopy(data: Uint8Array): Buffer {
    const copy = ownCopy(data);
    this.#onLargeCopy?.(copy);
    return copy;
  }

  /**
   * Returns the output that was written since the last call. The result is a view of the slab, unless the
   * output has attached bytes, in which case it is a copy.
   */
  take(): Buffer {
    if (this.#attachedBytes > 0) {
      const parts: Buffer[] = [];
      this.takeParts(parts);
      return ownCopy(...parts);
    }
    const taken = new BufferView(this.#memory, this.#start, this.position - this.#start);
    this.#start = this.position;
    return taken;
  }

  /** Allows all earlier output to be overwritten. Call it only when nothing uses that output any more. */
  reuse(): void {
    if (this.length > 0 || this.bytes.length > MAX_REUSED_BYTES) return;
    this.#start = 0;
    this.position = 0;
  }

  /**
   * Like {@link TermWriter.take}, but never copies. It appends the output to `parts` in order, as views of
   * the slab and attached buffers.
   */
  takeParts(parts: Buffer[]): void {
    let from = this.#start;
    let before = 0;
    for (const { at, bytes } of this.#attached) {
      const to = this.#start + at - before;
      if (to > from) parts.push(this.bytes.subarray(from, to));
      parts.push(bytes);
      before += bytes.length;
      from = to;
    }
    if (this.position > from) parts.push(this.bytes.subarray(from, this.position));
    this.#start = this.position;
    this.#attached.length = 0;
    this.#attachedBytes = 0;
  }

  /** Appends an atom, in UTF-8 unless `latin1Atoms` is set. */
  atom(a: Atom): void {
    this.position = this.#atom(a, this.position);
  }

  #atom(a: Atom, at: number): number {
    if (this.atomReferences !== undefined) {
      const number = this.atomReferences.refer(a);
      if (number >= 0) {
        at = this.#reserve(2, at);
        this.bytes[at] = 82;
        this.bytes[at + 1] = number;
        return at + 2;
      }
    }
    if (this.#latin1Atoms && isLatin1(a.text)) return this.#latin1Atom(a.text, at);
    const size = a.size === 0 ? atomWire(a).length : a.size;
    at = this.#reserve(size + 8, at);
    const slab = this.#slab;
    // These writes may run past the end of the atom. That is harmless, because later output overwrites the
    // extra bytes.
    slab.setFloat64(at, a.head, true);
    if (size > 8) {
      const words = a.words as DataView;
      for (let i = 8; i < size; i += 4) slab.setInt32(at + i, words.getInt32(i, true), true);
    }
    return at + size;
  }

  /**
   * Reserves space for `n` bytes at index `at`, and returns where to write them. The index changes if the
   * output has to move to a larger slab.
   */
  #reserve(n: number, at: number): number {
    if (at + n <= this.bytes.length) return at;
    this.position = at;
    this.#grow(n);
    return this.position;
  }

  /** Appends a pid as NEW_PID_EXT. */
  pid(pid: Pid): void {
    this.u8(88);
    const at = this.#reserve(12, this.#atom(pid.node, this.position));
    const slab = this.#slab;
    slab.setUint32(at, pid.id);
    slab.setUint32(at + 4, pid.serial);
    slab.setUint32(at + 8, pid.creation);
    this.position = at + 12;
  }

  /** Appends a port as V4_PORT_EXT. With `shortPorts`, a port with a small ID is written as NEW_PORT_EXT. */
  port(port: Port): void {
    const short = this.#shortPorts && port.id < 1n << 28n;
    this.u8(short ? 89 : 120);
    this.atom(port.node);
    if (short) this.u32(Number(port.id));
    else this.u64(port.id);
    this.u32(port.creation);
  }

  /** Appends a reference as NEWER_REFERENCE_EXT. */
  reference(reference: Reference): void {
    const words = reference.words;
    this.u8(90);
    this.u16(words.length);
    let at = this.#reserve(4 + words.length * 4, this.#atom(reference.node, this.position));
    const slab = this.#slab;
    slab.setUint32(at, reference.creation);
    at += 4;
    for (let i = 0; i < words.length; i++, at += 4) slab.setUint32(at, words[i] as number);
    this.position = at;
  }

  /** Appends the header of a tuple. Write its elements next. */
  tupleHeader(arity: number): void {
    this.ensure(5);
    this.position = this.#tupleHeader(arity, this.position);
  }

  #tupleHeader(arity: number, at: number): number {
    if (arity > 255) return this.#head(105, arity, at);
    this.#slab.setUint16(at, (104 << 8) | arity);
    return at + 2;
  }

  /** Appends the header of a map. Write its keys and values next. @internal */
  mapHeader(size: number): void {
    this.position = this.#head(116, size, this.#reserve(5, this.position));
  }

  /** Appends the header of a list. Write its elements next, and then {@link TermWriter.nil}. @internal */
  listHeader(length: number): void {
    if (length > 0) this.position = this.#head(108, length, this.#reserve(5, this.position));
  }

  /** Appends `[]`. @internal */
  nil(): void {
    this.u8(106);
  }

  /** Appends a string as a binary, unless it has a lone surrogate. @internal */
  text(text: string): boolean {
    let end = this.#ascii(text, this.position);
    if (end < 0 && text.isWellFormed()) end = this.#utf8(text, this.position);
    if (end >= 0) this.position = end;
    return end >= 0;
  }

  /**
   * Appends the numbers, atoms and binaries that follow `index`.
   * @returns the index of the first other item
   * @internal
   */
  leaves(items: readonly Term[], index: number): number {
    return this.#leaves(items, index, items.length);
  }

  /** Appends an integer, or a float that has a fraction. @internal */
  number(n: number): void {
    this.position = this.#number(n, this.#reserve(11, this.position));
  }

  /** @throws IsthmusError `ETF_NUMBER_UNSAFE`; `ETF_UNREPRESENTABLE` for a fraction, `NaN` or an infinity */
  integer(n: number | bigint): void {
    if (typeof n === "bigint") this.#bigint(n);
    else if (Number.isInteger(n)) this.number(n);
    else throw etfError("ETF_UNREPRESENTABLE", `${n} is not an integer.`);
  }

  /**
   * Appends one term, without a version byte. If it throws, the output ends with an incomplete term, which
   * you must remove with {@link TermWriter.truncate}.
   * @throws IsthmusError `ETF_NUMBER_UNSAFE`, `ETF_UNREPRESENTABLE`, `ETF_DUPLICATE_KEY`, `ETF_DEPTH_LIMIT`,
   *   `ETF_SIZE_LIMIT`
   */
  term(term: Term): void {
    let items: readonly Term[] = [term];
    let index = 0;
    let length = 1;
    let tail: Term = NOTHING;
    let depth = 0;
    let outer = this.#containers;
    const patches = this.#patches.length;
    for (;;) {
      if (index < length) index = this.#leaves(items, index, length);
      if (index < length) {
        const container = items[index++] as Term;
        let opened: readonly Term[] | undefined;
        let openedTail: Term = NOTHING;
        const at = this.#reserve(16, this.position);
        if (Array.isArray(container)) {
          opened = ofClient(container);
          const end = opened === undefined ? this.#byteList(container, at) : at;
          if (end >= 0) {
            this.position = end;
          } else {
            opened = container as readonly Term[];
            openedTail = NIL;
            this.position = this.#head(108, opened.length, at);
          }
        } else if (container instanceof Tuple) {
          opened = container.elements;
          this.position = this.#tupleHeader(opened.length, at);
        } else if (container instanceof TermMap) {
          opened = container.flat;
          this.position = this.#head(116, opened.length >>> 1, at);
        } else if (container instanceof Float) {
          this.position = this.#float(container.value, at);
        } else if (container instanceof Pid) {
          this.pid(container);
        } else if (container instanceof Reference) {
          this.reference(container);
        } else if (container instanceof EncodedTerm) {
          opened = this.#piecesOf(container);
        } else if (container instanceof Piece) {
          this.#piece(container);
        } else if (container instanceof ImproperList) {
          opened = container.elements;
          openedTail = container.tail;
          this.position = this.#head(108, opened.length, at);
        } else if (container instanceof Map) {
          opened = ofClient(container);
          if (opened === undefined) {
            opened = flattened(container);
            this.position = this.#head(116, opened.length >>> 1, at);
          }
        } else if (container instanceof Fun) {
          opened = container.free;
          openedTail = FUN_SIZE;
          this.#funHead(container);
        } else if (container instanceof NativeRecord) {
          opened = container.values;
          this.#recordHead(container);
        } else {
          opened = converted(container);
          if (opened === undefined) this.#rare(container);
        }
        if (opened === undefined) continue;
        if (depth >= this.#maxDepth) {
          this.#patches.length = patches;
          throw etfError(
            "ETF_DEPTH_LIMIT",
            `The term is nested deeper than ${this.#maxDepth} levels. Check it for a circular reference, or raise maxDepth.`,
          );
        }
        outer.items = items;
        outer.index = index;
        outer.length = length;
        outer.tail = tail;
        outer = outer.inner ??= new Container(outer);
        depth++;
        items = opened;
        length = opened.length;
        // Write arrays of numbers in a separate loop. V8 gives such arrays a different hidden class, and
        // mixing the two classes would slow down every element access in this loop.
        index = typeof opened[0] === "number" ? this.#numbers(opened, length) : 0;
        tail = openedTail;
        continue;
      }
      if (tail === NIL) {
        this.u8(106);
      } else if (tail === FUN_SIZE) {
        const mark = this.#patches.pop() as number;
        this.patchU32(mark, this.mark() - mark);
      } else if (tail !== NOTHING) {
        items = [tail];
        index = 0;
        length = 1;
        tail = NOTHING;
        continue;
      }
      if (depth === 0) {
        // Clear the frames, so that the reused stack does not keep written terms alive.
        outer.items = EMPTY;
        for (let one = outer.inner; one !== undefined && one.items !== EMPTY; one = one.inner) {
          one.items = EMPTY;
          one.tail = NOTHING;
        }
        return;
      }
      depth--;
      outer = outer.outer as Container;
      items = outer.items;
      index = outer.index;
      length = outer.length;
      tail = outer.tail;
    }
  }

  /** Splits an encoded term at its gaps, and gives its atoms their numbers in the current message. */
  #piecesOf(term: EncodedTerm): Term[] {
    const references = this.atomReferences;
    const isAdopted = references?.adopt(term.atoms, FIRST_ATOM) === true;
    const numbers = isAdopted ? undefined : term.atoms.map((a) => references?.refer(a) ?? -1);
    const pieces: unknown[] = [];
    let start = 0;
    for (let i = 0; i < term.gaps.length; i++) {
      pieces.push(new Piece(term, start, term.gapsAt[i] as number, numbers), term.gaps[i]);
      start = term.gapsAt[i] as number;
    }
    pieces.push(new Piece(term, start, term.length, numbers));
    return pieces as Term[];
  }

  #piece({ term, start, end, numbers }: Piece): void {
    const source = term.bytes;
    if (numbers === undefined) {
      this.#copyIn(source, start, end);
      return;
    }

    let written = start;
    // The bytes are copied in one go afterwards, unless an atom has no number and must be written in full.
    if (numbers.includes(-1)) {
      for (let at = nextReference(source, start, end); at < end; at = nextReference(source, written, end)) {
        this.#copyIn(source, written, at);
        this.atom(term.atoms[(source[at + 1] as number) - FIRST_ATOM] as Atom);
        written = at + 2;
      }
    }
    this.#copyIn(source, written, end);
    if (written > start || numbers.length === 0) return;

    const { bytes, position } = this;
    let at = nextReference(bytes, position - (end - start), position);
    for (; at < position; at = nextReference(bytes, at + 2, position))
      bytes[at + 1] = numbers[(bytes[at + 1] as number) - FIRST_ATOM] as number;
  }

  /** Like {@link TermWriter.copy}, but never attaches, so the bytes can be changed afterwards. */
  #copyIn(source: Buffer, start: number, end: number): void {
    let at = this.#reserve(end - start, this.position);
    const bytes = this.bytes;
    this.position = at + (end - start);
    if (end - start > LOOP_COPY_BYTES) bytes.set(source.subarray(start, end), at);
    else for (let i = start; i < end; i++) bytes[at++] = source[i] as number;
  }

  /**
   * Writes the numbers at the start of an array.
   * @returns the index of the first item that is not a number
   */
  #numbers(items: readonly Term[], length: number): number {
    let index = 0;
    let at = this.position;
    for (let end = 0; index === end && index < length;) {
      // Reserve space for a batch of numbers at once.
      end = Math.min(length, index + 64);
      at = this.#reserve(11 * (end - index), at);
      for (; index < end; index++) {
        const item = items[index];
        if (typeof item !== "number") break;
        at = this.#number(item, at);
      }
    }
    this.position = at;
    return index;
  }

  /**
   * Writes a run of the most common scalars: numbers, atoms, binaries and strings.
   * @returns the index of the first item of any other kind
   */
  #leaves(items: readonly Term[], index: number, length: number): number {
    let at = this.position;
    for (; index < length; index++) {
      const item = items[index] as Term;
      const a = typeof item !== "boolean" ? item : item ? ATOM_TRUE : ATOM_FALSE;
      if (typeof a === "number") at = this.#number(a, this.#reserve(11, at));
      else if (typeof a === "string") at = this.#string(a, at);
      else if (a instanceof Atom) at = this.#atom(a, at);
      else if (isBytes(a)) at = this.#binary(109, a, -1, at);
      else break;
    }
    this.position = at;
    return index;
  }

  /** Writes a number at index `at`. The caller must have reserved 11 bytes. */
  #number(n: number, at: number): number {
    const slab = this.#slab;
    const integer = n | 0;
    if (integer !== n) return this.#largeNumber(n, at);
    if (integer >>> 8 === 0) {
      slab.setUint16(at, (97 << 8) | integer);
      return at + 2;
    }
    slab.setUint8(at, 98);
    slab.setInt32(at + 1, integer);
    return at + 5;
  }

  #largeNumber(n: number, at: number): number {
    const bytes = this.bytes;
    if (!Number.isInteger(n)) return this.#float(n, at);
    if (!Number.isSafeInteger(n)) {
      throw etfError(
        "ETF_NUMBER_UNSAFE",
        "An integer is beyond 2^53, so it may have been rounded. Use a bigint for an integer, or new Float(value) for a float.",
      );
    }
    const magnitude = Math.abs(n);
    this.#slab.setUint32(at + 3, magnitude, true);
    this.#slab.setUint32(at + 7, magnitude / TWO_32, true);
    let end = at + 11;
    while (bytes[end - 1] === 0) end--;
    bytes[at] = 110;
    bytes[at + 1] = end - at - 3;
    bytes[at + 2] = n < 0 ? 1 : 0;
    return end;
  }

  #bigint(n: bigint): void {
    if (n >= MIN_SAFE && n <= MAX_SAFE) {
      this.number(Number(n));
      return;
    }
    let magnitude = n < 0n ? -n : n;
    if (magnitude >= SMALL_BIG_LIMIT) {
      const hex = magnitude.toString(16);
      const digits = bytesOfText(hex.length % 2 === 0 ? hex : `0${hex}`, "hex").reverse();
      this.ensure(5);
      this.position = this.#head(111, digits.length, this.position);
      this.u8(n < 0n ? 1 : 0);
      this.copy(digits, 0, digits.length);
      return;
    }
    this.ensure(3 + 256);
    const bytes = this.bytes;
    const at = this.position;
    let end = at + 3;
    // Each iteration writes the lowest 64 bits that remain.
    for (; magnitude > 0n; magnitude >>= 64n, end += 8) this.#slab.setBigUint64(end, magnitude, true);
    while (bytes[end - 1] === 0) end--;
    bytes[at] = 110;
    bytes[at + 1] = end - at - 3;
    bytes[at + 2] = n < 0n ? 1 : 0;
    this.position = end;
  }

  /** Writes a float at index `at`. The caller must have reserved 9 bytes. */
  #float(value: number, at: number): number {
    if (!Number.isFinite(value)) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `Erlang cannot represent the number ${value}. Use an atom instead.`,
      );
    }
    this.bytes[at] = 70;
    this.#slab.setFloat64(at + 1, value);
    return at + 9;
  }

  /** Writes a string as a UTF-8 binary. */
  #string(text: string, at: number): number {
    const end = this.#ascii(text, at);
    if (end >= 0) return end;
    if (!text.isWellFormed()) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        "A string has an unpaired surrogate and cannot be encoded in UTF-8. Call toWellFormed() on it first.",
      );
    }
    return this.#utf8(text, at);
  }

  /** Writes a short ASCII string if the slab has room for it. Otherwise it returns -1. */
  #ascii(text: string, at: number): number {
    const length = text.length;
    if (length > LOOP_STRING_LENGTH || at + 5 + length > this.bytes.length) return -1;
    return writeAscii(this.#slab, text, at + 5) ? this.#head(109, length, at) + length : -1;
  }

  #utf8(text: string, at: number): number {
    const most = text.length <= UNMEASURED_STRING_LENGTH ? text.length * 3 : utf8Length(text);
    at = this.#reserve(5 + most, at);
    const size = writeUtf8(this.bytes, text, at + 5, most);
    return this.#head(109, size, at) + size;
  }

  /** @param bits the number of bits in the last byte of a BIT_BINARY_EXT, or -1 for a binary */
  #binary(tag: number, data: Uint8Array, bits: number, at: number): number {
    const length = data.length;
    if (length > MAX_U32) {
      throw etfError(
        "ETF_SIZE_LIMIT",
        `A binary has ${length} bytes, which is more than the external term format allows. Split it into smaller binaries.`,
      );
    }
    let isCopied = length < this.#attachBytes || this.copiesBinaries;
    let isBorrowed = false;
    if (length >= LARGE_COPY_BYTES && this.copiesBinaries && this.#onLargeCopy !== undefined) {
      isBorrowed = this.#mayBorrow?.() === true;
      if (!isBorrowed) data = this.#largeCopy(data);
      isCopied = false;
    }
    at = this.#reserve(isCopied ? length + 6 : 6, at);
    at = this.#head(tag, length, at);
    const bytes = this.bytes;
    if (bits >= 0) bytes[at++] = bits;
    if (!isCopied) {
      this.position = at;
      this.attach(data, 0, length);
      (this.#attached.at(-1) as Attachment).isBorrowed = isBorrowed;
      return at;
    }
    if (length > LOOP_BINARY_BYTES) {
      bytes.set(data, at);
      return at + length;
    }
    for (let i = 0; i < length; i++) bytes[at++] = data[i] as number;
    return at;
  }

  /**
   * Writes a list of up to 65535 integers from 0 to 255 as STRING_EXT, as a BEAM does.
   * @returns the new position, or -1 if it is any other kind of list
   */
  #byteList(list: readonly Term[], at: number): number {
    const length = list.length;
    if (length > 65535) return -1;
    for (let i = 0; i < length; i++) {
      const item = list[i];
      if (
        typeof item === "number"
          ? (item & 255) !== item
          : typeof item !== "bigint" || item < 0n || item > 255n
      ) {
        return -1;
      }
    }
    at = this.#reserve(3 + length, at);
    const bytes = this.bytes;
    if (length === 0) {
      bytes[at] = 106;
      return at + 1;
    }
    bytes[at] = 107;
    bytes[at + 1] = length >>> 8;
    bytes[at + 2] = length;
    at += 3;
    for (let i = 0; i < length; i++) bytes[at++] = Number(list[i]);
    return at;
  }

  /** Writes a tag and a 32-bit length. The caller must have reserved 5 bytes. */
  #head(tag: number, length: number, at: number): number {
    const slab = this.#slab;
    slab.setUint8(at, tag);
    slab.setInt32(at + 1, length);
    return at + 5;
  }

  #latin1Atom(text: string, at: number): number {
    at = this.#reserve(3 + text.length, at);
    this.bytes[at] = 100;
    this.bytes[at + 1] = text.length >>> 8;
    this.bytes[at + 2] = text.length;
    return at + 3 + this.bytes.write(text, at + 3, text.length, "latin1");
  }

  #funHead(fun: Fun): void {
    this.u8(112);
    this.#patches.push(this.mark());
    this.u32(0);
    this.u8(fun.arity);
    this.copy(fun.uniq, 0, 16);
    this.u32(fun.index);
    this.u32(fun.free.length);
    this.atom(fun.module);
    this.number(fun.oldIndex);
    this.number(fun.oldUniq);
    this.pid(fun.creator);
  }

  #recordHead(record: NativeRecord): void {
    this.position = this.#head(67, record.fields.length, this.position);
    this.u8(record.exported ? 1 : 0);
    this.atom(record.module);
    this.atom(record.name);
    for (const field of record.fields) this.atom(field);
  }

  #rare(term: unknown): void {
    if (typeof term === "bigint") {
      this.#bigint(term);
    } else if (term instanceof Port) {
      this.port(term);
    } else if (term instanceof BitString) {
      this.position = this.#binary(77, term.bytes, term.bits, this.position);
    } else if (term instanceof ExportFun) {
      this.u8(113);
      this.atom(term.module);
      this.atom(term.function);
      this.number(term.arity);
    } else if (term instanceof LocalTerm) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        "A LocalTerm cannot be nested in another term or sent in a message. Pass it directly to encode().",
      );
    } else {
      const what =
        term === null
          ? "null"
          : typeof term === "object"
            ? `An object of class ${term.constructor?.name ?? "null"}`
            : `A value of type ${typeof term}`;
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `${what} is not a term. Build terms with the constructors in @isthmus/etf, or convert the value with toTerm from @isthmus/client.`,
      );
    }
  }

  /** Adds `n` to the position of every attachment that is at or after the mark `from`. */
  #shift(from: number, n: number): void {
    for (let i = this.#attached.length - 1; i >= 0; i--) {
      const one = this.#attached[i] as Attachment;
      if (one.at < from) return;
      one.at += n;
    }
  }

  #grow(n: number): void {
    const used = this.position - this.#start;
    // Double the used size, so that many small writes cause few copies. If a large write needs more, reserve
    // its `n` bytes plus half the used size.
    const size = Math.max(this.#slabBytes, used + Math.max(n + (used >>> 1), used) + 1024);
    const slab = allocate(size);
    slab.set(this.bytes.subarray(this.#start, this.position));
    this.bytes = slab;
    this.#memory = slab.buffer;
    this.#slab = wordsOf(slab);
    this.#start = 0;
    this.position = used;
  }
}

/**
 * If `value` came from `@isthmus/client`, converts it to a term. The term is wrapped in an array, which is
 * what the encoder's loop expects. Returns undefined for any other object.
 */
function ofClient(value: object): Term[] | undefined {
  const term = clientValues.toTerm?.(value);
  return term === undefined ? undefined : [term];
}

/** Like {@link ofClient}, but also converts a term from another copy of this package. */
function converted(value: Term): Term[] | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const own = adoptTerm(value);
  return own === value ? ofClient(value) : [own];
}

/** Finds the next ATOM_CACHE_REF in our own output, or returns `end`. */
function nextReference(bytes: Buffer, at: number, end: number): number {
  while (at < end) {
    const tag = bytes[at];
    if (tag === 82) break;
    at = tag === 97 ? at + 2 : tokenEnd(bytes, at, end);
  }
  return at;
}

/** Writes a string four characters at a time. Returns false, with a part written, unless it is ASCII. */
function writeAscii(slab: DataView, text: string, at: number): boolean {
  const { length } = text;
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    const first = text.charCodeAt(i);
    const second = text.charCodeAt(i + 1);
    const third = text.charCodeAt(i + 2);
    const fourth = text.charCodeAt(i + 3);
    if ((first | second | third | fourth) > 127) return false;
    slab.setInt32(at + i, first | (second << 8) | (third << 16) | (fourth << 24), true);
  }
  for (; i < length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 127) return false;
    slab.setUint8(at + i, unit);
  }
  return true;
}

function isLatin1(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) > 255) return false;
  }
  return true;
}

/**
 * Flattens a JavaScript `Map` into keys and values. It checks for duplicates, because keys that are different
 * objects can be equal terms.
 */
function flattened(map: ReadonlyMap<Term, Term>): Term[] {
  const flat: Term[] = [];
  for (const [key, value] of map) flat.push(key, value);
  if (hasDuplicateKeys(flat, undefined)) {
    throw etfError("ETF_DUPLICATE_KEY", "A map has two keys that are equal terms. Remove one of them.");
  }
  return flat;
}

function wordsOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
