const SLOTS = 2048;

/**
 * Rewrites frames for a connection with an atom cache, also as no BEAM does: an atom may have several numbers
 * and slots.
 */
export class AtomCache {
  readonly #slots = new Map<string, number>();
  #atoms = 0;

  /**
   * @param frames with pass-through framing
   * @param marks where the version bytes of payloads and the atoms with tag 119 are, in order
   */
  rewrite(frames: Buffer, marks: readonly number[]): Buffer {
    const parts: Buffer[] = [];
    for (let at = 0, next = 0; at < frames.length;) {
      const end = at + 4 + frames.readUInt32BE(at);
      const atoms: Buffer[] = [];
      const terms: Buffer[] = [];
      let from = at + 6;
      // a reference that the input has already must not get an atom
      let room = 255;
      for (let i = frames.indexOf(82, from); i >= 0 && i < end; i = frames.indexOf(82, i + 1))
        room = Math.min(room, frames[i + 1] ?? 0);
      for (; next < marks.length && marks[next]! < end; next++) {
        const mark = marks[next]!;
        const isAtom = frames[mark] === 119;
        // some stay as they are
        if (isAtom && (atoms.length >= room || ++this.#atoms % 5 === 0)) continue;
        terms.push(frames.subarray(from, mark));
        from = mark + 1;
        if (!isAtom) continue;
        terms.push(Buffer.of(82, atoms.length));
        from = mark + 2 + frames[mark + 1]!;
        atoms.push(frames.subarray(mark + 2, from));
      }
      const body = Buffer.concat([
        Buffer.of(131, 68),
        this.#header(atoms),
        ...terms,
        frames.subarray(from, end),
      ]);
      const length = Buffer.alloc(4);
      length.writeUInt32BE(body.length);
      parts.push(length, body);
      at = end;
    }
    return Buffer.concat(parts);
  }

  #header(atoms: readonly Buffer[]): Buffer {
    const count = atoms.length;
    if (count === 0) return Buffer.of(0);
    const flags = Buffer.alloc((count >> 1) + 1);
    const set = (i: number, bits: number): void => {
      flags[i >> 1]! |= i % 2 === 0 ? bits : bits << 4;
    };
    const long = count % 3 === 0;
    if (long) set(count, 1);
    const entries = atoms.flatMap((text, i) => {
      const key = text.toString("latin1");
      const known = i % 7 === 6 ? undefined : this.#slots.get(key);
      const slot = known ?? this.#atoms++ % SLOTS;
      if (known !== undefined) {
        set(i, slot >> 8);
        return [Buffer.of(slot & 255)];
      }
      for (const [other, its] of this.#slots) if (its === slot) this.#slots.delete(other);
      this.#slots.set(key, slot);
      set(i, 8 | (slot >> 8));
      return [Buffer.of(slot & 255, ...(long ? [0] : []), text.length), text];
    });
    return Buffer.concat([Buffer.of(count), flags, ...entries]);
  }
}
