// The nodes that do nothing wrong: they call a service of the other cluster, and have links and monitors
// there.
import { setTimeout as sleep } from "node:timers/promises";
import { atom, connectRaw, elements, int, type RawPeer, ref, split, tuple } from "../support/raw-peer.ts";

const NODES = 10;
const CALLS_PER_SECOND = 1000;

/** Control messages: an answer of a process, and the ends of links and monitors. */
const ANSWERS = [2, 22];
const ENDS = [3, 21, 24, 28];

export interface OthersOptions {
  readonly epmdPort: number;
  /** The bridge, or on a cluster without one the target itself. */
  readonly peer: string;
  readonly cookie: string;
}

/** Ten nodes that make 1,000 calls a second in all. */
export class Others {
  /** What went wrong for one of them: a connection, link or monitor that ended. */
  readonly broken: string[] = [];
  /** Milliseconds of each call that was answered. */
  times: number[] = [];
  readonly #options: OthersOptions;
  readonly #peers: RawPeer[] = [];
  /** When a call was made that waits for its answer, by its number. */
  readonly #waiting = new Map<number, number>();
  #calls = 1000;
  #timer: NodeJS.Timeout | undefined;

  static async connect(options: OthersOptions): Promise<Others> {
    const others = new Others(options);
    for (let i = 1; i <= NODES; i++) await others.join(`good${i}@127.0.0.1`);
    return others;
  }

  private constructor(options: OthersOptions) {
    this.#options = options;
  }

  /** Calls that have no answer yet. */
  get waiting(): number {
    return this.#waiting.size;
  }

  get size(): number {
    return this.#peers.length;
  }

  /** Waits until all calls that were made so far have their answers, or a connection is lost. */
  async answered(): Promise<void> {
    const last = this.#calls;
    const oldest = (): number => this.#waiting.keys().next().value ?? this.#calls;
    while (oldest() < last && this.broken.length === 0) await sleep(10);
  }

  /** Milliseconds since the oldest call that has no answer yet. */
  get oldest(): number {
    const [first = performance.now()] = this.#waiting.values();
    return performance.now() - first;
  }

  /** One more node, which is linked with a process of the other cluster, and monitors it. */
  async join(name: string): Promise<void> {
    const peer = await connectNode({ ...this.#options, name });
    const me = peer.pid(1);
    const tag = ref(name, peer.creation, [1, 0, 0]);
    peer.send(toDesk(peer), tuple(atom("$gen_call"), tuple(me, tag), tuple(atom("join"), me)));
    const frame = await peer.take((one) => ANSWERS.includes(one[5]!));
    const [, worker] = elements(split(frame).body!);
    peer.send(tuple(int(19), me, worker!, ref(name, peer.creation, [2, 0, 0])));
    this.#peers.push(peer);
    peer.closed.catch(() => undefined);
    void this.#read(peer);
  }

  start(): void {
    const from = performance.now();
    const first = this.#calls;
    this.#timer = setInterval(() => {
      const due = first + ((performance.now() - from) * CALLS_PER_SECOND) / 1000;
      while (this.#calls < due) this.#call(this.#calls++);
    }, 1);
  }

  /** No more calls. Answers to those that were made may still come. */
  stop(): void {
    clearInterval(this.#timer);
  }

  async close(): Promise<void> {
    this.stop();
    await Promise.all(this.#peers.splice(0).map((peer) => peer.end().catch(() => undefined)));
  }

  #call(number: number): void {
    const peer = this.#peers[number % this.#peers.length]!;
    const from = tuple(peer.pid(1), ref(peer.name, peer.creation, [3, 0, 0]));
    this.#waiting.set(number, performance.now());
    peer.send(toDesk(peer), tuple(atom("$gen_call"), from, tuple(atom("echo"), int(number))));
  }

  async #read(peer: RawPeer): Promise<void> {
    try {
      for (;;) {
        const frame = await peer.take(() => true, 2 ** 31 - 1);
        const operation = frame[5]!;
        if (ANSWERS.includes(operation)) this.#answered(frame.readUInt32BE(frame.length - 4));
        else if (ENDS.includes(operation)) this.broken.push(`${peer.name}: a link or monitor`);
      }
    } catch {
      if (this.#peers.includes(peer)) this.broken.push(`${peer.name}: the connection`);
    }
  }

  #answered(number: number): void {
    const since = this.#waiting.get(number);
    if (since === undefined) return;
    this.#waiting.delete(number);
    this.times.push(performance.now() - since);
  }
}

function toDesk(peer: RawPeer): Buffer {
  return tuple(int(6), peer.pid(1), atom(""), atom("desk"));
}

/** Like a BEAM, it tries again when its connection had to make room for others before it said who it is. */
export async function connectNode(options: OthersOptions & { readonly name: string }): Promise<RawPeer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await connectRaw(options);
    } catch (error) {
      if (attempt === 20) throw error;
      await sleep(100);
    }
  }
}
