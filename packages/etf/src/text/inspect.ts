import { bytesOfText, isUtf8, textOf } from "#platform";
import { clientValues } from "../client-values.ts";
import type { Term } from "../term.ts";
import type { Atom } from "../terms/atom.ts";
import type { ImproperList, NativeRecord, Tuple } from "../terms/containers.ts";
import type { ExportFun, Fun } from "../terms/funs.ts";
import type { Pid, Port, Reference } from "../terms/identifiers.ts";
import { kindOf } from "../terms/kind.ts";
import type { BitString, Float, LocalTerm } from "../terms/scalars.ts";
import type { TermMap } from "../terms/term-map.ts";
import {
  atomSource,
  elixirFunction,
  elixirKey,
  elixirModule,
  floatSource,
  isAscii,
  isCharlist,
  isPrintableText,
  quoted,
  type TermSyntax,
} from "./names.ts";
import { TextBuilder } from "./text-builder.ts";

/** Options that control how a term is printed. */
export interface InspectOptions {
  /** The language whose syntax is printed. The default is `"erlang"`. */
  readonly syntax?: TermSyntax | undefined;
  /** The maximum length. Longer text is truncated and ends with `...`. By default there is no limit. */
  readonly maxLength?: number | undefined;
  /** Leaves out the spaces after commas and around `|`, as `io:format` does. The default is false. */
  readonly compact?: boolean | undefined;
  /** Always prints lists and binaries as numbers, as `~w` does. The default is false. */
  readonly numeric?: boolean | undefined;
  /**
   * Prints a list of any printable Unicode characters as a string, as with `erl +pc unicode`. By default,
   * only Latin-1 lists are printed as strings.
   */
  readonly unicode?: boolean | undefined;
  /**
   * Called for the term and each of its parts. If it returns a string, that string is printed instead. Use it
   * to hide secrets.
   */
  readonly replace?: (term: Term) => string | undefined;
}

/** The options of `inspectTerm`, with the defaults filled in. */
interface Style {
  readonly syntax: TermSyntax;
  readonly comma: string;
  readonly bar: string;
  readonly numeric: boolean;
  readonly unicode: boolean;
}

/** A container that is being printed. */
interface Frame {
  readonly items: readonly Term[];
  next: number;
  readonly close: string;
  /** Returns the text to print before the element at `index`, such as a comma. */
  readonly before: (index: number) => string;
  /**
   * Whether to skip the element at `index` because `before` has already printed it. This is the case for keys
   * such as `a:`.
   */
  readonly skip?: (index: number) => boolean;
}

/**
 * Prints a term in source syntax on one line, like `io:format("~tp")` or `inspect/1`. {@link parseTerm} can
 * read the result, except for pids, ports, references, closures, native records and local terms. Identifiers
 * show their node, numbers and creation, as in `#Pid<a@host.12.0:1700000000>`.
 */
export function inspectTerm(term: Term, options: InspectOptions = {}): string {
  const { syntax = "erlang", compact = false, numeric = false, unicode = false } = options;
  const style = { syntax, comma: compact ? "," : ", ", bar: compact ? "|" : " | ", numeric, unicode };
  const limit = options.maxLength ?? Number.POSITIVE_INFINITY;
  const frames: Frame[] = [];
  const out = new TextBuilder();
  let current: Term = term;
  for (;;) {
    current = asSent(current);
    const shown: Shown = options.replace?.(current) ?? show(current, style, limit - out.length);
    if (typeof shown === "string") {
      out.add(shown);
    } else {
      out.add(shown.open);
      frames.push(shown.frame);
    }
    let frame = frames[frames.length - 1];
    for (;;) {
      if (out.length > limit) return `${out.toString().slice(0, limit)}...`;
      if (frame === undefined) return out.toString();
      if (frame.next < frame.items.length) break;
      out.add(frame.close);
      frames.pop();
      frame = frames[frames.length - 1];
    }
    out.add(frame.before(frame.next));
    if (frame.skip?.(frame.next) === true) frame.next++;
    current = frame.items[frame.next++] as Term;
  }
}

