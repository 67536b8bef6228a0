/**
 * The control messages of the protocol, without those that no release sends any more, and the tags of terms.
 */
const OPCODES = [1, 2, 3, 4, 6, 7, 8, 12, 13, 16, 18, ...from(19, 37)];
const TAGS = [67, 70, 77, 80, 82, 88, 89, 90, ...from(97, 121)];

/** How many inputs have been sent, and how many of them reached a judge; also by opcode and tag. */
export class Tally {
  inputs = 0;
  reached = 0;
  /** Connections that were closed for a wrong frame. */
  closed = 0;
  readonly opcodes = new Map<number, Count>();
  readonly tags = new Map<number, Count>();

  /** @param tagsLow bits for the tags from 67 to 98, `tagsHigh` for those from 99 */
  add(opcode: number, tagsLow: number, tagsHigh: number, reached: boolean): void {
    this.inputs++;
    if (reached) this.reached++;
    count(this.opcodes, opcode, reached);
    for (let bits = tagsLow; bits !== 0; bits &= bits - 1)
      count(this.tags, 98 - Math.clz32(bits & -bits), reached);
    for (let bits = tagsHigh; bits !== 0; bits &= bits - 1)
      count(this.tags, 130 - Math.clz32(bits & -bits), reached);
  }

  /** Control messages and tags that no input had. */
  get missing(): readonly string[] {
    return [
      ...OPCODES.filter((opcode) => !this.opcodes.has(opcode)).map((opcode) => `control message ${opcode}`),
      ...TAGS.filter((tag) => !this.tags.has(tag)).map((tag) => `tag ${tag}`),
    ];
  }

  /** A table for people. */
  toString(): string {
    const rows = (counts: ReadonlyMap<number, Count>): string =>
      [...counts]
        .sort(([one], [other]) => one - other)
        .map(([key, { sent, reached }]) => `${key}: ${reached}/${sent}`)
        .join("  ");
    return [
      `${this.inputs} inputs, ${this.reached} reached a judge, ${this.closed} closed their own connection`,
      `control messages, reached/sent: ${rows(this.opcodes)}`,
      `tags, reached/sent: ${rows(this.tags)}`,
    ].join("\n");
  }
}

interface Count {
  sent: number;
  reached: number;
}

function count(table: Map<number, Count>, key: number, reached: boolean): void {
  let row = table.get(key);
  if (row === undefined) {
    row = { sent: 0, reached: 0 };
    table.set(key, row);
  }
  row.sent++;
  if (reached) row.reached++;
}

function from(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}
