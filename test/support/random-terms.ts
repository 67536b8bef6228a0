import { RandomBytes } from "./random-bytes.ts";

/** Identifiers that exist: terms name them, and others that are like them. Each as the bytes of its term. */
export interface Known {
  /** A pid of the node that sends. */
  readonly me: Buffer;
  /** The judge and its alias, as the sender's cluster knows them. */
  readonly judge: Buffer;
  readonly alias: Buffer;
}

/** How often each tag is written, of those that every release reads. */
const READABLE = weighted({
  97: 8,
  98: 6,
  110: 4,
  111: 1,
  70: 4,
  99: 1,
  119: 10,
  118: 2,
  115: 2,
  100: 2,
  109: 6,
  77: 3,
  107: 4,
  106: 4,
  108: 6,
  104: 9,
  105: 2,
  116: 4,
  88: 3,
  103: 1,
  90: 3,
  114: 1,
  101: 1,
  89: 1,
  102: 1,
  120: 1,
  112: 1,
  113: 1,
});
/** Native records, which OTP 29 can read, and what no release reads in a message. */
const RECORD = 67;
const UNREADABLE = [80, 82, 117, 121, 68, 131, 0];

const ATOMS = [
  "",
  "true",
  "false",
  "nil",
  "undefined",
  "ok",
  "error",
  "normal",
  "killed",
  "alias",
  "lists",
  "erl_eval",
  "$gen_call",
  "$gen_cast",
  "system",
  "EXIT",
  "DOWN",
  "io_request",
  "io_reply",
  "rex",
  "start_child",

  "Elixir.Shop.Order",
  "stop",
  "get_state",
  "replace_state",
  "isthmus",
  "é",
  "å".repeat(100),
  "a".repeat(255),
  ...Array.from({ length: 40 }, (_, i) => `atom${i}`),
].map((text) => ({ utf8: Buffer.from(text), latin1: Buffer.from(text, "latin1") }));
/** Latin-1 cannot write these. */
const WIDE_ATOMS = ["λ", "ж".repeat(255), "日本", "𝄞"].map((text) => Buffer.from(text));
const NODES = ["x@y", "shop@10.0.0.1", "nonode@nohost", "other@127.0.0.1"].map((text) => Buffer.from(text));
const CREATIONS = [0, 1, 2, 3, 77, 0xffffffff];
const INTEGERS = [0, 1, 255, 256, 32767, 65536, 0x7ffffff, 0x8000000, 0x7fffffff, 0x80000000, 0xffffffff];
const FLOATS = [0, -0, 1.5, -1, 2 ** 53, 5e-324, Number.MAX_VALUE, -Number.MIN_VALUE, 1e22];
const OLD_FLOATS = ["1.50000000000000000000e+00", "-0.00000000000000000000e+00", "1.0e300"].map((text) =>
  Buffer.from(text.padEnd(31, "\0")),
);

/** Random terms: all tags, in the forms that a BEAM writes and in others that it reads. */
export class RandomTerms extends RandomBytes {
  known: Known;
  /** Where atoms with tag 119 and the version bytes of payloads are, in order. */
  readonly marks: number[] = [];
  /** A bit for each tag from 67 to 130 that was written since they were cleared. */
  tagsLow = 0;
  tagsHigh = 0;
  /** How many more terms the present one may have in it. */
  fuel = 0;
  /** How often a part may be one that cannot be read: once in so many. 0 is never. */
  unreadable = 0;
  readonly #records: boolean;

  /** @param records whether the receiver reads native records */
  constructor(size: number, known: Known, records: boolean) {
    super(size);
    this.known = known;
    this.#records = records;
  }

  /** Removes all that was written. */
  clear(): void {
    this.at = 0;
    this.marks.length = 0;
  }

  override mutate(start: number): void {
    super.mutate(start);
    while (this.marks.length > 0 && this.marks.at(-1)! >= start) this.marks.pop();
  }

  /** A term, small most of the time. */
  some(): void {
    this.fuel = this.once(200) ? 600 : this.once(4) ? 30 : this.below(8);
    this.term();
  }

  term(): void {
    this.fuel--;
    if (this.unreadable > 0 && this.once(this.unreadable)) {
      this.#unreadable();
      return;
    }
    if (this.#records && this.once(50)) {
      this.#record();
      return;
    }
    if (this.once(150)) this.hollow();
    const tag = this.pick(READABLE);
    switch (tag) {
      case 100:
      case 115:
      case 118:
      case 119:
        this.#anyAtom(tag);
        return;
      case 104:
      case 105: {
        const size = this.#few();
        this.tuple(size, tag);
        for (let i = 0; i < size; i++) this.term();
        return;
      }
      case 108:
        this.#list();
        return;
      case 116:
        this.#map();
        return;
      case 88:
      case 103:
        this.pid(tag);
        return;
      case 90:
      case 114:
      case 101:
        this.reference(tag);
        return;
      case 89:
      case 102:
      case 120:
        this.#port(tag);
        return;
      case 112:
        this.#fun();
        return;
      default:
        this.tag(tag);
        this.#plain(tag);
        return;
    }
  }

