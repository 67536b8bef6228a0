import { KnownNames, NAME } from "./known-names.ts";
import { HASH } from "./name-hash.ts";

/** The distinct atoms and functions in one copy, so that further receivers can count them without a walk. */
export class NameList {
  /** Three numbers for each name: its kind, and the two words of its hash. */
  readonly #names: number[] = [];

  get byteLength(): number {
    return this.#names.length * 8;
  }

  /**
   * Returns the `names` for a copy that fills this list. The copy also counts each name for the current
   * receiver, so it stops as early as any other copy when the sender's budget is used up.
   */
  record(receiver: () => KnownNames): KnownNames {
    return new KnownNames((kind) => {
      this.#names.push(kind, HASH[0]!, HASH[1]!);
      see(receiver(), kind);
    });
  }

  /**
   * Counts the names that `receiver` does not know yet, in the order in which the copy met them.
   * @throws whatever the callback of `receiver` throws
   */
  countFor(receiver: KnownNames): void {
    const names = this.#names;
    for (let i = 0; i < names.length; i += 3) {
      HASH[0] = names[i + 1]!;
      HASH[1] = names[i + 2]!;
      see(receiver, names[i]!);
    }
  }
}

/** Records the name whose hash is in `HASH`. */
function see({ atoms, functions }: KnownNames, kind: number): void {
  (kind === NAME.ATOM ? atoms : functions).seeHash();
}
