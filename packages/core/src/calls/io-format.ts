import { isUtf8 } from "node:buffer";
import { Atom, atom, BitString, Float, ImproperList, type Term } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import { flatText, prettyText } from "./pretty-print.ts";

// An implementation of `io_lib:format/2` (see `io_lib_format.erl` in stdlib). We need it because a BEAM sends
// the format and its arguments, rather than the finished text, to a group leader on another node.

/**
 * The maximum field width and precision. The format string comes from the peer, so both values need a limit.
 */
const MAX_FIELD = 100_000;

const DIRECTIVE = /~(?:(-?\d+|\*)?)(?:\.(\d+|\*)?)?(?:\.(\*|[\s\S]))?([tlkK]*)([\s\S]?)/gu;

/**
 * The text of `io_lib:format(Format, Args)`.
 * @throws Error when the arguments do not fit the format (`badarg`)
 */
export function formatText(format: Term, args: Term): string {
  if (!Array.isArray(args)) throw formatError("the arguments are not a list");
  const pending = args as readonly Term[];
  let used = 0;
  const next = (): Term => {
    const value = pending[used++];
    if (value === undefined) throw formatError("too few arguments");
    return value;
  };
  const number = (text: string | undefined): number | undefined => {
    if (text === undefined || text === "") return undefined;
    const value = text === "*" ? next() : Number(text);
    if (typeof value !== "number" || Math.abs(value) > MAX_FIELD)
      throw formatError("a width or precision is too large");
    return value;
  };
  const source = format instanceof Atom ? format.text : charsText(format);
  let text = "";
  let at = 0;
  for (const match of source.matchAll(DIRECTIVE)) {
    const [all, width, precision, pad, modifiers = "", control = ""] = match;
    text += source.slice(at, match.index);
    at = match.index + all.length;
    const field: Field = {
      width: number(width),
      precision: number(precision),
      pad: pad === "*" ? codePoint(next()) : (pad ?? " "),
      unicode: modifiers.includes("t"),
      strings: !modifiers.includes("l"),
      order: modifiers.includes("K") ? orderOf(next()) : Number(modifiers.includes("k")),
    };
    text += /[pP]/.test(control) ? pretty(control, field, next, text) : directive(control, field, next);
  }
  text += source.slice(at);
  if (used < pending.length) throw formatError("too many arguments");
  return text;
}

interface Field {
  readonly width: number | undefined;
  readonly precision: number | undefined;
  readonly pad: string;
  /** Whether the `t` modifier is set, which allows Unicode. */
  readonly unicode: boolean;
  /** Whether printable lists are shown as strings. The `l` modifier turns this off. */
  readonly strings: boolean;
  /** The order of map keys, from the `k` and `K` modifiers. See `PrintOptions.order`. */
  readonly order: number;
}

/**
 * Converts the argument of the `K` modifier to a key order. We cannot run an Erlang ordering function, so we
 * sort in ascending order instead, as `k` does.
 */
function orderOf(value: Term): number {
  return value === atom("reversed") ? -1 : Number(value !== atom("undefined"));
}

/**
 * Formats `~p` and `~P`. For these, the width is the line length and the precision is the column in which the
 * term starts.
 */
function pretty(control: string, field: Field, next: () => Term, before: string): string {
  const { width = 80, precision = columnAfter(before) + 1, unicode, strings, order } = field;
  if (width < 0) throw formatError("the line length is negative");
  const term = next();
  return prettyText(
    term,
    { depth: control === "P" ? depthOf(next()) : -1, strings, unicode, order },
    width,
    precision,
  );
}

/** The column at which `text` ends, with tab stops every 8 columns. */
function columnAfter(text: string): number {
  let column = 0;
  for (const char of text.slice(text.lastIndexOf("\n") + 1))
    column = char === "\t" ? (Math.floor(column / 8) + 1) * 8 : column + 1;
  return column;
}

function depthOf(value: Term): number {
  if (typeof value !== "number" || !Number.isInteger(value)) throw formatError("a depth is not an integer");
  return value;
}

