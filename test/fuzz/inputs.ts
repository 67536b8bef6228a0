import { type Known, RandomTerms } from "../support/random-terms.ts";

/**
 * The one class of messages that the policy lets through, as rules name it; `all` where the clusters trust
 * each other.
 */
export type Allowed = "info" | "call" | "cast" | "reply" | "all";

/**
 * Control messages by their number: one letter for each element, and `+` for a payload. Variants of 37 come
 * after it. f sender, t judge's pid, n its name, w either, a its alias, e empty atom, r reference, k trace
 * token, x any term, g group leader, m function, o options, i number of an unlink, l flags of a spawn, v what
 * was spawned; digits: that number
 */
type Shape = readonly [number, string];
const SHAPES: readonly Shape[] = [
  [1, "ft"],
  [2, "et+"],
  [3, "ftx"],
  [4, "ft"],
  [6, "fen+"],
  [7, "gt"],
  [8, "ftx"],
  [12, "etk+"],
  [13, "ftkx"],
  [16, "fenk+"],
  [18, "ftkx"],
  [19, "fwr"],
  [20, "fwr"],
  [21, "ftrx"],
  [22, "ft+"],
  [23, "ftk+"],
  [24, "ft+"],
  [25, "ftk+"],
  [26, "ft+"],
  [27, "ftk+"],
  [28, "ftr+"],
  [29, "rfgmo+"],
  [30, "rfgmok+"],
  [31, "rtlv"],
  [32, "rtlvk"],
  [33, "fa+"],
  [34, "fak+"],
  [35, "ift"],
  [36, "ift"],
  [37, "0ft+"],
  [37, "4fa+"],
  [37, "8fn+"],
  [37, "2ftk+"],
  [37, "1ft+"],
];
const SENDS = new Set([2, 6, 12, 16, 22, 23, 33, 34, 37]);
/** By number, those that send a message: the way that they take. */
const [PLAIN, TRACED] = [6, 16].map((op) => SHAPES.find(([other]) => op === other)!) as [Shape, Shape];
const BY_OTHER = SHAPES.filter(([op]) => SENDS.has(op) && op !== 6 && op !== 16);
/** 4 closes the connection since OTP 26, and is no harm to leave out where the framing must hold. */
const SIGNALS = SHAPES.filter(([op]) => !SENDS.has(op) && op !== 4);

const text = (name: string): Buffer => Buffer.from(name);
const GEN_CALL = text("$gen_call");
const GEN_CAST = text("$gen_cast");
const ALIAS = text("alias");
const EMPTY = text("");
const BADOPT = text("badopt");
/** What spawn requests would run. */
const MODULE = text("isthmus_judge");
const FUNCTION = text("spawned");
const START_CHILD = text("start_child");
const RUNNING = ["cast", "call", "spawn"].map(text);
const MARK = text("isthmus_mark");
const WAYS = {
  flush: text("flush"),
  hello: text("hello"),
  name: text("name"),
  pid: text("pid"),
  alias: text("alias"),
};
const FIELDS = ["id", "name", "total", "status", "items", "note"].map(text);
const OPTIONS = ["link", "monitor"].map(text);

/** Forms of messages that OTP's behaviours and drivers act on. */
const FORMS: readonly ((out: Inputs) => void)[] = [
  ...[GEN_CALL, text("system")].map((name) => (out: Inputs) => out.request(name)),
  ...Object.entries({ $gen_cast: 1, EXIT: 2, io_request: 3, io_reply: 2, rex: 1, notify: 1 }).map(
    ([name, more]) => {
      const word = text(name);
      return (out: Inputs) => out.form(word, more);
    },
  ),
  (out) => out.reply(),
  (out) => out.running(),
];

/** What is written: frames of a connection without distribution headers, each input followed by its mark. */
export class Inputs extends RandomTerms {
  /** Of the latest input. */
  opcode = 0;
  way: keyof typeof WAYS = "name";
  /** Where its frame is, and the message in it. */
  start = 0;
  body = 0;
  end = 0;
  readonly #judge: Buffer;
  readonly #allowed: Allowed;
  readonly #seed: number;
  readonly #recorded: readonly Buffer[];
  readonly #rough: boolean;
  readonly #crashesOnArity: boolean;
  /** Whether the next term of the current message is a list of rows. */
  #hasRows = false;

