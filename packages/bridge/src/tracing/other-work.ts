import { type Atom, Pid } from "@isthmus/etf";

/** A server that has sampled calls in flight. */
export interface Receiver {
  readonly key: Atom | number;
  /** The number of messages that the server has received since the first of its sampled calls began. */
  messages: number;
  calls: number;
}

/** How many processes each generation of `#answerers` holds. */
const MAX_ANSWERERS = 65_536;

/**
 * Tracks whether a server has handled other messages during a call. `tracer.ts` needs this to find a span's
 * parent. All messages are counted, sampled or not, and counting allocates no memory. After a hash collision
 * two processes share a count, so a server may look busier than it is, but never less busy.
 */
export class OtherWork {
  readonly #receivers = new Map<Atom | number, Receiver>();
  /**
   * The processes that have answered a call recently. They are kept in two sets, so that the older set can be
   * dropped all at once.
   */
  #answerers = new Set<number>();
  #earlier = new Set<number>();

  /** Counts the messages to a name or pid until {@link OtherWork.release} is called. */
  watch(to: Atom | Pid): Receiver {
    const key = keyOf(to);
    const receiver = this.#receivers.get(key) ?? { key, messages: 0, calls: 0 };
    this.#receivers.set(key, receiver);
    receiver.calls++;
    return receiver;
  }

  release(receiver: Receiver): void {
    if (--receiver.calls === 0) this.#receivers.delete(receiver.key);
  }

  received(to: Atom | Pid): void {
    const receiver = this.#receivers.size > 0 ? this.#receivers.get(keyOf(to)) : undefined;
    if (receiver !== undefined) receiver.messages++;
  }

  answered(from: Pid): void {
    if (this.#answerers.add(numberOf(from)).size < MAX_ANSWERERS) return;
    this.#earlier = this.#answerers;
    this.#answerers = new Set();
  }

  /**
   * Whether the process has answered a call recently. This is false for a process that was spawned to handle
   * one call.
   */
  hasAnswered(pid: Pid): boolean {
    return this.#answerers.has(numberOf(pid)) || this.#earlier.has(numberOf(pid));
  }
}

function keyOf(to: Atom | Pid): Atom | number {
  return to instanceof Pid ? to.id : to;
}

/**
 * Hashes a pid to a small integer, which needs no allocation. Different nodes use the same ids, and nodes
 * that started in the same second often have the same creation too, so the node's name is mixed in.
 */
function numberOf({ node: { text }, id, serial, creation }: Pid): number {
  let hash = creation;
  for (let i = 0; i < text.length; i++)
    hash = Math.imul(hash ^ (hash >>> 15) ^ text.charCodeAt(i), 0x9e3779b1);
  return (id ^ (serial << 15) ^ hash) & 0x3fffffff;
}