  tag(tag: number): void {
    if (tag < 99) this.tagsLow |= 1 << (tag - 67);
    else this.tagsHigh |= 1 << (tag - 99);
    this.bytes[this.at++] = tag;
  }

  /** The head of a tuple; now and then with the long tag, although it is small. */
  tuple(size: number, tag = this.once(12) ? 105 : 104): void {
    this.tag(tag);
    if (tag === 104) this.u8(size);
    else this.u32(size);
  }

  /** A list of no elements: a BEAM reads it as its tail, the term that follows. */
  hollow(): void {
    this.tag(108);
    this.u32(0);
  }

  /** An atom with ASCII text; now and then with another tag than a BEAM writes. */
  atom(text: Buffer, tag = this.once(8) ? this.pick([100, 115, 118]) : 119): void {
    if (tag === 119) this.marks.push(this.at);
    this.tag(tag);
    if (tag === 100 || tag === 118) this.u16(text.length);
    else this.u8(text.length);
    this.raw(text);
  }

  /** A pid: its own node's, the judge's, one with another number, or of a node that does not exist. */
  pid(tag = 88): void {
    if (tag === 103) {
      this.tag(103);
      this.#node();
      this.u32(this.below(32768));
      this.u32(this.below(8192));
      this.u8(this.below(4));
      return;
    }
    const kind = this.below(20);
    const known = kind < 16 ? this.known.me : this.known.judge;
    this.tag(88);
    if (kind === 19) {
      this.#node();
      this.#numbers(3);
      return;
    }
    this.raw(known.subarray(1));
    if (kind % 2 === 1 && this.once(kind < 16 ? 2 : 10))
      this.bytes.writeUInt32BE(this.#number(), this.at - 12);
    if (this.once(100)) this.bytes.writeUInt32BE(this.#number(), this.at - 8);
  }

  reference(tag = 90): void {
    if (tag === 101) {
      this.tag(101);
      this.#node();
      this.u32(this.below(1 << 18));
      this.u8(this.below(4));
      return;
    }
    if (tag === 90 && this.once(20)) {
      this.tag(90);
      this.raw(this.known.alias.subarray(1));
      return;
    }
    const words = this.once(3) ? 1 + this.below(5) : 3;
    this.tag(tag);
    this.u16(words);
    if (tag === 114) {
      this.#node();
      this.u8(this.below(4));
      this.u32(this.below(1 << 18));
    } else {
      // of the sender's own node, where the pid has its name and creation
      const { me } = this.known;
      this.raw(me.subarray(1, -12));
      this.raw(me.subarray(-4));
      this.u32(this.below(1 << 18));
    }
    this.#numbers(words - 1);
  }

  #plain(tag: number): void {
    switch (tag) {
      case 97:
        this.u8(this.random());
        return;
      case 98:
        this.u32(this.#number());
        return;
      case 110: {
        const size = this.below(12);
        this.u8(size);
        this.u8(this.pick([0, 0, 1, 7]));
        this.randomBytes(size);
        // leading zeros, and numbers that would fit a small integer
        if (size > 0 && this.once(3)) this.bytes.fill(0, this.at - this.below(size), this.at);
        return;
      }
      case 111: {
        const size = this.once(5000) ? 300_000 + this.below(300_000) : this.below(300);
        this.u32(size);
        this.u8(this.below(2));
        this.bytes.fill(this.random(), this.at, this.at + size);
        this.at += size;
        return;
      }
      case 70:
        if (this.once(2)) this.at = this.bytes.writeDoubleBE(this.pick(FLOATS), this.at);
        else {
          this.randomBytes(8);
          this.bytes[this.at - 8]! &= 0xbf;
        }
        return;
      case 99:
        this.raw(this.pick(OLD_FLOATS));
        return;
      case 109: {
        const size = this.once(10_000) ? 70_000 : this.below(24);
        this.u32(size);
        this.bytes.fill(this.random(), this.at, this.at + size);
        this.at += size;
        return;
      }
      case 77: {
        const size = 1 + this.below(8);
        this.u32(size);
        this.u8(1 + this.below(8));
        this.randomBytes(size);
        return;
      }
      case 107: {
        const size = this.below(20);
        this.u16(size);
        this.randomBytes(size);
        return;
      }
      case 113:
        this.atom(this.pick(ATOMS).utf8, 119);
        this.atom(this.pick(ATOMS).utf8, 119);
        this.u8(97);
        this.u8(this.random());
        return;
      default: // 106: []
        return;
    }
  }

  #anyAtom(tag: number): void {
    if (tag >= 118 && this.once(8)) {
      this.atom(this.pick(WIDE_ATOMS), 118);
      return;
    }
    const { utf8, latin1 } = this.pick(ATOMS);
    this.atom(tag >= 118 ? utf8 : latin1, tag);
  }

  #list(): void {
    const size = 1 + this.#few();
    this.tag(108);
    this.u32(size);
    for (let i = 0; i < size; i++) this.term();
    if (this.once(6)) this.term();
    else this.tag(106);
  }