function directive(control: string, field: Field, next: () => Term): string {
  const { unicode } = field;
  switch (control) {
    case "~":
      return character("~", field);
    case "n":
      return "\n".repeat(Math.max(1, field.width ?? 1));
    case "i":
      next();
      return "";
    case "c": {
      const value = next();
      return character(codePoint(unicode || typeof value !== "number" ? value : value & 255), field);
    }
    case "s": {
      const value = next();
      const text =
        value instanceof Atom || typeof value === "boolean" ? textOf(value) : stringArgument(value, unicode);
      if (!unicode && /[^\0-\u00ff]/.test(text))
        throw formatError("the argument of ~s has characters outside Latin-1, which need ~ts");
      return string(text, field);
    }
    case "w":
    case "W": {
      const term = next();
      const depth = control === "W" ? depthOf(next()) : -1;
      return written(flatText(term, { depth, strings: false, unicode, order: field.order }), field);
    }
    case "b":
    case "B":
    case "#":
    case "+":
      return adjusted(integer(next(), field.precision ?? 10, control), field.width, field.pad);
    case "x":
    case "X": {
      const value = integer(next(), field.precision ?? 10, control === "x" ? "b" : "B");
      const prefix = next();
      const before = prefix instanceof Atom ? prefix.text : charsText(prefix);
      return adjusted(
        value.startsWith("-") ? `-${before}${value.slice(1)}` : before + value,
        field.width,
        field.pad,
      );
    }
    case "f":
      return adjusted(fixed(real(next()), digits(field, 1)), field.width, field.pad);
    case "e":
      return adjusted(exponential(real(next()), digits(field, 2)), field.width, field.pad);
    case "g":
      return adjusted(general(real(next()), digits(field, 1)), field.width, field.pad);
    default:
      throw formatError(`~${control} is not a known control sequence`);
  }
}

/** The text for `~s` or `~ts`. With `~ts`, `io_lib` itself reads a binary that is not UTF-8 as Latin-1. */
function stringArgument(value: Term, unicode: boolean): string {
  const isLatin1 = !unicode || (isBytes(value) && !isUtf8(value));
  return charsText(value, isLatin1 ? "latin1" : "unicode");
}

function textOf(value: Atom | boolean): string {
  return value instanceof Atom ? value.text : String(value);
}

/**
 * How the binaries in chardata are read. Bytes that are not UTF-8 are an error with `"strict"`, and become
 * U+FFFD with `"unicode"`.
 */
export type CharsEncoding = "latin1" | "unicode" | "strict";

/**
 * Converts Erlang chardata (nested lists of code points and binaries) to a string. A character may be split
 * between two binaries.
 * @throws Error if the term is not chardata
 */
export function charsText(chars: Term, encoding: CharsEncoding = "unicode"): string {
  const decoder = new TextDecoder("utf-8", { fatal: encoding === "strict", ignoreBOM: true });
  const parts: string[] = [];
  let isDecoding = false;
  // Avoid recursion, because each append to an iolist nests it one level deeper.
  const pending = [chars];
  for (let item = pending.pop(); item !== undefined; item = pending.pop()) {
    if (typeof item === "number" || typeof item === "string") {
      if (isDecoding) parts.push(decoder.decode());
      isDecoding = false;
      parts.push(typeof item === "string" ? item : codePoint(item));
    } else if (isBytes(item)) {
      isDecoding = encoding !== "latin1";
      parts.push(isDecoding ? decoder.decode(item, { stream: true }) : Buffer.from(item).toString("latin1"));
    } else if (Array.isArray(item) || item instanceof ImproperList) {
      const items = item instanceof ImproperList ? [...item.elements, item.tail] : (item as readonly Term[]);
      for (let i = items.length - 1; i >= 0; i--) pending.push(items[i] as Term);
    } else
      throw formatError(
        item instanceof BitString
          ? "expected text, but got a bit string"
          : "expected text, but got another kind of term",
      );
  }
  return parts.join("") + decoder.decode();
}

function codePoint(value: Term): string {
  if (typeof value !== "number" || !Number.isInteger(value) || value < 0 || value > 0x10ffff)
    throw formatError("a number is not a character");
  return String.fromCodePoint(value);
}

function integer(value: Term, base: number, control: string): string {
  if (typeof value !== "number" && typeof value !== "bigint") throw formatError("expected an integer");
  if (typeof value === "number" && !Number.isInteger(value)) throw formatError("expected an integer");
  if (base < 2 || base > 36) throw formatError("the base must be from 2 to 36");
  const text = value.toString(base);
  const upper = control === "B" || control === "#" ? text.toUpperCase() : text;
  if (control !== "#" && control !== "+") return upper;
  return upper.startsWith("-") ? `-${base}#${upper.slice(1)}` : `${base}#${upper}`;
}

