// Escapes the text in an untrusted cluster's answers that Elixir prints as it is. A newline there would forge
// a line of the caller's log, and an invalid byte can crash a log handler, which OTP then removes.
//
// That text is the `message` of an exception, and the message and stack of a worker's error. A message that
// is not a binary needs nothing, because `Exception.message/1` inspects it.

import { atom, type TermWriter } from "@isthmus/etf";
import { CanonicalTerm, type Edit, TAG } from "./canonical-term.ts";

const [EXCEPTION, MESSAGE] = [atom("__exception__"), atom("message")];
const [DETAILS, JS_ERROR] = [atom("$error"), atom("js_error")];
const NIL = atom("nil");
const EMPTY_BINARY = Uint8Array.of(TAG.BINARY, 0, 0, 0, 0);
const BINARY_HEADER_BYTES = EMPTY_BINARY.length;

/** What each byte is replaced with, in the notation of Elixir's strings. */
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const letter = { 9: "t", 10: "n", 13: "r", 27: "e" }[byte];
  return Buffer.from(`\\${letter ?? `x${byte.toString(16).toUpperCase().padStart(2, "0")}`}`);
});
const LONGEST_ESCAPE = 4;
/** The lowest code point that needs a given number of bytes in UTF-8. */
const LOWEST_OF_SIZE = [0, 0, 0x80, 0x800, 0x1_0000];

// One reader is enough, because answers are judged one at a time.
const term = new CanonicalTerm();

/**
 * Returns the edits that make an answer's text safe to print. `untrusted.ts` must have allowed the answer,
 * which limits its size and depth.
 * @param position a reply is `{Tag, Value}`
 */
export function printedTextEdits(out: TermWriter, position: "reply" | "batch" | "reason"): Edit[] {
  const edits: Edit[] = [];
  if (mayHaveException(out)) {
    term.start(out);
    if (position !== "reason") term.skip(term.tuple() - 1);
    readExceptions(edits);
  }

  const ofWorker = position === "reason" ? workerErrorEdits(out) : [];
  const isReplaced = ({ start }: Edit): boolean =>
    ofWorker.some((one) => one.start < start && start < one.end);
  return [...edits.filter((edit) => !isReplaced(edit)), ...ofWorker].sort(
    (one, other) => one.start - other.start,
  );
}

/** Few answers have an exception, and a search for its key is much quicker than reading them. */
function mayHaveException(out: TermWriter): boolean {
  if (out.atomReferences?.atoms.includes(EXCEPTION)) return true;
  return out.bytes.subarray(out.indexOf(0), out.position).includes(EXCEPTION.text);
}

/** Reads one term. With `__exception__` among the cluster's atoms, an exception can be anywhere in it. */
function readExceptions(edits: Edit[]): void {
  const { tag } = term;
  const parts = term.head();
  if (tag !== TAG.MAP) {
    for (let left = parts; left > 0; left--) readExceptions(edits);
    return;
  }

  let isException = false;
  let message: Edit | undefined;
  for (let left = parts; left > 0; left -= 2) {
    const isMessage = term.is(MESSAGE);
    isException ||= term.is(EXCEPTION);
    // A changed key could become equal to another key, and keys are only ever inspected.
    skipWhole();
    if (isMessage && term.tag === TAG.BINARY) message = takeText();
    else readExceptions(edits);
  }
  if (isException && message !== undefined) edits.push(message);
}

/** `{js_error, Message}`, alone or as the reason in `{'$error', Reason, Name, Code, Stack, IsLogged}`. */
function workerErrorEdits(out: TermWriter): Edit[] {
  const edits: Edit[] = [];
  const hasDetails = term.start(out).enter(6, DETAILS);
  const reason = term.mark;
  if (term.enter(2, JS_ERROR) && term.tag === TAG.BINARY) edits.push(takeText());
  if (!hasDetails) return edits;

  term.goTo(reason);
  skipWhole(3);
  if (term.tag === TAG.BINARY) edits.push(takeText());
  else if (!term.is(NIL)) {
    // The stack is interpolated, which prints a list or a struct as text too, and raises for a pid.
    const start = term.mark;
    skipWhole();
    edits.push({ start, end: term.mark, bytes: EMPTY_BINARY });
  }
  return edits;
}

/** Unlike `skip`, this never gives up, so no padding can hide the text behind it. */
function skipWhole(count = 1): void {
  for (let left = count; left > 0; left--) left += term.head();
}

/** Skips a binary, and returns the edit that escapes it. */
function takeText(): Edit {
  const start = term.mark;
  term.head();
  return { start, end: term.mark, bytes: escapeBinary };
}

/** Backslashes stay as they are, so a second bridge changes nothing more. */
function escapeBinary(binary: Uint8Array): Uint8Array {
  const escaped = Buffer.allocUnsafe(LONGEST_ESCAPE * binary.length);
  let end = BINARY_HEADER_BYTES;
  for (let at = BINARY_HEADER_BYTES; at < binary.length;) {
    const size = printableSize(binary, at);
    if (size === 0) for (const byte of ESCAPES[binary[at++]!]!) escaped[end++] = byte;
    for (let left = size; left > 0; left--) escaped[end++] = binary[at++]!;
  }

  escaped[0] = TAG.BINARY;
  escaped.writeUInt32BE(end - BINARY_HEADER_BYTES, 1);
  return escaped.subarray(0, end);
}

/** The size of the character at `at`, or 0 if it is a control character or not valid UTF-8. */
function printableSize(text: Uint8Array, at: number): number {
  const first = text[at]!;
  if (first < 0x80) return isControl(first) ? 0 : 1;

  // The first byte starts with as many ones as the character has bytes.
  const size = Math.clz32(~first << 24);
  if (size < 2 || size > 4 || at + size > text.length) return 0;

  let code = first & (0x7f >> size);
  for (let next = at + 1; next < at + size; next++) {
    if (text[next]! >> 6 !== 0b10) return 0;
    code = (code << 6) | (text[next]! & 0x3f);
  }
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  const isValid = code >= LOWEST_OF_SIZE[size]! && code <= 0x10_ffff && !isSurrogate;
  return isValid && !isControl(code) ? size : 0;
}

/** This includes Unicode's line separators, and the controls that reorder the text of a line. */
function isControl(code: number): boolean {
  if (code < 0xa0) return code < 0x20 || code >= 0x7f;
  return (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}
