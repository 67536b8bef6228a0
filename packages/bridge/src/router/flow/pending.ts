import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import type { Atom } from "@isthmus/etf";
import { bridgeError } from "../../errors.ts";
import { OWN_SHARE } from "../../plan/options.ts";
import type { RouterContext } from "../context.ts";
import { type Delivery, isLate } from "../delivery.ts";

/** The memory of a waiting signal besides its bytes. */
const SIGNAL_BYTES = 500;

/** One connection may use twice as much as is left for others: at most two thirds of the limit. */
const SHARE = 2;

/** Signals that wait until their receiver's node is connected. No single sender can use the whole limit. */
export class Pending {
  readonly #context: RouterContext;
  #bytes = 0;
  readonly #bySource = new Map<Connection, number>();
  /**
   * For each node how many signals wait, and from whom something was dropped: what follows is dropped, too, so that no message is
   * missing in between.
   */
  readonly #byNode = new Map<Atom, { signals: number; readonly dropping: Set<Connection> }>();

  constructor(context: RouterContext) {
    this.#context = context;
  }

  /** Number of waiting bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Checks that a signal may wait. @throws IsthmusError `WAITING_LIMIT` */
  check({ receiverNode: node, source, signal }: Delivery): void {
    const { maxWaitingBytes: limit } = this.#context.limits;
    const size = sizeOf(signal);
    const own = this.#bySource.get(source) ?? 0;
    const free = limit - this.#bytes;
    // a single message may have any size
    const isFree =
      this.#bytes === 0 || own + size <= limit / OWN_SHARE || (size <= free && own + size <= free * SHARE);
    const dropping = this.#byNode.get(node)?.dropping;
    if (isFree && dropping?.has(source) !== true) return;
    dropping?.add(source);
    throw bridgeError(
      "WAITING_LIMIT",
      `Too much data waits for ${node.text} to be connected; a signal of ${source.peer.text} was dropped. Check why ${node.text} does not connect.`,
      { context: { node: source.peer.text, waiting: this.#bytes, limit } },
    );
  }

  /**
   * Connects to the node if necessary, then calls `deliver`; without a connection when that has failed. Signals stay in order.
   * @param delivery see {@link Delivery.keep}
   */
  wait(delivery: Delivery, deliver: (target: Connection | undefined) => void): void {
    const { receiverNode: node, source, signal } = delivery;
    // a very long message counts for half of the limit, so that others can wait, too
    const size = Math.min(sizeOf(signal), this.#context.limits.maxWaitingBytes / 2);
    this.#count(source, size);
    const waiting = this.#byNode.get(node) ?? { signals: 0, dropping: new Set() };
    this.#byNode.set(node, waiting);
    waiting.signals++;
    this.#whenConnected(delivery, (target) => {
      this.#count(source, -size);
      if (--waiting.signals === 0) this.#byNode.delete(node);
      try {
        deliver(isLate(source, signal) ? undefined : target);
      } catch (error) {
        source.fail(error);
      }
    });
  }

  #count(source: Connection, size: number): void {
    const own = (this.#bySource.get(source) ?? 0) + size;
    this.#bytes += size;
    if (own > 0) this.#bySource.set(source, own);
    else this.#bySource.delete(source);
  }

  /** The egress node changes when the sender's node gets a mirror meanwhile. Then the signal waits for that connection. */
  #whenConnected(delivery: Delivery, run: (target: Connection | undefined) => void): void {
    const { egress, receiverNode: node, direction, signal } = delivery;
    egress.whenConnected(node, (target) => {
      if (delivery.egress !== egress) {
        this.#whenConnected(delivery, run);
        return;
      }
      const { node: own } = direction.to;
      // a message may leave from any of our nodes: if the mirror cannot connect, the bridge's own node sends it
      const direct = target === undefined && egress !== own && signal.kind === SIGNAL.SEND;
      run(direct ? own.connection(node) : target);
    });
  }
}

/** The memory of a signal that waits. */
export function sizeOf({ size }: Signal): number {
  return SIGNAL_BYTES + size;
}
