import { type Atom, Pid } from "@isthmus/etf";

/** A receiver of sampled calls that have not ended. */
export interface Receiver {
  readonly key: Atom | number;
  /** Messages that it got since the first of them. */
  messages: number;
  calls: number;
}

const SLOTS = 16_384;

/**
 * What the bridge knows of the other work of a server, from all messages, sampled or not. It keeps no object for any of them, and
 * takes different processes for one rather than one for different ones.
 */
export class OtherWork {
  readonly #receivers = new Map<Atom | number, Receiver>();
  /** The processes that have answered last, by a few bits of their pids. */
  readonly #answerers = new Int32Array(SLOTS).fill(-1);

  /** Counts the messages to a name or process, until {@link OtherWork.release}. */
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
    this.#answerers[from.id % SLOTS] = numberOf(from);
  }

  /** False for a process that was spawned for one call. */
  hasAnswered(pid: Pid): boolean {
    return this.#answerers[pid.id % SLOTS] === numberOf(pid);
  }
}

function keyOf(to: Atom | Pid): Atom | number {
  return to instanceof Pid ? to.id : to;
}

function numberOf({ id, serial, creation }: Pid): number {
  return id ^ (serial << 15) ^ creation;
}
