// Gathers the values of a pool's stream into batches, because a frame costs far more than a small value.
//
// A batch holds whatever the handler has made by the time that it has to wait, within the limits of a
// function's stream. There is no timer. But unlike a BEAM, we cannot send anything while the handler
// computes, and we cannot know how long its next value will take. So a value is held only in a long run of
// quick ones, and a stream that has blocked on held values is never batched again.

import { STREAM_PROTOCOL } from "@isthmus/core/internal";
import { atom, encode, type Reference, type Term, tuple } from "@isthmus/etf";
import { realTime } from "@isthmus/wire/internal";
import type { Channel } from "./channel.ts";
import type { StreamOutput } from "./stream.ts";

const VALUE = atom("value");
const VALUES = atom("values");
const BATCHES = atom("batches");

const MAX_VALUES = 256;
/** A value that takes this long to make is slow. A batch that has taken this long to fill is sent. */
const SLOW_MS = 1;
/** This many values are sent one by one at the start of a stream, and after each slow value. */
const QUICK_RUN = 16;
/** A pause of this length comes from the handler, and not from the garbage collector or the scheduler. */
const BLOCKED_MS = 50;

/** Sends the values of one request. */
export class StreamBatches implements StreamOutput {
  readonly #channel: Channel;
  readonly #id: number;
  readonly #countsBatches: boolean;
  #mayBatch: boolean;
  #quickValues = 0;
  /** Values are encoded at once, because the handler may change them after it has yielded them. */
  #held: Buffer[] = [];
  #heldBytes = 0;
  #heldMs = 0;

  /** @param unit what the stream's window counts. A pool that does not say cannot read batches. */
  constructor(channel: Channel, id: number, unit: Term | undefined) {
    this.#channel = channel;
    this.#id = id;
    this.#mayBatch = unit !== undefined;
    this.#countsBatches = unit === BATCHES;
  }

  send(_alias: Reference, value: Term, madeInMs: number): number {
    if (madeInMs >= BLOCKED_MS && this.#held.length > 0) this.#mayBatch = false;
    this.#quickValues = madeInMs < SLOW_MS ? this.#quickValues + 1 : 0;
    if (this.#mayBatch && this.#quickValues > QUICK_RUN) {
      const isFirst = this.#hold(encode(value), madeInMs);
      return isFirst || !this.#countsBatches ? 1 : 0;
    }

    this.flush();
    this.#channel.send(tuple(VALUE, this.#id, value));
    return 1;
  }

  writable(): Promise<unknown> | undefined {
    return this.#channel.flushed();
  }

  /** Sends the values that are held. */
  readonly flush = (): void => {
    if (this.#held.length === 0) return;
    this.#channel.sendList(VALUES, this.#id, this.#held);
    this.#held = [];
    this.#heldBytes = 0;
    this.#heldMs = 0;
  };

  /** @returns whether the value starts a batch */
  #hold(bytes: Buffer, madeInMs: number): boolean {
    const { batchBytes } = STREAM_PROTOCOL;
    if (this.#heldBytes + bytes.length > batchBytes) this.flush();
    const count = this.#held.push(bytes);
    this.#heldBytes += bytes.length;
    this.#heldMs += madeInMs;

    if (count === MAX_VALUES || this.#heldBytes >= batchBytes || this.#heldMs >= SLOW_MS) this.flush();
    // We run in a microtask, so this follows as soon as no promise is ready, and before any timer or I/O.
    else if (count === 1) realTime.nextTick(this.flush);
    return count === 1;
  }
}
