// Estimates the heap that a large binary needs as a string or as parsed JSON. Each is built in a single step,
// so the heap cannot be checked on the way.

import { isAscii } from "node:buffer";

/** A binary of at least this size may need too much. */
export const LARGE_BYTES = 1024 * 1024;
/** Below this size, the worst case is cheaper to assume than to rule out. */
const COUNTED_BYTES = 16 * 1024 * 1024;

const FIRST_BEYOND_LATIN1 = 0xc4;
const FIRST_OF_PAIR = 0xf0;

/** V8 uses one byte for each character of a Latin-1 string, and two for any other. */
export function heapForText(utf8: Uint8Array): number {
  if (isAscii(utf8)) return utf8.length;
  if (utf8.length < COUNTED_BYTES) return utf8.length * 2;

  let units = 0;
  let unitBytes = 1;
  for (let i = 0; i < utf8.length; i++) {
    const byte = utf8[i] as number;
    if ((byte & 0xc0) !== 0x80) units += byte >= FIRST_OF_PAIR ? 2 : 1;
    if (byte >= FIRST_BEYOND_LATIN1) unitBytes = 2;
  }
  return units * unitBytes;
}

const [QUOTE, BACKSLASH, COLON] = Buffer.from('"\\:');
const STRING_BYTES = 16;
/** What the character that starts an object, an array, an element or a fraction adds. */
const SIGN_BYTES = new Uint8Array(256);
for (const [sign, bytes] of Object.entries({ "{": 56, "[": 56, ",": 8, ".": 16 }))
  SIGN_BYTES[sign.charCodeAt(0)] = bytes;

/** The result of `JSON.parse`, and the text that it needs meanwhile. */
export function heapForJson(json: Uint8Array): number {
  let total = heapForText(json);
  for (let i = 0; i < json.length; i++) {
    total += SIGN_BYTES[json[i] as number] as number;
    if (json[i] !== QUOTE) continue;

    const start = i++;
    while (i < json.length && json[i] !== QUOTE) i += json[i] === BACKSLASH ? 2 : 1;
    // Objects usually share their keys.
    if (json[i + 1] !== COLON) total += STRING_BYTES + i - start;
  }
  return total;
}