/** The client's `tuple(1, 2)` is an array, but is sent as a tuple. */
function asSent(value: Term): Term {
  if (typeof value !== "object" || value === null) return value;
  try {
    return clientValues.toTerm?.(value) ?? value;
  } catch {
    // Error messages print values that cannot be sent, so printing must not fail.
    return value;
  }
}

type Shown = string | { readonly open: string; readonly frame: Frame };

function show(term: Term, style: Style, remaining: number): Shown {
  const { syntax } = style;
  switch (kindOf(term)) {
    case "integer":
      return integerSource(term as number | bigint, syntax, remaining);
    case "float":
      return floatSource(typeof term === "number" ? term : (term as Float).value);
    case "atom":
      return atomSource(typeof term === "boolean" ? `${term}` : (term as Atom).text, syntax);
    case "binary":
      return binarySource(
        typeof term === "string" ? bytesOfText(term, "utf8") : (term as Uint8Array),
        style,
        remaining,
      );
    case "bitstring":
      return bitStringSource(term as BitString, syntax, remaining);
    case "list":
      return listSource(term as readonly Term[], style);
    case "improper":
      return improperSource(term as ImproperList, style);
    case "tuple":
      return row("{", (term as Tuple).elements, "}", style);
    case "map":
      return mapSource(term as ReadonlyMap<Term, Term>, style);
    case "record":
      return recordSource(term as NativeRecord, style);
    case "export":
      return exportSource(term as ExportFun, syntax);
    case "pid": {
      const { node, id, serial, creation } = term as Pid;
      return `#${syntax === "erlang" ? "Pid" : "PID"}<${node.text}.${id}.${serial}:${creation}>`;
    }
    case "port": {
      const { node, id, creation } = term as Port;
      return `#Port<${node.text}.${id}:${creation}>`;
    }
    case "reference": {
      const { node, words, creation } = term as Reference;
      const numbers = [...words].reverse().join(".");
      return `#${syntax === "erlang" ? "Ref" : "Reference"}<${node.text}.${numbers}:${creation}>`;
    }
    case "fun": {
      const { module, index, oldUniq, arity } = term as Fun;
      return `#Fun<${atomSource(module.text, syntax)}.${index}.${oldUniq}/${arity}>`;
    }
    case "local":
      return `#Local<${(term as LocalTerm).bytes.length} bytes>`;
    default:
      return `#NotATerm<${typeof term}>`;
  }
}

/**
 * Formats an integer. An integer that is too large to print in full is written in base 16, because converting
 * a million bytes to decimal takes seconds.
 */
function integerSource(value: number | bigint, syntax: TermSyntax, remaining: number): string {
  if (typeof value === "number" || remaining === Number.POSITIVE_INFINITY) return String(value);
  const size = value < 0n ? -value : value;
  if (size >> BigInt(Math.max(64, remaining * 4)) === 0n) return String(value);
  const prefix = syntax === "erlang" ? "16#" : "0x";
  return `${value < 0n ? "-" : ""}${prefix}${size.toString(16)}`;
}

function row(open: string, items: readonly Term[], close: string, { comma }: Style): Shown {
  return { open, frame: { items, next: 0, close, before: (index) => (index === 0 ? "" : comma) } };
}

function improperSource(list: ImproperList, { comma, bar }: Style): Shown {
  const items = [...list.elements, list.tail];
  const before = (index: number) => (index === items.length - 1 ? bar : index === 0 ? "" : comma);
  return { open: "[", frame: { items, next: 0, close: "]", before } };
}

function listSource(list: readonly Term[], style: Style): Shown {
  const { syntax, numeric, unicode } = style;
  if (!numeric && isCharlist(list, unicode)) {
    const text = quoted(list.map((code) => String.fromCodePoint(code)).join(""), '"', syntax);
    return syntax === "erlang" ? text : `~c${text}`;
  }
  return row("[", list, "]", style);
}

