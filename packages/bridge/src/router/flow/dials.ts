import type { HiddenNode } from "@isthmus/core";
import type { Delivery } from "../delivery.ts";
import type { SignalQueue } from "./signal-queue.ts";

/**
 * Dials the nodes that one cluster's signals wait for. When a dial fails, all signals that were waiting for
 * it fail too, and a signal that arrives later triggers a new dial. So the waiting signals are numbered.
 */
export class Dials {
  /** For each queue and egress node, the number of the newest waiting signal when a dial last failed. */
  readonly #failed = new WeakMap<SignalQueue, Map<HiddenNode, number>>();
  #newest = 0;

  /** Returns the number for a signal that starts to wait. */
  nextNumber(): number {
    return ++this.#newest;
  }

  /** Whether a dial has failed while the signal was waiting. */
  hasFailed({ queue, waiting }: Delivery, egress: HiddenNode): boolean {
    const newest = queue && this.#failed.get(queue)?.get(egress);
    return newest !== undefined && waiting !== undefined && waiting.number <= newest;
  }

  /** Resolves when the receiver's node is connected, or the attempt has failed. */
  async dial({ direction, source, receiverNode: node }: Delivery, egress: HiddenNode): Promise<void> {
    const connection = await new Promise((resolve) => egress.whenConnected(node, resolve));
    const queue = direction.queues.find(source.peer, node);
    if (connection !== undefined || queue === undefined) return;
    const failed = this.#failed.get(queue) ?? new Map<HiddenNode, number>();
    this.#failed.set(queue, failed.set(egress, this.#newest));
  }
}
