import type { Term } from "../term.ts";
import { TextBuilder } from "./text-builder.ts";

/** Which language a literal is written in. */
export type TermSyntax = "erlang" | "elixir";

const ERLANG_ATOM = /^[a-z\u00df-\u00f6\u00f8-\u00ff][A-Za-z0-9_@\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u00ff]*$/;
const ELIXIR_ATOM = /^[a-zA-Z_][a-zA-Z0-9_@]*[?!]?$/;
const ELIXIR_ALIAS = /^Elixir(\.[A-Z][A-Za-z0-9_]*)+$/;
const ELIXIR_KEY = /^[a-z_][a-zA-Z0-9_]*[?!]?$/;

/** Words that Erlang reads as operators or keywords (`erl_scan:reserved_word/1`). */
const ERLANG_RESERVED: ReadonlySet<string> = new Set(
  (
    "after and andalso band begin bnot bor bsl bsr bxor case catch cond div else end fun if let maybe not of or orelse " +
    "receive rem try when xor"
  ).split(" "),
);

/** Formats an atom as a literal, with quotes if it needs them. */
export function atomSource(text: string, syntax: TermSyntax): string {
  if (syntax === "erlang") {
    return ERLANG_ATOM.test(text) && !ERLANG_RESERVED.has(text) ? text : quoted(text, "'", syntax);
  }
  if (text === "nil" || text === "true" || text === "false") return text;
  return elixirModule(text) || (ELIXIR_ATOM.test(text) ? `:${text}` : `:${quoted(text, '"', syntax)}`);
}

/** Formats an atom as a key in an Elixir keyword list or map, such as `a:`. */
export function elixirKey(text: string): string {
  return ELIXIR_KEY.test(text) ? `${text}:` : `${quoted(text, '"', "elixir")}:`;
}

/** Returns a module's name as Elixir writes it, or an empty string if the atom is not an Elixir module. */
export function elixirModule(text: string): string {
  return ELIXIR_ALIAS.test(text) ? text.slice("Elixir.".length) : "";
}

/** Formats a function name as it appears after `Module.` in Elixir, with quotes if it needs them. */
export function elixirFunction(text: string): string {
  return ELIXIR_ATOM.test(text) ? text : quoted(text, '"', "elixir");
}

const ESCAPES: Readonly<Record<number, string>> = {
  8: "\\b",
  9: "\\t",
  10: "\\n",
  11: "\\v",
  12: "\\f",
  13: "\\r",
  27: "\\e",
  92: "\\\\",
};

/** Puts `text` in quotes, and escapes its special characters. */
export function quoted(text: string, quote: string, syntax: TermSyntax): string {
  const out = new TextBuilder();
  let start = 0;
  for (let i = 0; i < text.length; i++) {
    const escaped = escapeAt(text, i, quote, syntax);
    if (escaped === undefined) continue;
    out.add(text.slice(start, i));
    out.add(escaped);
    start = i + 1;
  }
  return `${quote}${out}${text.slice(start)}${quote}`;
}

/** Returns undefined for a character that needs no escape. */
function escapeAt(text: string, at: number, quote: string, syntax: TermSyntax): string | undefined {
  const code = text.charCodeAt(at);
  if (code < 32 || (code >= 127 && code < 160) || code === 92)
    return ESCAPES[code] ?? hexEscape(code, syntax);
  if (text[at] === quote) return `\\${quote}`;
  return code === 35 && syntax === "elixir" && text[at + 1] === "{" ? "\\#" : undefined;
}

function hexEscape(code: number, syntax: TermSyntax): string {
  return syntax === "erlang" ? `\\x{${code.toString(16)}}` : `\\u{${code.toString(16)}}`;
}

/** Formats a float with at least one digit after the point, which both Erlang and Elixir require. */
export function floatSource(value: number): string {
  if (Object.is(value, -0)) return "-0.0";
  const [mantissa, exponent] = String(value).split("e") as [string, string | undefined];
  const digits = mantissa.includes(".") ? mantissa : `${mantissa}.0`;
  return exponent === undefined ? digits : `${digits}e${exponent.replace("+", "")}`;
}

/** Whether a character is printable Latin-1, as `io_lib:printable_latin1_list/1` defines it. */
function isPrintableLatin1(code: number): boolean {
  return isPrintable(code) && code < 256;
}

/**
 * Whether a list looks like a string, which means that it is not empty and has only printable characters.
 * Without `unicode`, only Latin-1 characters count as printable.
 */
export function isCharlist(list: readonly Term[], unicode = false): list is readonly number[] {
  const isPart = unicode ? isPrintableUnicode : isPrintableLatin1;
  return list.length > 0 && list.every((code) => typeof code === "number" && isPart(code));
}

/** Whether a character is printable, as `io_lib:printable_unicode_list/1` defines it. */
function isPrintableUnicode(code: number): boolean {
  return (
    isPrintable(code) &&
    code <= 0x10ffff &&
    (code < 0xd800 || code > 0xdfff) &&
    code !== 0xfffe &&
    code !== 0xffff
  );
}

/**
 * Whether a string can be printed as text. The only control characters allowed are those with an escape
 * sequence, such as `\n`.
 */
export function isPrintableText(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    if (!isPrintable(text.charCodeAt(i))) return false;
  }
  return true;
}

export function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) > 127) return false;
  }
  return true;
}

function isPrintable(code: number): boolean {
  if (!Number.isInteger(code) || code < 8) return false;
  return code < 32 ? code <= 13 || code === 27 : code < 127 || code >= 160;
}
