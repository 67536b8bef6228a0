import { without } from "./fragments.ts";

/**
 * A queued signal. If the sender is known, `process` is a key made from its pid. Otherwise `process` is
 * "any", which means any process on `node`, or "exited", which means an unknown process that has exited and
 * will send nothing more.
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
 * Signals that must be sent in order. A queue normally holds the signals of one process. A signal whose
 * sender is unknown ("any") starts a queue for its whole node, and that node's later signals join this queue.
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
 * signals of that node wait until it has been sent. A signal from an "exited" process is also sent after all
 * earlier signals, but later signals do not wait for it.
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
   * `#turn` is the queue being served. It may send only signals whose number is below `#end`, because later
   * signals must wait for another queue.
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
   * Whether a new signal has to wait for a queued signal.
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
    for (let rounds = 0; rounds < 2;) {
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
   * Removes the signal that the last call to `next` or `shift` returned.
   * @returns the next signal that can be sent without moving on to another sender, if there is one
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
    // This process's queue is now empty, but its next signal may be in the queue of its node.
    const others = this.#queues.get(node!);
    this.#end = 0;
    return others && this.#start([node!, others]);
  }

  /** Starts serving a queue. @returns the queue's first signal, or undefined if that signal has to wait */
  #start(turn: [string | number, Queue<T>]): T | undefined {
    const [key, queue] = turn;
    while (this.#isReady(queue.first.item)) {
      const { first } = queue;
      const { next, process } = first;
      if (typeof key === "string" || process === "any") {
        this.#turn = turn;
        return first.number < this.#end ? first.item : undefined;
      }
      // This signal was in the node's queue only to wait for a signal from an unknown sender, which has now
      // been sent. Move it to its own sender's queue, where it does not block other processes.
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
