import { setImmediate } from "node:timers/promises";
import { after, connectRaw, PASS_THROUGH, pid, type RawPeer } from "../support/raw-peer.ts";
import { AtomCache } from "./atom-cache.ts";
import { BRIDGE, type Clusters, JUDGES, type Side } from "./clusters.ts";
import { Inputs } from "./inputs.ts";
import type { Tally } from "./tally.ts";

/** A connection that inputs go through, and the judge at its other end. */
export interface FeedOptions {
  readonly clusters: Clusters;
  /** The cluster that the inputs come from. */
  readonly from: Side;
  /**
   * One of {@link JUDGES}. For all but the first, control messages and framing are wrong, too: the connection
   * may be closed for it, and is opened again.
   */
  readonly judge: string;
  readonly seed: number;
  readonly recorded: readonly Buffer[];
  readonly tally: Tally;
}

/** Something that must not happen, and the input that it happens with. */
export interface Complaint {
  readonly index: number;
  readonly what: string;
  /** The messages that the judge received for the input, as Erlang prints them. */
  readonly came?: string | undefined;
}

const GREETING = Buffer.from("isthmus greeting");
const MAGIC = Buffer.from("isthmus verdicts");
const EVIDENCE = Buffer.from("isthmus evidence");
/** What test/erlang/isthmus_judge.erl says of an input. */
const VERDICTS = [
  "",
  "",
  "is lost, though it is allowed",
  "has changed on the way",
  "came more than once",
  "came with a trace token",
  "came, though OTP cannot read it",
];
const CLASSES = ["info", "call", "cast", "reply", "system", "io", "exit", "spawn", "leader"];

/** Inputs that may be on their way at a time, and those that are written at once. */
const WINDOW = 2048;
const BATCH = 128;
const BATCH_BYTES = 1 << 20;
/**
 * How long a judge may be silent. On a busy machine, its first answer can take half a minute. What is wrong
 * may leave the bridge waiting for the rest of a frame.
 */
const PATIENCE_MS = { right: 120_000, rough: 500 };
const MARK_LOST = "takes its mark with it";
const CLOSES = "closes the connection of its sender";
const SILENT = "the judge does not answer any more";
/** Creation of the peer, and the features of OTP 28 and 29 that it announces besides those of 27. */
const CREATION = 77;
const FLAGS = PASS_THROUGH | 0x60_0000_0000n;
const ATOM_CACHE = 0x2000n;
/**
 * With this flag and an atom cache, the bridge would take the peer for a BEAM, and wait for it to run a
 * lookup.
 */
const SPAWN = 1n << 32n;

/** Sends inputs through the bridge, and learns from their judge what became of each. */
export class Feed {
  readonly inputs: Inputs;
  readonly rough: boolean;
  complaints: Complaint[] = [];
  /** The number after that of the latest input. */
  next = 0;
  readonly #options: FeedOptions;
  readonly #name: string;
  #peer: RawPeer | undefined;
  /** Of the connection, if it has one. */
  #cache: AtomCache | undefined;
  #closed = false;
  /** Inputs without a verdict, oldest first: number, opcode and tags of each. */
  #open: number[] = [];
  #firstOpen = 0;
  /** What came, by the number of the input. The judge says so only when something is wrong. */
  readonly #came = new Map<number, string>();
  /** The last input that the judge knows, and how often it has answered. */
  #last = -1;
  #answers = 0;
  /** The latest request for verdicts, and the latest that was answered. */
  #flush = 0;
  #flushed = 0;
  /** After a lost connection: answers may be lost, too. */
  #recovering = false;
  #answered: () => void = () => undefined;

