import type { Connection } from "@isthmus/core";
import { addJob, runSlice, type Signal } from "@isthmus/core/channel";
import type { TermTarget } from "@isthmus/etf/raw";
import type { MirroredNode } from "../cluster.ts";
import { chargeNames, type RouterContext } from "../context.ts";
import { CopiedTerm } from "../copied-term.ts";
import { type Delivery, isLate } from "../delivery.ts";
import type { FailedSignals } from "../failed-signals.ts";
import { DelayQueue } from "./delay-queue.ts";

/** Dependencies of {@link LongCopies}. */
export interface LongCopiesParts {
  readonly context: RouterContext;
  /** Authorizes and forwards a signal whose copy is complete. */
  readonly forward: (delivery: Delivery) => void;
  readonly failed: FailedSignals;
  /** Routes a signal that has waited behind a long one. */
  readonly route: (source: Connection, signal: Signal, mirrored: MirroredNode | undefined) => void;
}

/** Copies long bodies of one cluster in slices. Only later signals of the same sender wait. */
export class LongCopies {
  readonly #parts: LongCopiesParts;
  readonly #queues = new Map<Connection, DelayQueue>();

  constructor(parts: LongCopiesParts) {
    this.#parts = parts;
  }

  /** Whether a message of this connection is being copied. */
  has(source: Connection): boolean {
    return this.#queues.size > 0 && this.#queues.has(source);
  }

  /** Queues a signal if it must wait behind a long one. @returns whether it does */
  delay(source: Connection, signal: Signal, mirrored: MirroredNode | undefined): boolean {
    return this.#queues.size > 0 && this.#queues.get(source)?.enqueue(signal, mirrored) === true;
  }

  /** Copies the body of a signal when its node has room for it. @returns whether one turn was enough */
  start(delivery: Delivery, decodes: TermTarget): boolean {
    const { source, signal, direction, target } = delivery;
    const { context, forward, failed, route } = this.#parts;
    const { body } = direction;
    const bytes = signal.bodyEnd - signal.bodyStart;
    const flowControl = target && context.states.get(target)?.flowControl;
    const waits = (): boolean => flowControl?.delays(Math.max(bytes, body.out.length)) === true;
    body.clear();
    if (!waits() && runSlice((units) => body.advance(signal, decodes, units))) return true;
    const kept = delivery.keep();
    direction.body = new CopiedTerm(direction.translator);
    const room = delivery.cluster.fragments;
    const emptied = () => this.#queues.delete(source);
    const queue = this.#queues.get(source) ?? new DelayQueue({ source, room, route, emptied });
    this.#queues.set(source, queue);
    const long = queue.start(signal);
    const step = (units: number): boolean => {
      try {
        if (!isLate(source, kept.signal)) {
          const decodes = chargeNames(context, direction, source, kept.target);
          if (!body.advance(kept.signal, decodes, units)) return false;
          forward(kept);
        }
      } catch (error) {
        failed.denyAfter(error, kept);
      }
      queue.done(long);
      return true;
    };
    addJob({ bytes, room, waits, step });
    return false;
  }
}
