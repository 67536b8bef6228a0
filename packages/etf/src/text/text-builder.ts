/** How many pieces are joined at a time. */
const BATCH = 4096;

/** Builds a long string. With `+=`, each piece would cost dozens of bytes until the string is used. */
export class TextBuilder {
  length = 0;
  #done = "";
  #pieces: string[] = [];

  add(piece: string): void {
    this.length += piece.length;
    if (this.#pieces.push(piece) < BATCH) return;

    this.#done += this.#pieces.join("");
    this.#pieces = [];
  }

  toString(): string {
    return this.#done + this.#pieces.join("");
  }
}
