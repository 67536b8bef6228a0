// The connections that only subscriptions need. They lead to nodes that the application has not named, so
// they carry no calls and offer no workers, and they close when no subscription needs them.

import type { HiddenNode } from "@isthmus/core";
import { atom } from "@isthmus/etf";

export class EventConnections {
  /** Called when a connection has become an ordinary one. */
  onAdopted: (node: string) => void = () => undefined;
  readonly #node: HiddenNode;
  /** How many PubSubs need each node. */
  readonly #users = new Map<string, number>();
  /** The nodes whose connections we have opened, and the application does not use. */
  readonly #opened = new Set<string>();

  constructor(node: HiddenNode) {
    this.#node = node;
  }

  /** Whether the connection to a node is only for events. */
  has(node: string): boolean {
    return this.#opened.has(node);
  }

  /** @returns a function to call when the caller no longer needs the node */
  use(node: string): () => void {
    this.#users.set(node, (this.#users.get(node) ?? 0) + 1);
    return () => {
      const left = (this.#users.get(node) as number) - 1;
      if (left > 0) {
        this.#users.set(node, left);
        return;
      }

      this.#users.delete(node);
      if (this.#opened.delete(node)) this.#node.disconnect(node);
    };
  }

  /**
   * Connects to a node that is in {@link EventConnections.use}.
   * @throws the errors of `HiddenNode.connect`
   */
  async open(node: string): Promise<void> {
    const name = atom(node);
    if (this.#node.connection(name) === undefined && !this.#node.isConnecting(name)) this.#opened.add(node);
    await this.#node.connect(node);
  }

  /** Leaves a connection to the application, which has named its node or addressed a process there. */
  adopt(node: string): void {
    if (this.#opened.delete(node)) this.onAdopted(node);
  }
}