  constructor(options: {
    readonly known: Known;
    /** The judge's registered name. */
    readonly judge: string;
    readonly allowed: Allowed;
    readonly seed: number;
    readonly recorded: readonly Buffer[];
    /** Control messages and framing are wrong, too: the connection may be closed for it. */
    readonly rough: boolean;
    /** Release of the judge. */
    readonly release: number;
  }) {
    super(16 << 20, options.known, options.release >= 29);
    this.#judge = Buffer.from(options.judge);
    this.#allowed = options.allowed;
    this.#seed = options.seed;
    this.#recorded = options.recorded;
    this.#rough = options.rough;
    this.#crashesOnArity = options.release === 27;
  }

  /** Appends an input. The same number is the same input, but for identifiers that differ by run. */
  input(index: number): void {
    this.seed(this.#seed, index);
    this.tagsLow = 0;
    this.tagsHigh = 0;
    const kind = this.below(100);
    const byName = kind < 70 ? PLAIN : TRACED;
    const other = this.pick(kind < 90 ? BY_OTHER : SIGNALS);
    this.#frame(this.#rough ? this.pick(SHAPES) : kind < 75 ? byName : other);
    if (this.#rough && this.once(3)) this.mutate(this.start + 4);
    if (this.#rough && this.#allowed === "all") this.#restoreJudge();
    this.end = this.at;
    this.#length(this.start);
    // where the whole frame is random the judge cannot know what should come
    const judged = !this.#rough && SENDS.has(this.opcode);
    this.#mark(index, judged ? this.body : this.end);
  }

  /**
   * Full trust does not encrypt pids, so a mutation can turn the judge's pid into that of another process. An
   * exit signal is then rightly delivered there, and may stop the node. This undoes only such a mutation.
   */
  #restoreJudge(): void {
    const judge = Buffer.from(this.known.judge);
    const [node, creation] = [judge.subarray(0, -12), judge.subarray(-4)];
    const control = this.bytes.subarray(this.start, Math.min(this.body, this.at));

    for (let at = control.indexOf(node); at >= 0; at = control.indexOf(node, at + 1)) {
      const end = at + judge.length;
      if (control.subarray(end - 4, end).equals(creation)) judge.copy(control, at);
    }
  }

  #length(start: number): void {
    this.bytes.writeUInt32BE(this.at - start - 4, start);
  }

  /** Asks for the verdicts about all inputs so far. */
  flush(index: number): void {
    this.#markFrame(index, "flush", 0, 0);
  }

  /** Introduces the sender to the judge. */
  hello(): void {
    this.#markFrame(0, "hello", 0, 0);
  }

  /** `{Name, From, Term}` with a From as `gen` makes it. */
  request(name: Buffer): void {
    this.#head(3);
    this.#word(name);
    this.tuple(2);
    this.pid();
    this.#tagOfCall();
    this.term();
  }

  /** `{Name, ...}` with so many more elements. */
  form(name: Buffer, more: number): void {
    this.#head(1 + more);
    this.#word(name);
    for (let i = 0; i < more; i++) {
      if (i === 0 && more > 1) this.pid();
      else this.term();
    }
  }

  reply(): void {
    this.#head(2);
    this.#tagOfCall();
    this.term();
  }

  /** Requests that make a server of OTP run something. */
  running(): void {
    this.#head(2);
    this.#word(GEN_CAST);
    if (this.once(2)) {
      this.tuple(2);
      this.#word(START_CHILD);
      this.term();
      return;
    }
    this.tuple(5);
    this.#word(this.pick(RUNNING));
    this.atom(MODULE);
    this.atom(FUNCTION);
    this.tag(108);
    this.u32(1);
    this.atom(this.#judge);
    this.tag(106);
    this.pid();
  }

  #frame([op, elements]: Shape): void {
    this.opcode = op;
    this.way =
      op === 6 || op === 16 || elements === "8fn+" ? "name" : elements.includes("a") ? "alias" : "pid";
    this.start = this.at;
    this.#prefix();
    const payload = elements.endsWith("+");
    const size = elements.length + (payload ? 0 : 1);
    const wrong = this.#rough && this.once(20);
    this.u8(104);
    this.u8(wrong ? this.below(9) : size);
    this.u8(97);
    this.u8(this.#rough && this.once(20) ? this.below(45) : op);
    for (let i = 0; i < size - 1; i++) {
      if (this.#rough && this.once(25)) {
        this.fuel = 5;
        this.term();
      } else this.#element(elements[i]!);
    }
    if (payload) this.#version();
    this.body = this.at;
    if (!payload || (this.#rough && this.once(30))) return;
    if (SENDS.has(op)) this.#message();
    else if (op === 29 || op === 30) this.#arguments();
    else this.some();
  }

  /** What stands before a control message; its length comes later. */
  #prefix(): void {
    this.at += 4;
    this.u8(112);
    this.u8(131);
  }

  /** What stands before a payload. */
  #version(): void {
    this.marks.push(this.at);
    this.u8(131);
  }

  #element(letter: string): void {
    switch (letter) {
      case "f":
        this.raw(this.known.me);
        return;
      case "t":
        this.raw(this.known.judge);
        return;
      case "a":
        this.raw(this.known.alias);
        return;
      case "e":
        this.atom(EMPTY, 119);
        return;
      case "n":
        this.atom(this.#judge, 119);
        return;
      case "w":
        this.#element(this.once(2) ? "t" : "n");
        return;
      case "r":
        this.reference(90);
        return;
      case "k":
        if (this.#rough && this.once(3)) {
          this.some();
          return;
        }
        // of a BEAM's token the flags are 0 to 63, the numbers small
        this.u8(104);
        this.u8(5);
        this.#small(this.below(64));
        this.#small(this.below(100));
        this.#small(this.below(100));
        this.raw(this.known.me);
        this.#small(this.below(100));
        return;
      case "g":
        this.pid(88);
        return;
      case "m":
        this.u8(104);
        this.u8(3);
        this.atom(MODULE, 119);
        this.atom(FUNCTION, 119);
        this.#small(1);
        return;
      case "o":
        if (this.once(2)) {
          this.u8(106);
          return;
        }
        this.u8(108);
        this.u32(1);
        if (this.once(3)) this.#context();
        else this.atom(this.pick(OPTIONS), 119);
        this.u8(106);
        return;
      case "i":
        this.#small(1 + this.below(255));
        return;
      case "l":
        this.#small(this.below(4));
        return;
      case "v":
        if (this.once(2)) this.raw(this.known.me);
        else this.atom(BADOPT, 119);
        return;
      case "x":
        this.some();
        return;
      default:
        this.#small(Number(letter));
        return;
    }
  }

  /** Writes the option `{isthmus, Context}`, with any term as its context. */
  #context(): void {
    this.u8(104);
    this.u8(2);
    this.atom(text("isthmus"), 119);
    this.some();
  }

  #small(value: number): void {
    this.u8(97);
    this.u8(value);
  }

