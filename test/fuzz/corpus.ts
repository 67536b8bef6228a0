import { readdirSync, readFileSync } from "node:fs";

const VECTORS = new URL("../vectors/", import.meta.url);
/** Most bytes of a term: longer ones would take most of the time. */
const LONGEST = 4096;

/**
 * Terms that BEAMs wrote or were given to read: the messages of the recorded streams, and the vectors of the
 * codec.
 */
export function recordedTerms(): readonly Buffer[] {
  const found = new Map<string, Buffer>();
  const keep = (term: Buffer): void => {
    if (term.length > 0 && term.length <= LONGEST) found.set(term.toString("latin1"), term);
  };
  for (const file of ["etf_encode.json", "etf_decode.json"]) {
    const vectors = JSON.parse(readFileSync(new URL(file, VECTORS), "utf8")) as { hex?: string }[];
    for (const { hex } of vectors) if (hex !== undefined) keep(Buffer.from(hex, "hex").subarray(1));
  }
  const streams = new URL("streams/", VECTORS);
  for (const file of readdirSync(streams).filter((name) => name.endsWith(".jsonl"))) {
    const caches: Record<string, Buffer[]> = { "i>a": [], "a>i": [] };
    for (const line of readFileSync(new URL(file, streams), "utf8").split("\n")) {
      if (line === "") continue;
      const { layer, dir, b64 } = JSON.parse(line) as { layer: string; dir: string; b64?: string };
      if (layer !== "dist" || b64 === undefined) continue;
      const message = messageOf(Buffer.from(b64, "base64"), caches[dir]!);
      if (message !== undefined) keep(message);
    }
  }
  return [...found.values()];
}

/**
 * The message of a frame with its atoms written out; undefined for a frame without a message or with a
 * fragment of one.
 */
function messageOf(frame: Buffer, cache: Buffer[]): Buffer | undefined {
  const kind = frame[1];
  if (frame[0] !== 131 || (kind !== 68 && kind !== 69)) return undefined;
  const atoms: Buffer[] = [];
  let at = kind === 68 ? 2 : 18;
  const count = frame[at++]!;
  if (count > 0) {
    const flags = at;
    at += (count >> 1) + 1;
    const nibble = (i: number): number => (frame[flags + (i >> 1)]! >> (i & 1 ? 4 : 0)) & 15;
    for (let i = 0; i < count; i++) {
      const slot = ((nibble(i) & 7) << 8) | frame[at++]!;
      if (nibble(i) & 8) {
        const wide = nibble(count) & 1;
        const length = wide ? frame.readUInt16BE(at) : frame[at]!;
        at += wide ? 2 : 1;
        cache[slot] = frame.subarray(at, at + length);
        at += length;
      }
      atoms.push(cache[slot]!);
    }
  }
  if (kind === 69) return undefined;
  const message = copyTerm(frame, at, atoms, []);
  if (message >= frame.length) return undefined;
  const parts: Buffer[] = [];
  copyTerm(frame, message, atoms, parts);
  return Buffer.concat(parts);
}

/**
 * Where the term at `at` ends. Appends its bytes to `parts`, with atoms in place of references to the cache.
 */
export function copyTerm(bytes: Buffer, at: number, atoms: readonly Buffer[], parts: Buffer[]): number {
  const tag = bytes[at]!;
  if (tag === 82) {
    const text = atoms[bytes[at + 1]!]!;
    parts.push(Buffer.from([118, text.length >> 8, text.length]), text);
    return at + 2;
  }
  let next = at + 1;
  /** Bytes before the parts, the parts, and the bytes after them. */
  const copy = (before: number, terms = 0, after = 0): number => {
    parts.push(bytes.subarray(at, next + before));
    next += before;
    for (let i = 0; i < terms; i++) next = copyTerm(bytes, next, atoms, parts);
    parts.push(bytes.subarray(next, next + after));
    return next + after;
  };
  const u16 = (): number => bytes.readUInt16BE(next);
  const u32 = (offset = 0): number => bytes.readUInt32BE(next + offset);
  switch (tag) {
    case 97:
      return copy(1);
    case 98:
      return copy(4);
    case 70:
      return copy(8);
    case 99:
      return copy(31);
    case 106:
      return copy(0);
    case 110:
      return copy(2 + bytes[next]!);
    case 111:
    case 77:
      return copy(5 + u32());
    case 109:
      return copy(4 + u32());
    case 100:
    case 107:
    case 118:
      return copy(2 + u16());
    case 115:
    case 119:
      return copy(1 + bytes[next]!);
    case 104:
      return copy(1, bytes[next]!);
    case 105:
      return copy(4, u32());
    case 108:
      return copy(4, u32() + 1);
    case 116:
      return copy(4, 2 * u32());
    case 88:
    case 120:
      return copy(0, 1, 12);
    case 89:
      return copy(0, 1, 8);
    case 90:
      return copy(2, 1, 4 + 4 * u16());
    case 113:
      return copy(0, 3);
    case 112:
      return copy(29, 4 + u32(25));
    case 67:
      return copy(5, 2 + 2 * u32());
    default:
      throw new Error(`a recorded term has tag ${tag}`);
  }
}
