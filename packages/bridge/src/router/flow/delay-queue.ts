import type { Connection } from "@isthmus/core";
import {
  addJob,
  type FragmentRoom,
  runSlice,
  SenderQueues,
  SIGNAL,
  type Signal,
} from "@isthmus/core/channel";
import { Pid } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import type { MirroredNode } from "../cluster.ts";
import { BARRIER } from "./barriers.ts";
import { sizeOf } from "./pending.ts";

/** A connection is paused when more than this waits behind a long message. */
const MAX_BEHIND_BYTES = 32 * 1024 * 1024;
/** A connection may bring the signals of many nodes, and one without a sender may be of any. */
const NODE = 0;

/** A signal that waits behind a long message, or is one. */
export interface DelayedSignal {
  /** Undefined when it is routed. */
  signal: Signal | undefined;
  readonly mirrored: MirroredNode | undefined;
  /** Number of its copies that are not complete. */
  copies: number;
}

/** Calls `route` with each signal that is released, and `emptied` when nothing waits any more. */
export interface DelayQueueParts {
  readonly source: Connection;
  readonly room?: FragmentRoom;
  readonly route: (source: Connection, signal: Signal, mirrored: MirroredNode | undefined) => void;
  readonly emptied: () => void;
}

/** Signals of one connection that wait behind long messages, each only behind those of its own sender. */
export class DelayQueue {
  readonly #parts: DelayQueueParts;
  readonly #queues = new SenderQueues<DelayedSignal>(({ copies }) => copies === 0);
  #bytes = 0;
  #paused = false;
  #isReleasing = false;

  constructor(parts: DelayQueueParts) {
    this.#parts = parts;
  }

  /** The copy of a long message starts. @returns what {@link DelayQueue.done} needs */
  start({ from }: Signal): DelayedSignal {
    const sender = senderOf(from);
    // one that was released, or another copy for a group
    let long = this.#queues.first(NODE, sender);
    if (long === undefined) {
      long = { signal: undefined, mirrored: undefined, copies: 0 };
      this.#queues.add(long, NODE, sender);
    }
    long.copies++;
    return long;
  }

  /** Queues a signal if it must wait. @returns whether it does */
  enqueue(signal: Signal, mirrored: MirroredNode | undefined): boolean {
    const { from, kind } = signal;
    // the first signal of a new process, and the answer to a barrier
    if (kind === SIGNAL.SPAWN_REPLY || from === BARRIER) return false;
    const sender = senderOf(from);
    if (!this.#queues.delays(NODE, sender)) return false;
    this.#queues.add({ signal: signal.detach(), mirrored, copies: 0 }, NODE, sender);
    this.#bytes += sizeOf(signal);
    if (this.#bytes > MAX_BEHIND_BYTES && !this.#paused) {
      this.#paused = true;
      this.#parts.source.pause();
    }
    return true;
  }

  /** The long message is sent. Releases the signals behind it in slices, up to the next long message. */
  done(long: DelayedSignal): void {
    // with a negative number nothing behind it would ever be released
    if (long.copies === 0) throw new TypeError("more copies of a long message are done than were started");
    long.copies--;
    if (this.#isReleasing) return;
    this.#isReleasing = true;
    if (!runSlice(this.#release)) addJob({ bytes: 0, room: this.#parts.room, step: this.#release });
  }

  /** Routes about `units` bytes of signals. @returns whether all others must wait */
  readonly #release = (units: number): boolean => {
    const { source, route, emptied } = this.#parts;
    let next = this.#queues.next();
    for (let left = units; next !== undefined; next ??= this.#queues.next()) {
      if (left <= 0) return false;
      const { signal, mirrored } = next;
      next.signal = undefined;
      if (signal !== undefined) {
        const size = sizeOf(signal);
        left -= size;
        this.#bytes -= size;
        route(source, signal, mirrored);
      }
      // when this one is long, too, later signals wait behind it
      next = next.copies === 0 ? this.#queues.shift() : undefined;
    }
    this.#isReleasing = false;
    if (!this.#queues.isEmpty) return true;
    emptied();
    if (this.#paused) source.resume();
    this.#paused = false;
    return true;
  };
}

function senderOf(from: Signal["from"]): string {
  // an atom is the name in a DOWN
  return from instanceof Pid ? pidKey(from) : from === undefined ? "any" : "exited";
}
