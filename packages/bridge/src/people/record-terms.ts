// Prints terms for the record. Compiled code is unreadable, so it appears as a hash, but no data may hide
// behind one.

import { createHash } from "node:crypto";
import { gunzipSync } from "node:zlib";
import { encode, Fun, inspectTerm, type Term, Tuple } from "@isthmus/etf";

/** Printing more than this for one signal would delay all other traffic. */
export const MAX_PRINTED = 2 * 1024 * 1024;
/** The text of this many nested funs is longer than a line, so deeper ones would be cut off anyway. */
const MAX_FUN_DEPTH = 120;
const MAX_MODULE_BYTES = 4 * 1024 * 1024;
/** A shorter string is not worth a hash of its own. */
const LONG_STRING = 1000;
const MAX_STRINGS = 8;

export function sha256(data: Uint8Array | string): string {
  return createHash("sha256").update(data).digest("hex");
}

export function elementsOf(term: Term | undefined): readonly Term[] {
  return term instanceof Tuple ? (term.elements as readonly Term[]) : [];
}

/** The text of a binary or a list of characters. */
export function stringOf(term: Term | undefined): string | undefined {
  if (Buffer.isBuffer(term)) return term.toString("utf8", 0, 4 * (MAX_PRINTED + 1));
  if (!Array.isArray(term) || !term.every((one) => typeof one === "number" && isCharacter(one)))
    return undefined;
  return (term as number[]).map((code) => String.fromCodePoint(code)).join("");
}

/** Prints the terms of one signal. */
export class TermPrinter {
  /** The long strings that were printed, such as the script that `bin/shop rpc` sends. */
  readonly #strings: (Buffer | string)[] = [];
  #funDepth = 0;

  print(term: Term, syntax: "erlang" | "elixir" = "erlang"): string {
    const replace = (part: Term): string | undefined => this.#replace(part, syntax);
    return inspectTerm(term, { syntax, maxLength: MAX_PRINTED, unicode: true, replace });
  }

  stringHashes(): string[] {
    return this.#strings.map(sha256);
  }

  #replace(term: Term, syntax: "erlang" | "elixir"): string | undefined {
    if (term instanceof Fun) {
      const name = `#Fun<${term.module.text} sha256:${sha256(encode(term))}>`;
      if (term.free.length === 0 || this.#funDepth >= MAX_FUN_DEPTH) return name;
      this.#funDepth++;
      const captured = term.free.map((value) => this.print(value, syntax));
      this.#funDepth--;
      return `${name}(${captured.join(", ")})`;
    }
    if (Buffer.isBuffer(term) && isModule(term)) return `#Module<sha256:${sha256(term)}>`;
    const isLong = (Buffer.isBuffer(term) || Array.isArray(term)) && term.length >= LONG_STRING;
    if (!isLong || this.#strings.length >= MAX_STRINGS) return undefined;
    const string = Buffer.isBuffer(term) ? term : stringOf(term);
    if (string !== undefined) this.#strings.push(string);
    return undefined;
  }
}

function isCharacter(code: number): boolean {
  return Number.isInteger(code) && code >= 0 && code <= 0x10ffff;
}

/**
 * Whether a binary is a `.beam` file, which may be compressed. No text can have the right length in its
 * header.
 */
function isModule(binary: Buffer): boolean {
  let bytes = binary;
  try {
    if (bytes[0] === 0x1f && bytes[1] === 0x8b)
      bytes = gunzipSync(bytes, { maxOutputLength: MAX_MODULE_BYTES });
  } catch {
    return false;
  }
  const header = bytes.toString("latin1", 0, 12);
  return /^FOR1.{4}BEAM$/s.test(header) && bytes.readUInt32BE(4) === bytes.length - 8;
}