  /** Keys differ by a number, but now and then one comes twice, which no BEAM reads. */
  #map(): void {
    const size = this.#few();
    const twice = this.once(60);
    this.tag(116);
    this.u32(size);
    for (let i = 0; i < size; i++) {
      const key = twice && i > 0 ? 0 : i;
      const nested = this.below(10);
      if (nested === 0) {
        this.tuple(2);
        this.term();
      } else if (nested === 1) {
        this.tag(116);
        this.u32(1);
        this.atom(ATOMS[3]!.utf8);
      }
      this.tag(98);
      this.u32(key);
      this.term();
    }
  }

  #port(tag: number): void {
    this.tag(tag);
    if (tag === 102) {
      this.#node();
      this.u32(this.below(1 << 28));
      this.u8(this.below(4));
      return;
    }
    const { me, judge } = this.known;
    const known = this.once(10) ? judge : me;
    this.raw(known.subarray(1, -12));
    // ports of the judge's node have no numbers beyond 28 bits, but a peer can write them
    if (tag === 120) this.u32(this.once(4) ? this.#number() : 0);
    this.u32(this.once(4) ? this.#number() : this.below(1000));
    this.raw(known.subarray(-4));
  }

  #fun(): void {
    const start = this.at + 1;
    const free = this.once(300) ? 256 : this.below(3);
    this.tag(112);
    this.at += 4;
    this.u8(this.below(4));
    this.randomBytes(16);
    this.u32(this.below(5));
    this.u32(free);
    this.atom(this.pick(ATOMS).utf8, 119);
    this.u8(97);
    this.u8(this.random());
    this.u8(98);
    this.u32(this.random() >>> 5);
    this.u8(88);
    this.raw(this.known.me.subarray(1));
    for (let i = 0; i < free; i++) {
      if (free > 2) this.tag(106);
      else this.term();
    }
    this.bytes.writeUInt32BE(this.at - start, start);
  }

  #record(): void {
    const size = this.below(4);
    this.tag(RECORD);
    this.u32(size);
    this.u8(this.below(2));
    for (let i = 0; i < 2 + size; i++) this.atom(ATOMS[ATOMS.length - 1 - i]!.utf8, 119);
    for (let i = 0; i < size; i++) this.term();
  }

  #unreadable(): void {
    switch (this.below(5)) {
      case 0:
        this.#record();
        return;
      case 1: // not a number
        this.tag(70);
        this.u32(0x7ff80000);
        this.u32(0);
        return;
      case 2: // a fun with more arguments than there can be
        this.tag(113);
        this.atom(ATOMS[4]!.utf8, 119);
        this.atom(ATOMS[5]!.utf8, 119);
        this.u8(98);
        this.u32(this.pick([256, 0xffffffff]));
        return;
      case 3: // a reference with too many words, or none
        this.tag(90);
        this.u16(this.pick([0, 6, 65535]));
        this.raw(this.known.me.subarray(1, -12));
        this.randomBytes(28);
        return;
      default: {
        const tag = this.pick(UNREADABLE);
        if (tag > 67 && tag < 122) this.tag(tag);
        else this.u8(tag);
        this.randomBytes(this.below(6));
        return;
      }
    }
  }

  #node(): void {
    this.atom(this.pick(NODES), 119);
    // the old tags have one byte for the creation; the new ones get theirs from `#numbers`
  }

  #numbers(count: number): void {
    for (let i = 0; i < count - 1; i++) this.u32(this.#number());
    if (count > 0) this.u32(this.pick(CREATIONS));
  }

  #number(): number {
    return this.once(2) ? this.below(1000) : this.once(2) ? this.pick(INTEGERS) : this.random();
  }

  /** So many parts that the fuel is used up in the end. */
  #few(): number {
    if (this.fuel <= 0) return 0;
    const size = this.below(Math.min(this.fuel, this.once(5) ? 255 : 5) + 1);
    this.fuel -= size;
    return size;
  }
}

function weighted(weights: Readonly<Record<number, number>>): readonly number[] {
  return Object.entries(weights).flatMap(([tag, weight]) => Array<number>(weight).fill(Number(tag)));
}
