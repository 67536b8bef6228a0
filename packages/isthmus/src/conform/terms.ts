// Builds terms directly as bytes in the external term format, without the version byte 131. The cases cannot
// use a normal encoder, because they need to choose the tags and to build invalid terms.

/** A term, given as its encoded bytes, as an integer, or as a string that stands for an atom. */
export type Part = Buffer | number | bigint | string;

export function bytesOf(part: Part): Buffer {
  return typeof part === "string" ? atom(part) : Buffer.isBuffer(part) ? part : int(part);
}

/** Concatenates single bytes, Latin-1 strings and buffers. */
export function raw(...parts: readonly (number | string | Buffer)[]): Buffer {
  return Buffer.concat(
    parts.map((part) =>
      typeof part === "number"
        ? Buffer.of(part)
        : typeof part === "string"
          ? Buffer.from(part, "latin1")
          : part,
    ),
  );
}

export function atom(name: string): Buffer {
  const text = Buffer.from(name);
  return text.length < 256
    ? Buffer.concat([Buffer.from([119, text.length]), text])
    : Buffer.concat([Buffer.from([118]), u16(text.length), text]);
}

export function int(value: number | bigint): Buffer {
  if (value >= 0 && value < 256) return Buffer.from([97, Number(value)]);
  if (value >= -(2 ** 31) && value < 2 ** 31) return Buffer.concat([Buffer.from([98]), u32(Number(value))]);
  const bytes: number[] = [];
  for (let rest = BigInt(value) < 0n ? -BigInt(value) : BigInt(value); rest > 0n; rest >>= 8n)
    bytes.push(Number(rest & 0xffn));
  const sign = value < 0 ? 1 : 0;
  return bytes.length < 256
    ? Buffer.from([110, bytes.length, sign, ...bytes])
    : Buffer.concat([Buffer.from([111]), u32(bytes.length), Buffer.from([sign, ...bytes])]);
}

export function binary(bytes: Uint8Array | string): Buffer {
  const data = Buffer.from(bytes as string);
  return Buffer.concat([Buffer.from([109]), u32(data.length), data]);
}

export function tuple(...terms: readonly Part[]): Buffer {
  const head = terms.length < 256 ? Buffer.from([104, terms.length]) : tagged(105, terms.length);
  return Buffer.concat([head, ...terms.map(bytesOf)]);
}

export const NIL: Buffer = Buffer.from([106]);

export function list(terms: readonly Part[], tail = NIL): Buffer {
  return terms.length === 0 ? tail : Buffer.concat([tagged(108, terms.length), ...terms.map(bytesOf), tail]);
}

/** Encodes a string as a charlist. */
export function chars(text: string): Buffer {
  return list([...text].map((character) => int(character.codePointAt(0)!)));
}

export function map(pairs: readonly (readonly [Part, Part])[]): Buffer {
  return Buffer.concat([tagged(116, pairs.length), ...pairs.flat().map(bytesOf)]);
}

export function pid(node: string, id: number, serial: number, creation: number): Buffer {
  return Buffer.concat([Buffer.from([88]), atom(node), u32(id), u32(serial), u32(creation)]);
}

export function port(node: string, id: bigint, creation: number): Buffer {
  return Buffer.concat([Buffer.from([120]), atom(node), u64(id), u32(creation)]);
}

export function ref(node: string, creation: number, words: readonly number[]): Buffer {
  return Buffer.concat([Buffer.from([90]), u16(words.length), atom(node), u32(creation), ...words.map(u32)]);
}

function tagged(tag: number, count: number): Buffer {
  return Buffer.concat([Buffer.from([tag]), u32(count)]);
}

export function u16(value: number): Buffer {
  return Buffer.from([value >>> 8, value & 255]);
}

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value >>> 0);
  return bytes;
}

export function u64(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(value);
  return bytes;
}
