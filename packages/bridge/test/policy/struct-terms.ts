// Random terms that are mostly plain data and structs, with a few parts that one of the quick readers must
// notice.
import { RandomBytes } from "../../../../test/support/random-bytes.ts";

const STRUCTS = "Shop.Order Decimal DateTime Date MapSet Shop.Item File.Stream Ecto.Query"
  .split(" ")
  .map((name) => `Elixir.${name}`);
const [ISO, OTHER_CALENDAR] = ["Elixir.Calendar.ISO", "Elixir.Calendar.Other"];
const FIELDS = Array.from({ length: 500 }, (_, i) => `field_${i}`);
const SPECIAL = [
  "__struct__",
  "calendar",
  "error_info",
  "error_infO",
  "erl_eval",
  "n@h",
  "",
  "é",
  "ü".repeat(200),
];
const NAMES = [...SPECIAL, ISO, OTHER_CALENDAR, ...STRUCTS, ...FIELDS];
/** The atoms of the distribution header. It lists some twice, which only an attacker would do. */
export const HEADER = [
  ...NAMES.slice(0, 100),
  "__struct__",
  "calendar",
  "field_0",
  "error_info",
  STRUCTS[2],
  ISO,
];

const FORMS = new Map(
  NAMES.map((name) => {
    const numbers = [HEADER.indexOf(name), HEADER.lastIndexOf(name)].filter((number) => number >= 0);
    return [name, { utf8: Buffer.from(name), latin1: Buffer.from(name, "latin1"), numbers }];
  }),
);
const WINDOW_BYTES = 64 * 1024;
/** A term stops growing at this size. */
const ENOUGH_BYTES = 200_000;

export class StructTerms extends RandomBytes {
  /** One in this many parts of the current term is unusual. */
  rarity = 1;

  constructor() {
    super(1 << 21);
  }

  /** Appends a message whose data is at a random depth, because `inner` depends on that. */
  message(): void {
    this.rarity = this.pick([6, 30, 200, 2000]);
    let after = 0;
    for (let levels = this.pick([0, 1, 2, 2, 2, 2, 2, 2, 3, 3]); levels > 0; levels--) {
      const size = 1 + this.below(2);
      this.#bytes(104, size);
      after += size - 1;
    }

    if (this.once(200)) this.#acrossWindowEdge();
    else if (this.once(3)) this.#withOneUnusualValue();
    else if (this.once(4)) this.#list(16 + this.below(4), 2);
    else this.map(0);
    for (; after > 0; after--) this.#term(3);
  }

  map(depth: number): void {
    const isLarge = depth < 2 && this.once(60);
    const size = isLarge ? this.pick([32, 33, 128, 129, 256, 400]) : this.below(7);
    const hasStringKeys = this.once(4);
    const isStruct = !hasStringKeys && this.once(2);
    const hasCalendar = isStruct !== this.#isRare();
    const count = size + Number(isStruct) + Number(hasCalendar);
    const [firstField, rotation] = [isLarge ? this.below(100) : 0, this.below(count + 1)];

    this.#sized(116, count);
    for (let entry = 0; entry < count; entry++) {
      const i = (entry + rotation) % count;
      if (i < size) {
        this.#key(FIELDS[firstField + i], hasStringKeys, depth);
        this.#term(depth + (isLarge ? 4 : 1));
      } else if (i === size && isStruct)
        this.#entry("__struct__", this.pick(this.once(8) ? STRUCTS : STRUCTS.slice(0, 6)), depth);
      else this.#entry("calendar", this.once(20) ? OTHER_CALENDAR : ISO, depth);
    }
  }

