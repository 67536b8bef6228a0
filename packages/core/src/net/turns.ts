// How connections share the time for reading
//
// One busy peer can deliver data faster than we process it, and Node.js would keep calling that socket while
// the others wait. So every chunk that a connection reads counts against the time budget for socket callbacks
// (see `turns.ts` in `@isthmus/wire`). While there is budget left, chunks are processed at once and nothing
// is queued. That is the usual case.
//
// When the budget is used up, a connection that has more to read is paused and queued. TCP then applies
// backpressure to its peer. Chunks under `TURN_BYTES` are exempt, so a lone call or a tick never waits behind
// bulk traffic. A connection is also paused in the middle of a chunk that takes too long.
//
// Fairness has two levels:
//
// - Connections that share a memory budget (`FragmentRoom`) also share a queue. In a bridge, these are the
//   connections of one cluster. Each queue is one job of wire's scheduler, so a cluster does not get more
//   time by opening more connections.
// - Within a queue, we use fair queuing. Virtual time is measured in bytes. A waiting connection's `start` is
//   the current virtual time, or a later time if the connection has recently read more than the others. Its
//   `due` is `start` plus the size of its chunk. The connection with the earliest `due` reads next. So small
//   chunks overtake large chunks. A large chunk cannot starve, because virtual time keeps advancing.

import { performance } from "node:perf_hooks";
import { endWork, isTurnOver, runInTurns, startWork, TURN_MS } from "@isthmus/wire/internal";
import type { FragmentRoom } from "../channel/fragments.ts";

/** Chunks smaller than this are processed without waiting, because they hold only a few messages. */
const TURN_BYTES = 1024;
/**
 * We check the clock each time that this many bytes have been processed. A frame counts as at least
 * `MIN_FRAME_BYTES`.
 */
const CLOCK_CHECK_BYTES = 16 * 1024;
const MIN_FRAME_BYTES = 1024;
/**
 * A chunk of this size is probably followed by more data. If the time budget is used up after such a chunk,
 * we pause the connection right away. Otherwise we would read the next chunk and have to copy it while it
 * waits.
 */
const FULL_BYTES = 16 * 1024;

/** The receiving side of a connection. */
interface Reader {
  readonly isReading: boolean;
  pause(): void;
  /** Resumes, and immediately processes what has already arrived. */
  resumeAndRead(): void;
}

/** The paused connections, ordered by `due`. */
interface Queue {
  readonly readers: { readonly turns: Turns; readonly start: number; readonly due: number }[];
  /** The current virtual time, which is the `start` of the connection that was served last. */
  now: number;
  /**
   * For each connection, the virtual time at which its last chunk ends. The more a connection has read, the
   * later this time is.
   */
  readonly read: WeakMap<Turns, number>;
}

/** One queue for each shared memory budget (`FragmentRoom`). */
const waiting = new Map<FragmentRoom | undefined, Queue>();

/** Decides when one connection may read. */
export class Turns {
  readonly #reader: Reader;
  readonly #room: FragmentRoom | undefined;
  /** The result of `startWork`. Undefined for a small chunk, which is not timed. */
  #start: number | undefined;
  /** Whether the scheduler has just given this connection its turn. */
  #isNext = false;
  /** The number of bytes processed since we last read the clock. */
  #bytesSinceCheck = 0;

  constructor(reader: Reader, room: FragmentRoom | undefined) {
    this.#reader = reader;
    this.#room = room;
  }

  /**
   * Must be called before a chunk is processed.
   * @returns false if the chunk must wait, in which case the reader has been paused
   */
  start(bytes: number): boolean {
    const isSmall = bytes < TURN_BYTES;
    if (!isSmall && !this.#isNext && isTurnOver()) {
      this.#wait(bytes);
      return false;
    }
    this.#start = isSmall ? undefined : startWork();
    return true;
  }

  /**
   * Must be called for each frame of the chunk. Pauses the reader once the chunk has taken twice its time
   * budget. We measure the time instead of counting bytes, because refusing a signal can cost much more than
   * delivering it.
   */
  count(bytes: number): void {
    this.#bytesSinceCheck += Math.max(bytes, MIN_FRAME_BYTES);
    if (this.#bytesSinceCheck < CLOCK_CHECK_BYTES) return;
    this.#bytesSinceCheck = 0;
    if (this.#start !== undefined && performance.now() - this.#start > 2 * TURN_MS) this.#wait(FULL_BYTES);
  }

  /** Must be called after a chunk has been processed. */
  end(bytes: number): void {
    if (this.#start === undefined) return;
    endWork(this.#start);
    if (isTurnOver() && bytes >= FULL_BYTES) this.#wait(bytes);
  }

  /** Lets this connection read. Called when it reaches the front of the queue. */
  next(): void {
    this.#isNext = true;
    this.#reader.resumeAndRead();
    this.#isNext = false;
  }

  #wait(bytes: number): void {
    if (!this.#reader.isReading) return;
    this.#reader.pause();
    let queue = waiting.get(this.#room);
    if (queue === undefined) {
      queue = { readers: [], now: 0, read: new WeakMap() };
      waiting.set(this.#room, queue);
      runInTurns(queue, { step: () => readNext(this.#room) });
    }
    const { readers, now, read } = queue;
    const cost = Math.min(bytes, FULL_BYTES);
    const before = Math.max(now, read.get(this) ?? 0);
    read.set(this, before + cost);
    // A small chunk overtakes larger chunks, unless its connection has read much more than the other
    // connections.
    const start = Math.max(now, before - FULL_BYTES);
    const due = start + cost;
    readers.splice(readers.findLastIndex((one) => one.due <= due) + 1, 0, { turns: this, start, due });
  }
}

/** @returns whether the queue is now empty */
function readNext(room: FragmentRoom | undefined): boolean {
  const queue = waiting.get(room)!;
  const { turns, start } = queue.readers.shift()!;
  queue.now = Math.max(queue.now, start);
  turns.next();
  return queue.readers.length === 0 && waiting.delete(room);
}