  #arguments(): void {
    this.u8(108);
    this.u32(1);
    this.atom(this.#judge, 119);
    this.u8(106);
  }

  /** Most are allowed, so that they reach a judge; others are denied, or malformed. */
  #message(): void {
    const start = this.at;
    const kind = this.below(100);
    this.unreadable = kind < 88 ? 0 : 12;
    this.fuel = this.once(200) ? 600 : this.once(4) ? 30 : this.below(8);
    this.#hasRows = this.once(6);
    if (kind < 68) this.#allowedMessage();
    else if (kind < 84) this.pick(FORMS)(this);
    else if (kind < 90) this.raw(this.pick(this.#recorded));
    else if (kind < 95) this.#allowedMessage();
    else {
      if (this.once(2)) this.raw(this.pick(this.#recorded));
      else this.pick(FORMS)(this);
      this.mutate(start);
      // without any message the frame would be wrong
      if (this.at === start) this.u8(106);
    }
    this.unreadable = 0;
    this.#hasRows = false;
  }

  /** Random terms are rarely plain data, so some messages have rows, as an application sends them. */
  override term(): void {
    if (!this.#hasRows) {
      super.term();
      return;
    }

    this.#hasRows = false;
    this.tuple(1);
    const count = 1 + this.below(4);
    this.tag(108);
    this.u32(count);
    for (let i = 0; i < count; i++) this.#row(0);
    this.tag(106);
  }

  /** A map of plain data. Now and then, a key comes twice or a value is any term. */
  #row(depth: number): void {
    const size = 1 + this.below(FIELDS.length);
    const hasStringKeys = this.once(4);
    this.tag(116);
    this.u32(size);

    for (let i = 0; i < size; i++) {
      const key = FIELDS[this.once(60) ? 0 : i]!;
      if (hasStringKeys) this.#binary(key);
      else this.atom(key, this.once(40) ? undefined : 119);

      if (this.once(10)) this.term();
      else if (depth < 2 && this.once(6)) this.#row(depth + 1);
      else if (this.once(3)) this.atom(this.pick(FIELDS), 119);
      else if (this.once(2)) this.#binary(key);
      else this.#small(this.below(256));
    }
  }

  #binary(bytes: Buffer): void {
    this.tag(109);
    this.u32(bytes.length);
    this.raw(bytes);
  }

  #allowedMessage(): void {
    switch (this.#allowed) {
      case "all":
        if (this.once(2)) this.pick(FORMS)(this);
        else this.term();
        return;
      case "info":
        this.term();
        return;
      case "call":
        this.request(GEN_CALL);
        return;
      case "cast":
        this.form(GEN_CAST, 1);
        return;
      case "reply":
        this.reply();
        return;
    }
  }

