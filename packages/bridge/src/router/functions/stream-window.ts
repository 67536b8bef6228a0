// What a function's stream has sent and its reader has confirmed, as far as the bridge has passed it on.

import { TermBody } from "@isthmus/core/channel";
import { STREAM_PROTOCOL } from "@isthmus/core/internal";
import { type Pid, tuple } from "@isthmus/etf";
import type { HeldConfirmation } from "../flow/waiting-batches.ts";
import type { Relation } from "../relations/relation.ts";

/** A source counts its values before they are encoded and translated, so it gets twice its window. */
const MAX_UNCONFIRMED_BYTES = 2 * STREAM_PROTOCOL.windowBytes;

export class StreamWindow implements HeldConfirmation {
  /** The sizes of the batches whose confirmation has not been passed on, with the oldest first. */
  readonly #sizes: number[] = [];
  #bytes = 0;
  /** How many of those the reader has confirmed, and its monitor. */
  #held = 0;
  #monitor: Relation | undefined;

  /** Whether the function may send another batch. */
  get hasRoom(): boolean {
    return this.#sizes.length < STREAM_PROTOCOL.windowBatches && this.#bytes < MAX_UNCONFIRMED_BYTES;
  }

  /** Whether a confirmation is being kept back. */
  get isHeld(): boolean {
    return this.#held > 0;
  }

  sent(bytes: number): void {
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** The size of the next batches that the reader can confirm, or undefined if it has not got that many. */
  sizeOf(count: number): number | undefined {
    if (count < 0 || this.#held + count > this.#sizes.length) return undefined;
    return this.#sizes.slice(this.#held, this.#held + count).reduce((sum, size) => sum + size, 0);
  }

  /** Records a confirmation that is being passed on. @returns the size of its batches */
  confirm(count: number): number {
    const bytes = this.#sizes.splice(0, count).reduce((sum, size) => sum + size, 0);
    this.#bytes -= bytes;
    return bytes;
  }

  /** Keeps a confirmation back. The source is told only that its reader lives. */
  hold(count: number, monitor: Relation): void {
    this.#held += count;
    this.#monitor = monitor;
    this.#tell(0);
  }

  release(): number {
    const count = this.#held;
    this.#held = 0;
    return this.#tell(count) ? this.confirm(count) : 0;
  }

  /** @returns false if the stream has ended */
  #tell(count: number): boolean {
    const { state, call, target, watcherThere, to } = this.#monitor!;
    if (state !== "active" || call?.isOpen !== true || target.closeReason !== undefined) return false;

    const message = tuple(STREAM_PROTOCOL.more, call.streamAlias!, count);
    target.signals.send(watcherThere, to as Pid, new TermBody().of(message), undefined);
    return true;
  }
}