  #isRare(): boolean {
    return this.once(this.rarity) && this.at < ENOUGH_BYTES;
  }

  #bytes(...bytes: number[]): void {
    for (const byte of bytes) this.u8(byte);
  }

  #sized(tag: number, size: number): void {
    this.u8(tag);
    this.u32(size);
  }

  #binary(size: number): void {
    this.#sized(109, size);
    // Should a reader lose its place, these bytes look like terms.
    this.bytes.fill(this.pick([97, 106, 82]), this.at, this.at + size);
    this.at += size;
  }

  /** Writes an atom in any of its five encodings. */
  #atom(name: string): void {
    const { utf8, latin1, numbers } = FORMS.get(name)!;
    const usual = numbers.length === 0 || this.once(8) ? 119 : 82;
    const tag = this.#isRare() ? this.pick([usual, 119, 118, 115, 100]) : usual;
    const text = tag === 115 || tag === 100 ? latin1 : utf8;

    if (tag === 82) this.#bytes(82, this.pick(numbers));
    else {
      const isLong = tag === 118 || tag === 100 || text.length > 255;
      if (isLong) this.#bytes(tag === 100 ? 100 : 118, text.length >> 8, text.length);
      else this.#bytes(tag, text.length);
      this.raw(text);
    }
  }

  #key(usual: string, isString: boolean, depth: number): void {
    if (this.#isRare() && this.once(3)) {
      this.#term(depth + 2);
      return;
    }

    const name = this.#isRare() || this.once(150) ? this.pick([FIELDS[0], FIELDS[1], ...SPECIAL]) : usual;
    if (isString === this.#isRare()) this.#atom(name);
    else {
      this.#sized(109, FORMS.get(name)!.utf8.length);
      this.raw(FORMS.get(name)!.utf8);
    }
  }

  #entry(key: string, value: string, depth: number): void {
    this.#atom(key);
    if (this.#isRare()) this.#term(depth + 1);
    else this.#atom(value);
  }

  #terms(count: number, depth: number): void {
    for (let i = 0; i < count; i++) this.#term(depth + 1);
  }

  #list(count: number, depth: number): void {
    const hasOnlyBytes = this.once(6);
    this.#sized(108, count);
    for (let i = 0; i < count; i++)
      if (hasOnlyBytes && !this.once(20)) this.#bytes(97, i);
      else this.#term(depth + 1);
    if (this.#isRare()) this.#term(depth + 1);
    else this.u8(106);
  }

  #term(depth: number): void {
    if (depth < 7 && this.#isRare()) {
      this.#unusual(depth);
      return;
    }

    const size = this.below(4);
    const kind = this.below(depth < 4 && this.at < ENOUGH_BYTES ? 14 : 9);
    if (kind >= 11) this.map(depth);
    else if (kind === 10) this.#list(this.once(8) ? 15 + size : 1 + size, depth + 1);
    else if (kind === 9) {
      this.#bytes(104, size);
      this.#terms(size, depth);
    } else if (kind >= 7) this.#atom(FIELDS[this.below(this.once(4) ? FIELDS.length : 20)]);
    else if (kind === 6) this.#binary(4 * size);
    else this.raw(PLAIN_SCALARS[kind]);
  }

  /** One unusual value in an ordinary map shows whether that value alone is noticed. */
  #withOneUnusualValue(): void {
    this.rarity = 2000;
    this.#sized(116, 2);
    this.#atom(FIELDS[0]);
    this.#unusual(4);
    this.#atom(FIELDS[1]);
    this.#term(4);
  }

  /** A map whose last values lie at the end of the quick pass's window. */
  #acrossWindowEdge(): void {
    const edge = this.at + WINDOW_BYTES;
    this.#sized(116, 5);
    for (let i = 0; i < 5; i++) {
      this.#atom(FIELDS[i]);
      if (i < 2) this.#binary(30_000);
      else if (i === 2) this.#binary(edge - this.at - 5 - this.below(40));
      else this.#term(3);
    }
  }

  #pid(): void {
    this.u8(88);
    this.#atom("n@h");
    for (const word of [this.below(3), 0, 7]) this.u32(word);
  }

  #unusual(depth: number): void {
    const few = this.below(3);
    switch (this.below(16)) {
      case 0:
      case 1:
      case 2:
        this.raw(this.pick(EDGE_CASES));
        break;
      case 3: // SMALL_BIG_EXT, with any sign, and maybe with zeros in front
        this.#bytes(110, 3 + few, this.below(3));
        for (let i = 0; i < 3 + few; i++) this.u8(this.pick([0, 1, 200]));
        break;
      case 4:
        this.#bytes(82, this.below(256));
        break;
      case 5:
      case 6:
        this.#atom(this.pick(SPECIAL));
        break;
      case 7:
        this.#binary(this.pick([255, 256, 4095, 4096, 32_767, 32_768, 65_536]));
        break;
      case 8:
        this.#pid();
        break;
      case 9: // EXPORT_EXT
        this.u8(113);
        for (const name of FIELDS.slice(0, 2)) this.#atom(name);
        this.#bytes(97, 1);
        break;
      case 10: // NEW_FUN_EXT
        this.#bytes(112, ...new Array(25).fill(0));
        this.u32(few);
        this.#atom(this.pick(["erl_eval", FIELDS[0]]));
        this.#bytes(97, 1, 97, 2);
        this.#pid();
        this.#terms(few, depth);
        break;
      case 11: // RECORD_EXT
        this.#sized(67, 1);
        this.u8(0);
        for (const name of [this.pick(STRUCTS), FIELDS[0], "__struct__"]) this.#atom(name);
        this.#terms(1, depth);
        break;
      case 12: // LARGE_TUPLE_EXT, or a list with any tail
        this.#sized(this.pick([105, 108]), few);
        this.#terms(few + Number(this.bytes[this.at - 5] === 108), depth);
        break;
      case 13:
        this.#sized(this.pick([108, 109, 116]), this.pick([100, 2 ** 30, 2 ** 31, 2 ** 32 - 5, 2 ** 32 - 1]));
        break;
      default:
        this.#nest(this.once(8) ? 992 + this.below(10) : 10 + this.below(10));
        this.#term(depth + 2);
    }
  }

  #nest(levels: number): void {
    for (let left = levels; left > 0; left--)
      if (this.once(2)) this.#bytes(104, 1);
      else this.#bytes(116, 0, 0, 0, 1, 119, 1, 107);
  }
}

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");
const PLAIN_SCALARS = [
  "61 07",
  "62 00001234",
  "6a",
  "6b 0001 41",
  "46 4029000000000000",
  "6e 05 00 0102030405",
].map(hex);
/** Terms on either side of what the copier rewrites or rejects. */
const EDGE_CASES = [
  ...["00000000", "000000ff", "00000100", "80000000", "ffffffff"].map((value) => `62 ${value}`),
  ...["7fef", "7ff0", "7ff8", "fff0", "8000"].map((start) => `46 ${start} 000000000000`),
  "6f 00000005 00 0102030405",
  "6b 0000",
  "6c 00000000 6a",
  "6c 00000001 6107 6a",
  "6c 00000002 6107 6800 6a",
  "6c 00000001 6a 6b 0001 41",
  "4d 00000001 08 ff",
  "4d 00000001 03 ff",
  "77 02 c328",
  "77 01 7f",
  "77 01 80",
  "5a 0003 77 03 6e4068 00000007 00000001 00000002 00000003",
].map(hex);
