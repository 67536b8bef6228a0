/** A peer can make up node names, so only the latest are kept. */
const MAX_NODES = 20;

/** Remembers why each node could not get a mirror, so that `isthmus status` can show the reason. */
export class UnmirroredNodes {
  /** The error code of each node, oldest first. */
  readonly #codes = new Map<string, string>();

  add(node: string, code: string): void {
    this.#codes.delete(node);
    this.#codes.set(node, code);
    if (this.#codes.size > MAX_NODES) this.#codes.delete(this.#codes.keys().next().value!);
  }

  delete(node: string): void {
    this.#codes.delete(node);
  }

  list(): { readonly node: string; readonly error: string }[] {
    return Array.from(this.#codes, ([node, error]) => ({ node, error }));
  }
}