  constructor(options: FeedOptions) {
    const { clusters, from, judge, seed, recorded } = options;
    this.#options = options;
    this.rough = judge !== JUDGES[0];
    this.#name = `peer_of_${judge}@127.0.0.1`;
    const me = pid(this.#name, 5, 0, CREATION);
    this.inputs = new Inputs({
      known: { me, judge: me, alias: me },
      allowed: clusters.allowed,
      release: clusters.releases[from === "a" ? "b" : "a"],
      judge,
      seed,
      recorded,
      rough: this.rough,
    });
  }

  /** Stops it. Running work returns soon. */
  close(): void {
    this.#closed = true;
    this.#peer?.socket.destroy();
  }

  /** Another connection was lost, which explains what is missing here. */
  forgetLosses(): void {
    const explained = [MARK_LOST, CLOSES, VERDICTS[2]!, VERDICTS[4]!];
    this.complaints = this.complaints.filter(({ what }) => !explained.some((one) => what.startsWith(one)));
  }

  /** An input's frame and message, as hexadecimal digits. */
  describe(index: number): { frame: string; body: string } {
    const { inputs } = this;
    inputs.clear();
    inputs.input(index);
    const digits = (start: number): string => inputs.bytes.toString("hex", start, inputs.end);
    return { frame: digits(inputs.start), body: inputs.body < inputs.end ? digits(inputs.body) : "" };
  }

  /**
   * Sends the inputs from `first` to `end`, many at a time.
   * @throws when the judge does not answer any more
   */
  async run(first: number, end: number): Promise<void> {
    let index = first;
    while (!this.#closed) {
      const lost = this.#peer !== undefined && !this.#peer.open && this.#waiting > 0;
      if (lost) index = await this.#afterClose();
      await this.#connect();
      this.inputs.clear();
      for (let i = 0; i < BATCH && index < end && this.inputs.at < BATCH_BYTES; i++) this.#write(index++);
      const last = index === end;
      if (last) this.inputs.flush(++this.#flush);
      this.#send();
      const answered = await this.#until(() =>
        last ? this.#flushed === this.#flush : this.#waiting <= WINDOW,
      );
      if (answered && last) return;
      if (!answered && this.#peer!.open) throw new Error(SILENT);
      await setImmediate();
    }
  }

  /** Sends one input, and waits for its outcome. */
  async single(index: number): Promise<void> {
    await this.#connect();
    this.inputs.clear();
    this.#write(index);
    this.inputs.flush(++this.#flush);
    this.#send();
    if (await this.#until(() => this.#flushed === this.#flush)) return;
    if (this.rough) this.#options.tally.closed++;
    else this.#complainOfClose(index);
    this.#settleAll();
    await this.#peer?.end();
  }

  /** The judge says how far it came: the input after that one closed the connection. Returns the next. */
  async #afterClose(): Promise<number> {
    this.#recovering = true;
    const first = this.#open[this.#firstOpen]!;
    await this.#connect();
    this.inputs.clear();
    this.inputs.flush(++this.#flush);
    this.#send();
    if (!(await this.#until(() => this.#flushed === this.#flush))) throw new Error(SILENT);
    this.#recovering = false;
    const culprit = Math.max(first, this.#last + 1);
    this.#complainOfClose(culprit);
    this.#settleAll(culprit);
    return culprit + 1;
  }

  #complainOfClose(index: number): void {
    const why = this.#options.clusters.log.findLast((line) => line.includes(this.#name)) ?? "";
    this.complaints.push({ index, what: `${CLOSES}. ${why}` });
  }

  #write(index: number): void {
    const { inputs } = this;
    inputs.input(index);
    this.next = index + 1;
    this.#open.push(index, inputs.opcode, inputs.tagsLow, inputs.tagsHigh);
  }

  /** Writes a copy: the socket may keep it for a while. */
  #send(): void {
    const { bytes, at, marks } = this.inputs;
    const frames = bytes.subarray(0, at);
    this.#peer!.socket.write(this.#cache?.rewrite(frames, marks) ?? Buffer.from(frames));
  }

  get #waiting(): number {
    return (this.#open.length - this.#firstOpen) / 4;
  }

  /** Waits for `condition`; false when the connection closes before, or the judge is silent. */
  async #until(condition: () => boolean): Promise<boolean> {
    while (!condition()) {
      const answers = this.#answers;
      if (!this.#peer!.open) return false;
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, PATIENCE_MS[this.rough ? "rough" : "right"]);
        this.#answered = () => {
          clearTimeout(timer);
          resolve();
        };
      });
      if (this.#answers === answers) return false;
    }
    return true;
  }

  async #connect(): Promise<void> {
    if (this.#peer?.open) return;
    const { clusters, from } = this.#options;
    const connected = async (flags: bigint): Promise<RawPeer> => {
      this.#peer = await connectRaw({
        port: clusters.port(from),
        name: this.#name,
        peer: BRIDGE,
        cookie: clusters.cookie(from),
        creation: CREATION,
        flags,
      });
      return this.#peer;
    };
    if (this.#peer === undefined) {
      const peer = await connected(FLAGS);
      this.inputs.clear();
      this.inputs.hello();
      this.#send();
      const frame = await peer.take((one) => one.includes(GREETING));
      const judge = frame.indexOf(GREETING) + GREETING.length;
      const alias = after(frame, judge);
      const { me } = this.inputs.known;
      this.inputs.known = { me, judge: frame.subarray(judge, alias), alias: frame.subarray(alias) };
      await peer.end();
    }
    // one side has an atom cache; where framing is wrong, it would only hide what is wrong
    const isCached = from === "b" && !this.rough;
    const peer = await connected(isCached ? (FLAGS | ATOM_CACHE) & ~SPAWN : FLAGS);
    this.#cache = isCached ? new AtomCache() : undefined;
    void this.#receive(peer);
  }

  async #receive(peer: RawPeer): Promise<void> {
    try {
      for (;;) {
        const frame = await peer.take(undefined, 2 ** 31 - 1);
        const shown = frame.indexOf(EVIDENCE) + EVIDENCE.length;
        if (shown >= EVIDENCE.length)
          this.#came.set(frame.readUInt32BE(shown), frame.toString("utf8", shown + 4));
        const at = frame.indexOf(MAGIC) + MAGIC.length;
        if (at < MAGIC.length) continue;
        this.#judged(frame.readUInt32BE(at + 4), frame.subarray(at + 8));
        this.#flushed = Math.max(this.#flushed, frame.readUInt32BE(at));
        this.#answers++;
        this.#answered();
      }
    } catch {
      // the connection is closed
      this.#answered();
    }
  }

  /**
   * Verdicts about the latest inputs up to `last`. There are fewer than inputs when a mark is lost, or an
   * answer.
   */
  #judged(last: number, verdicts: Buffer): void {
    this.#last = last;
    let inputs = 0;
    for (let i = this.#firstOpen; i < this.#open.length && this.#open[i]! <= last; i += 4) inputs++;
    for (; inputs > verdicts.length; inputs--) {
      if (!this.#recovering) this.complaints.push({ index: this.#open[this.#firstOpen]!, what: MARK_LOST });
      this.#settle(0);
    }
    for (const verdict of verdicts.subarray(verdicts.length - inputs)) this.#settle(verdict);
  }

  /** What came before `culprit` was judged, but the verdicts are lost with the connection. */
  #settleAll(culprit = Number.POSITIVE_INFINITY): void {
    while (this.#firstOpen < this.#open.length && this.#open[this.#firstOpen]! <= culprit) this.#settle(0);
    this.#open = [];
    this.#firstOpen = 0;
  }

  #settle(verdict: number): void {
    const [open, at] = [this.#open, this.#firstOpen];
    const index = open[at]!;
    this.#options.tally.add(open[at + 1]!, open[at + 2]!, open[at + 3]!, verdict !== 0 && verdict !== 2);
    this.#firstOpen += 4;
    if (this.#firstOpen > 1 << 16) {
      this.#open = this.#open.slice(this.#firstOpen);
      this.#firstOpen = 0;
    }
    if (verdict < 2) return;
    const what = VERDICTS[verdict] ?? `came as "${CLASSES[verdict - 16]}", which is denied`;
    this.complaints.push({ index, what, came: this.#came.get(index) });
  }
}