function real(value: Term): number {
  if (value instanceof Float) return value.value;
  if (typeof value === "number" && !Number.isInteger(value)) return value;
  throw formatError("expected a float");
}

/**
 * When OTP rounds a float, it starts from this many significant digits. Any further digits are printed as
 * zeros.
 */
const SIGNIFICANT = 21;

function signOf(value: number): string {
  return value < 0 || Object.is(value, -0) ? "-" : "";
}

function fixed(value: number, decimals: number): string {
  const [mantissa = "", exponent] = Math.abs(value)
    .toExponential(SIGNIFICANT - 1)
    .split("e");
  const shift = Number(exponent) - (SIGNIFICANT - 1) + decimals;
  const [all, scale] = [BigInt(mantissa.replace(".", "")), 10n ** BigInt(Math.max(0, -shift))];
  // Append the zeros as a string instead of multiplying. The peer chooses the number of zeros, and a huge
  // bigint would be slow to print.
  const text = `${(all + scale / 2n) / scale}${"0".repeat(Math.max(0, shift))}`.padStart(decimals + 1, "0");
  return `${signOf(value)}${text.slice(0, -decimals)}.${text.slice(-decimals)}`;
}

function exponential(value: number, count: number): string {
  const text = Math.abs(value).toExponential(Math.min(count, SIGNIFICANT) - 1);
  return signOf(value) + text.replace("e", `${"0".repeat(Math.max(0, count - SIGNIFICANT))}e`);
}

/**
 * Formats `~g` with `count` significant digits. Values from 0.1 to 10000 use fixed notation if `count` is
 * large enough for that.
 */
function general(value: number, count: number): string {
  const size = Math.abs(value);
  const whole = size < 1 ? 0 : String(Math.trunc(size)).length;
  if (size >= 0.1 && size < 10_000 && (count > whole || whole === 0))
    return fixed(value, Math.max(1, count - whole));
  return exponential(value, Math.max(2, count));
}

function digits({ precision = 6 }: Field, least: number): number {
  if (precision < least) throw formatError(`the precision of a float must be at least ${least}`);
  return precision;
}

/**
 * Formats `~c`. The precision is the number of times that the character is repeated. It defaults to the
 * width.
 */
function character(char: string, { width, precision, pad }: Field): string {
  const count = precision ?? Math.abs(width ?? 1);
  if (Math.abs(width ?? count) < count) throw formatError("a field's precision is larger than its width");
  return adjusted(char.repeat(count), width, pad);
}

/**
 * Formats `~w`. Text that is longer than the precision is replaced with asterisks. The precision defaults to
 * the width.
 */
function written(text: string, { width, precision, pad }: Field): string {
  if (precision === undefined) return adjusted(text, width, pad);
  const most = Math.min(precision, Math.abs(width ?? precision));
  const isTooLong = [...text].length > most;
  return adjusted(isTooLong ? "*".repeat(most) : text, width ?? precision, pad);
}

/**
 * Pads text on the left, or on the right if the width is negative. Text that is too long is replaced with
 * asterisks.
 */
function adjusted(text: string, width: number | undefined, pad: string): string {
  if (width === undefined) return text;
  const size = Math.abs(width);
  const length = [...text].length;
  if (length > size) return "*".repeat(size);
  const padding = pad.repeat(size - length);
  return width < 0 ? text + padding : padding + text;
}

/** Formats `~s`. The text is truncated or padded to the precision, and then padded to the width. */
function string(text: string, { width, precision, pad }: Field): string {
  if (width === undefined && precision === undefined) return text;
  const size = Math.abs(width ?? (precision as number));
  if (precision !== undefined && size < precision)
    throw formatError("a field's precision is larger than its width");
  const kept = [...text].slice(0, precision ?? size).join("");
  const isFilled = precision !== undefined && (width === undefined || size > precision);
  return adjusted(isFilled ? adjusted(kept, -precision, pad) : kept, width, pad);
}

function formatError(why: string): Error {
  return new Error(`Invalid format string or arguments: ${why}.`);
}
