/** Converts the terms that arrive as strings: atoms, binaries and charlists. */
// The global `Buffer` is a getter, which costs as much as a short string.
import { Buffer, isUtf8 } from "node:buffer";
import type { Atom, Term } from "@isthmus/etf";
import { isBytes, isCharlist, requireHeap } from "@isthmus/etf/internal";
import { heapForText, LARGE_BYTES } from "./heap-needs.ts";

const ELIXIR = "Elixir.";
const CAPITAL_E = 69;
const MAX_ASCII = 127;
/** Up to this length, building a string in JavaScript is cheaper than the call into C++ that decodes it. */
const SHORT_BYTES = 24;
/** For each short length, a reusable array of character codes. */
const CODES = Array.from({ length: SHORT_BYTES + 1 }, (_, length) => Array.from({ length }, () => 0));

/** The text of an atom as Elixir writes it, without a colon: `MyApp.Orders`, `ok`. */
export function atomText({ text }: Atom): string {
  return text.charCodeAt(0) === CAPITAL_E && text.startsWith(ELIXIR) ? text.slice(ELIXIR.length) : text;
}

/** The text of a module's atom, whether or not `name` has the prefix already. */
export function moduleText(name: string): string {
  return name.startsWith(ELIXIR) ? name : ELIXIR + name;
}

/** Decodes a binary to a string, or returns undefined if it is not valid UTF-8. */
export function textOf(binary: Uint8Array): string | undefined {
  const { length } = binary;
  if (length > SHORT_BYTES) return decoded(binary);

  const codes = CODES[length] as number[];
  for (let i = 0; i < length; i++) {
    const byte = binary[i] as number;
    if (byte > MAX_ASCII) return decoded(binary);
    codes[i] = byte;
  }
  return String.fromCharCode(...codes);
}

function decoded(binary: Uint8Array): string | undefined {
  const bytes = Buffer.isBuffer(binary)
    ? binary
    : Buffer.from(binary.buffer, binary.byteOffset, binary.length);
  if (bytes.length >= LARGE_BYTES) {
    if (!isUtf8(bytes)) return undefined;
    requireHeap(heapForText(bytes));
  }

  const text = bytes.toString();
  // Decoding replaces invalid UTF-8 with U+FFFD, but valid text can contain that character too.
  return text.includes("\ufffd") && !isUtf8(binary) ? undefined : text;
}

/**
 * Whether a list looks like an Erlang string, which means that it is not empty and has only printable
 * characters. See `io_lib:printable_unicode_list/1`.
 */
export function isCharacters(list: readonly Term[]): list is readonly number[] {
  return isCharlist(list, true);
}

/** Converts a charlist to a string. */
export function textOfCharacters(list: readonly number[]): string {
  let text = "";
  // Convert in chunks, because a function call can take only a limited number of arguments.
  for (let i = 0; i < list.length; i += 8192) text += String.fromCodePoint(...list.slice(i, i + 8192));
  return text;
}

/** Whether a term consists of these bytes. It is meant for short binaries. */
export function hasBytes(term: Term | undefined, bytes: readonly number[]): boolean {
  if (!isBytes(term) || term.length !== bytes.length) return false;
  for (let i = 0; i < bytes.length; i++) if (term[i] !== bytes[i]) return false;
  return true;
}
