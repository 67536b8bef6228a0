import type { Pid, Reference } from "../terms/identifiers.ts";

/** A string that identifies a pid, for use as a `Map` key. */
export function pidKey({ node, id, serial, creation }: Pid): string {
  return `${id}.${serial}.${creation} ${node.text}`;
}

/** A string that identifies a reference, for use as a `Map` key. */
export function referenceKey(reference: Reference): string {
  return `${referenceNumbers(reference)} ${reference.node.text}`;
}

/**
 * A faster `Map` key for references that all belong to one node. It packs the numbers into UTF-16 code units,
 * which is five times as fast as formatting them as text.
 */
export function referenceNumbers({ creation, words }: Pick<Reference, "creation" | "words">): string {
  const [a = 0, b = 0, c = 0, d = 0, e = 0] = words;
  const high = creation >>> 16;
  // biome-ignore format: each word is two units
  return String.fromCharCode(words.length, high, creation, a >>> 16, a, b >>> 16, b, c >>> 16, c, d >>> 16, d, e >>> 16, e);
}
