import { without } from "./fragments.ts";

/**
 * A queued signal. `process` is the sender's `pidKey` if the sender is known. It is "any" if the sender could
 * be any process on `node`, and "exited" if that unknown sender will send nothing more.
 */
interface Waiting<T> {
  readonly item: T;
  readonly node: number | undefined;
  readonly process: string;
  /** Signals are numbered in the order in which they were added. */
  readonly number: number;
  next: Waiting<T> | undefined;
}

/**
 * Signals that must be sent in order. A queue normally holds the signals of one process. A signal from "any" process starts a
 * queue for its whole node, which also takes that node's later signals.
 */
interface Queue<T> {
  first: Waiting<T>;
  newest: Waiting<T>;
}

/**
 * Holds waiting signals in one queue per sender, and serves the queues round-robin.
 *
 * OTP guarantees the order of signals between two processes, which we must preserve even if the sender is
 * unknown. A signal from "any" process is therefore sent after all earlier signals of its node, and later
 * signals of that node wait for it. A signal from an "exited" process is also sent after the earlier ones,
 * but nothing waits for it.
 *
 * A signal moves to another queue at most once, so the work per signal does not grow with the number of large
 * messages.
 */
export class SenderQueues<T> {
  #queues = new Map<string | number, Queue<T>>();
  /** The queues that have not been served yet in this round. */
  #turns = this.#queues.entries();
  #count = 0;
  readonly #isReady: (item: T) => boolean;
  /**
   * The queue being served, and the number of the earliest signal in another queue that it must not overtake.
   */
  #turn: [string | number, Queue<T>] | undefined;
  #end = 0;

  /** @param isReady tells whether the signal at the head of a queue can be sent */
  constructor(isReady: (item: T) => boolean = () => true) {
    this.#isReady = isReady;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /**
   * Whether a new signal has to wait for a queued one.
   * @param node the creation of the sender's node. If `process` is "exited", undefined means any node.
   */
  delays(node: number | undefined, process: string): boolean {
    return this.#queues.has(this.#keyOf(node, process)) || this.#endOf(node, process) < Infinity;
  }

  /** Appends a signal to the queue of its sender. */
  add(item: T, node: number | undefined, process: string): void {
    this.#append({ item, node, process, number: this.#count++, next: undefined }, this.#keyOf(node, process));
  }

  /** The queued signal that a new signal from this sender would have to wait for. */
  first(node: number, process: string): T | undefined {
    return (this.#queues.get(process) ?? this.#queues.get(node))?.first.item;
  }

  /**
   * Moves on to the next queue that can send.
   * @returns its first signal, or undefined if every queue is blocked
   */
  next(): T | undefined {
    // Try the rest of this round, and then one full round.
    for (let rounds = 0; rounds < 2; ) {
      const { value, done } = this.#turns.next();
      if (done === true) {
        this.#turns = this.#queues.entries();
        rounds++;
        continue;
      }
      const { node, process } = value[1].first;
      this.#end = this.#endOf(node, process);
      const item = this.#start(value);
      if (item !== undefined) return item;
    }
    return undefined;
  }

  /**
   * Removes the signal that was returned last.
   * @returns the next signal that can be sent in the same turn, if any
   */
  shift(): T | undefined {
    const [key, queue] = this.#turn!;
    const { next, node } = queue.first;
    if (next !== undefined) {
      queue.first = next;
      return this.#start(this.#turn!);
    }
    this.#queues = without(this.#queues, key);
    if (this.isEmpty) this.#turns = this.#queues.entries();
    // The next signal may be waiting in the node's queue.
    const others = this.#queues.get(node!);
    this.#end = 0;
    return others && this.#start([node!, others]);
  }

  /** @returns the first signal of a queue if it need not wait for others */
  #start(turn: [string | number, Queue<T>]): T | undefined {
    const [key, queue] = turn;
    while (this.#isReady(queue.first.item)) {
      const { first } = queue;
      const { next, process } = first;
      if (typeof key === "string" || process === "any") {
        this.#turn = turn;
        return first.number < this.#end ? first.item : undefined;
      }
      // The signal from "any" process has been sent, so move this signal to its sender's own queue. From now
      // on it waits only for that sender's signals, and does not block other processes.
      first.next = undefined;
      if (next === undefined) this.#queues.delete(key);
      else queue.first = next;
      const isFirst = !this.#queues.has(process);
      this.#append(first, process);
      this.#end = 0;
      if (isFirst) {
        this.#turn = [process, this.#queues.get(process)!];
        return first.item;
      }
      if (next === undefined) break;
    }
    return undefined;
  }

  #keyOf(node: number | undefined, process: string): string | number {
    if (process === "exited") return `${process} ${node}`;
    return process === "any" || this.#queues.has(node!) ? node! : process;
  }

  #append(waiting: Waiting<T>, key: string | number): void {
    const queue = this.#queues.get(key);
    if (queue === undefined) this.#queues.set(key, { first: waiting, newest: waiting });
    else {
      queue.newest.next = waiting;
      queue.newest = waiting;
    }
  }

  /**
   * The number of the earliest signal in another queue that this sender must not overtake, or Infinity if
   * there is none.
   */
  #endOf(node: number | undefined, process: string): number {
    let end = Infinity;
    const isExited = process === "exited";
    if (!isExited && process !== "any") return end;
    for (const { first } of this.#queues.values()) {
      const isOther = first.process !== "exited" && (isExited || first.process !== "any");
      if (isOther && first.number < end && (node === undefined || first.node === node)) end = first.number;
    }
    return end;
  }
}
