import type { Discovery, Endpoint } from "./strategy.ts";

/** The accepted chance of overlooking a node, if the source picks its answers at random. */
const MISS_CHANCE = 1e-5;
const MAX_ANSWERS = 200;

/** Adds up the answers of a source that may list only some of its nodes each time, as Route 53 does. */
export class Samples {
  readonly nodes = new Map<string, Endpoint | undefined>();
  isPartial = false;
  #answers = 0;
  /** The chance that one more node would have stayed out of all answers since the last new node. */
  #chance = 1;

  /** @returns whether it is worth asking again */
  add({ nodes, endpoints, partial = false }: Extract<Discovery, { ok: true }>): boolean {
    if (!partial) this.nodes.clear();
    const known = this.nodes.size;
    for (const node of nodes) this.nodes.set(node, endpoints?.[node]);
    this.isPartial = partial;
    this.#chance = this.nodes.size > known ? 1 : this.#chance * (1 - Math.max(1, nodes.length) / (known + 1));
    return partial && this.#chance > MISS_CHANCE && ++this.#answers < MAX_ANSWERS;
  }
}
