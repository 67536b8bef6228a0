import type { Atom } from "@isthmus/etf";

/** A count for each node. A node is forgotten at zero, because every deployment can bring new node names. */
export class NodeCounts {
  total = 0;
  readonly #counts = new Map<Atom, number>();

  of(node: Atom): number {
    return this.#counts.get(node) ?? 0;
  }

  add(node: Atom, change: 1 | -1): void {
    const count = this.of(node) + change;
    if (count === 0) this.#counts.delete(node);
    else this.#counts.set(node, count);
    this.total += change;
  }

  /** The node with the highest count. */
  get highest(): Atom | undefined {
    let highest: Atom | undefined;
    for (const [node, count] of this.#counts)
      if (highest === undefined || count > this.of(highest)) highest = node;
    return highest;
  }
}