  /** A tuple of a message, at times hidden from who takes bytes for what they seem to be. */
  #head(size: number): void {
    if (this.once(20)) this.hollow();
    this.tuple(size);
  }

  #word(name: Buffer): void {
    if (this.once(20)) this.hollow();
    this.atom(name);
  }

  #tagOfCall(): void {
    if (this.once(2)) {
      this.tag(108);
      this.u32(1);
      this.atom(ALIAS);
    }
    this.reference();
  }

  /** The mark after an input: its number, its way, and the body that came before `end`. */
  #mark(index: number, body: number): void {
    const { end } = this;
    const dangerous = this.#crashesOnArity && this.bytes.subarray(body, end).includes(113);
    this.#markFrame(index, this.way, body, dangerous || end - body > 1 << 20 ? 0 : end - body);
  }

  #markFrame(index: number, way: keyof typeof WAYS, body: number, length: number): void {
    const start = this.at;
    this.#prefix();
    this.u8(104);
    this.u8(4);
    this.#small(6);
    this.raw(this.known.me);
    this.#element("e");
    this.#element("n");
    this.#version();
    this.#wrapper();
    this.u8(104);
    this.u8(4);
    this.atom(MARK, 119);
    this.u8(98);
    this.u32(index);
    this.atom(WAYS[way], 119);
    if (way === "hello") this.raw(this.known.me);
    else {
      this.u8(109);
      this.u32(length);
      this.bytes.copyWithin(this.at, body, body + length);
      this.at += length;
    }
    this.#length(start);
  }

  /** What makes the mark a message of the allowed class. */
  #wrapper(): void {
    if (this.#allowed === "info" || this.#allowed === "all") return;
    this.u8(104);
    this.u8(this.#allowed === "call" ? 3 : 2);
    if (this.#allowed === "cast") {
      this.atom(GEN_CAST, 119);
      return;
    }
    if (this.#allowed === "call") {
      this.atom(GEN_CALL, 119);
      this.u8(104);
      this.u8(2);
      this.raw(this.known.me);
    }
    this.u8(90);
    this.u16(3);
    this.raw(this.known.me.subarray(1, -12));
    this.raw(this.known.me.subarray(-4));
    for (let i = 1; i < 4; i++) this.u32(i);
  }
}