function binarySource(bytes: Uint8Array, { syntax, numeric }: Style, remaining: number): string {
  // Leave out the bytes that could not be printed within the length limit anyway.
  const cut = bytes.length > remaining + 4 ? bytes.subarray(0, remaining + 4) : bytes;
  if (cut.length === 0) return syntax === "erlang" ? "<<>>" : '""';
  // Do not cut in the middle of a character, which can have up to four bytes.
  let end = Math.min(bytes.length, 4 * (remaining + 4));
  while (((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  const start = bytes.subarray(0, end);
  if (!numeric && isUtf8(start)) {
    const text = textOf(start, "utf8");
    if (isPrintableText(text)) {
      const source = quoted(text, '"', syntax);
      return syntax === "elixir" ? source : isAscii(text) ? `<<${source}>>` : `<<${source}/utf8>>`;
    }
  }
  return `<<${byteNumbers(cut, syntax)}>>`;
}

function byteNumbers(bytes: Uint8Array, syntax: TermSyntax): string {
  const separator = syntax === "erlang" ? "," : ", ";
  const out = new TextBuilder();
  for (const byte of bytes) out.add(out.length === 0 ? `${byte}` : separator + byte);
  return out.toString();
}

function bitStringSource(bits: BitString, syntax: TermSyntax, remaining: number): string {
  const whole = bits.bytes.subarray(0, Math.min(bits.bytes.length - 1, remaining));
  const last = (bits.bytes[bits.bytes.length - 1] as number) >>> (8 - bits.bits);
  const start = whole.length === 0 ? "" : `${byteNumbers(whole, syntax)}${syntax === "erlang" ? "," : ", "}`;
  return `<<${start}${last}${syntax === "erlang" ? ":" : "::"}${bits.bits}>>`;
}

function mapSource(map: ReadonlyMap<Term, Term>, { syntax, comma }: Style): Shown {
  const separator = (index: number) => (index === 0 ? "" : comma);
  const items: readonly Term[] = map instanceof Map ? ([...map].flat() as Term[]) : (map as TermMap).flat;
  if (syntax === "erlang") {
    const before = (index: number) => (index % 2 === 1 ? " => " : separator(index));
    return { open: "#{", frame: { items, next: 0, close: "}", before } };
  }
  const keyword = items.every((item, index) => index % 2 === 1 || isKey(item));
  if (!keyword) {
    const before = (index: number) => (index % 2 === 1 ? " => " : separator(index));
    return { open: "%{", frame: { items, next: 0, close: "}", before } };
  }
  const at = items.findIndex((item, index) => index % 2 === 0 && String(item) === "__struct__");
  const struct = at < 0 ? "" : elixirModule(String(items[at + 1]));
  const fields = struct === "" ? items : items.toSpliced(at, 2);
  const before = (index: number) => `${separator(index)}${elixirKey(String(fields[index]))} `;
  return { open: `%${struct}{`, frame: { items: fields, next: 0, close: "}", before, skip: () => true } };
}

function isKey(term: Term): boolean {
  return kindOf(term) === "atom" && !String(term).startsWith("Elixir.");
}

function recordSource(record: NativeRecord, { syntax, comma }: Style): Shown {
  const name = `${atomSource(record.module.text, syntax)}:${atomSource(record.name.text, syntax)}`;
  const before = (index: number) =>
    `${index === 0 ? "" : comma}${atomSource(record.fields[index]?.text ?? "", syntax)} = `;
  return { open: `#${name}{`, frame: { items: record.values, next: 0, close: "}", before } };
}

function exportSource(fun: ExportFun, syntax: TermSyntax): string {
  const module = atomSource(fun.module.text, syntax);
  return syntax === "erlang"
    ? `fun ${module}:${atomSource(fun.function.text, syntax)}/${fun.arity}`
    : `&${module}.${elixirFunction(fun.function.text)}/${fun.arity}`;
}
