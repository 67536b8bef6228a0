import { bytesOfText } from "#platform";
import { HeapMeter, TERM_BYTES } from "../heap.ts";
import type { Term } from "../term.ts";
import { type Atom, atom } from "../terms/atom.ts";
import { ImproperList, Tuple } from "../terms/containers.ts";
import { ExportFun } from "../terms/funs.ts";
import { TermMap } from "../terms/term-map.ts";
import { BitsBuilder } from "./bits-builder.ts";
import type { TermSyntax } from "./names.ts";
import { takeNumber } from "./number-literal.ts";
import { TextScanner } from "./scanner.ts";

/** Which language's syntax to parse. */
export interface ParseOptions {
  /** The language that the text is written in. The default is `"erlang"`. */
  readonly syntax?: TermSyntax | undefined;
}

/** The nesting limit, which is plenty for literals that people write by hand. */
const MAX_DEPTH = 500;
/** A few characters such as `0:99999` stand for many bytes. */
const MAX_BINARY_BYTES = 64 * 1024 * 1024;

/**
 * Parses a literal term. It supports numbers (`16#ff`, `1_000`, `1.5e3`, `$a`), atoms, `"strings"`,
 * `<<"binaries">>`, lists, improper lists, tuples, maps and `fun m:f/1`. In Elixir syntax it also supports
 * `:atoms`, `Module.Names`, `nil`, keyword lists, structs (with only the given fields), `~c"charlists"` and
 * `&M.f/1`.
 *
 * `"text"` is a list of code points in Erlang, and a binary in Elixir. Atoms stay in memory forever, so do
 * not parse unbounded input.
 * @throws IsthmusError `ETF_TEXT_INVALID` with the line and column, `ETF_ATOM_INVALID`, `ETF_DUPLICATE_KEY`,
 *   `ETF_MEMORY_LIMIT`
 */
export function parseTerm(text: string, options: ParseOptions = {}): Term {
  const elixir = options.syntax === "elixir";
  const scanner = new TextScanner(text, elixir ? "#" : "%");
  const term = (elixir ? new ElixirParser(scanner) : new ErlangParser(scanner)).term(0);
  if (!elixir) scanner.takeNext(".");
  scanner.skipSpaces();
  if (scanner.at < text.length) throw scanner.error("expected the end of the text after the term");
  return term;
}

/** Parses the syntax that Erlang and Elixir have in common. */
abstract class TermParser {
  protected readonly scanner: TextScanner;
  readonly #heap = new HeapMeter();

  constructor(scanner: TextScanner) {
    this.scanner = scanner;
  }

  abstract term(depth: number): Term;

  /** Must be called for each term. */
  protected deeper(depth: number): number {
    this.#heap.spend(TERM_BYTES);
    if (depth >= MAX_DEPTH) throw this.scanner.error(`it is nested deeper than ${MAX_DEPTH} levels`);
    return depth + 1;
  }

  /** Reads comma-separated elements, up to and including the closing bracket `close`. */
  protected elements(
    close: string,
    depth: number,
    element: (depth: number) => Term = (at) => this.term(at),
  ): Term[] {
    const { scanner } = this;
    const found: Term[] = [];
    if (scanner.takeNext(close)) return found;
    do found.push(element(depth));
    while (scanner.takeNext(","));
    scanner.expect(close);
    return found;
  }

  /** Reads the rest of a list, proper or improper. */
  protected list(depth: number, element: (depth: number) => Term): Term {
    const { scanner } = this;
    const found: Term[] = [];
    if (scanner.takeNext("]")) return found;
    do found.push(element(depth));
    while (scanner.takeNext(","));
    if (!scanner.takeNext("|")) {
      scanner.expect("]");
      return found;
    }
    const tail = this.term(depth);
    scanner.expect("]");
    if (Array.isArray(tail)) return [...found, ...(tail as Term[])];
    if (tail instanceof ImproperList) return new ImproperList([...found, ...tail.elements], tail.tail);
    return new ImproperList(found, tail);
  }

  /** Reads the rest of `<<...>>`: strings, bytes, and numbers with a size in bits. */
  protected bits(colon: string): Term {
    const { scanner } = this;
    const bits = new BitsBuilder();
    if (!scanner.takeNext(">>")) {
      do {
        scanner.skipSpaces();
        if (scanner.take('"')) {
          bits.addBytes(this.#binaryText(scanner.quoted('"')));
        } else {
          const value = takeNumber(scanner, colon === "::");
          if (typeof value !== "bigint" && !Number.isInteger(value)) throw scanner.error("expected a byte");
          const size = scanner.take(colon) ? Number(scanner.match(/\d{1,5}/y) ?? "0") : 8;
          if (size === 0) throw scanner.error("expected a size");
          bits.addInteger(BigInt(value as number | bigint), size);
          if (bits.length > MAX_BINARY_BYTES)
            throw scanner.error(`a binary has more than ${MAX_BINARY_BYTES} bytes`);
        }
      } while (scanner.takeNext(","));
      scanner.expect(">>");
    }
    return bits.finish();
  }

  #binaryText(text: string): Buffer {
    if (this.scanner.take("/utf8") || this instanceof ElixirParser) return bytesOfText(text, "utf8");
    if (/[\u0100-\uffff]/.test(text)) {
      throw this.scanner.error('a character in a binary does not fit in one byte, so write <<"..."/utf8>>');
    }
    return bytesOfText(text, "latin1");
  }
}

class ErlangParser extends TermParser {
  term(depth: number): Term {
    const { scanner } = this;
    const inner = this.deeper(depth);
    scanner.skipSpaces();
    const number = takeNumber(scanner, false);
    if (number !== undefined) return number;
    if (scanner.take("$"))
      return (scanner.take("\\") ? scanner.escape() : scanner.character()).codePointAt(0) as number;
    if (scanner.take('"')) return codePoints(this.#strings());
    if (scanner.take("<<")) return this.bits(":");
    if (scanner.take("[")) return this.list(inner, (at) => this.term(at));
    if (scanner.take("{")) return new Tuple(this.elements("}", inner));
    if (scanner.take("#{")) return this.#map(inner);
    if (scanner.match(/fun\s+(?=[a-z'\u00df-\u00f6\u00f8-\u00ff])/y) !== undefined) return this.#fun();
    const name = this.#atom();
    return name.text === "true" ? true : name.text === "false" ? false : name;
  }

  /** Reads adjacent string literals, which Erlang joins into one string. */
  #strings(): string {
    let text = this.scanner.quoted('"');
    while (this.scanner.takeNext('"')) text += this.scanner.quoted('"');
    return text;
  }

  #map(depth: number): TermMap {
    const entries: [Term, Term][] = [];
    this.elements("}", depth, (at) => {
      const key = this.term(at);
      this.scanner.expect("=>");
      entries.push([key, this.term(at)]);
      return key;
    });
    return new TermMap(entries);
  }

  #fun(): ExportFun {
    const module = this.#atom();
    this.scanner.expect(":");
    const name = this.#atom();
    return new ExportFun(module, name, arity(this.scanner));
  }

  #atom(): Atom {
    const { scanner } = this;
    scanner.skipSpaces();
    if (scanner.take("'")) return atom(scanner.quoted("'"));
    const name = scanner.match(
      /[a-z\u00df-\u00f6\u00f8-\u00ff][A-Za-z0-9_@\u00c0-\u00d6\u00d8-\u00f6\u00f8-\u00ff]*/y,
    );
    if (name === undefined) throw scanner.error("expected a literal term");
    return atom(name);
  }
}

class ElixirParser extends TermParser {
  term(depth: number): Term {
    const { scanner } = this;
    const inner = this.deeper(depth);
    scanner.skipSpaces();
    const number = takeNumber(scanner, true);
    if (number !== undefined) return number;
    if (scanner.take("?"))
      return (scanner.take("\\") ? scanner.escape() : scanner.character()).codePointAt(0) as number;
    if (scanner.take('~c"')) return codePoints(scanner.quoted('"'));
    if (scanner.take('"')) return bytesOfText(scanner.quoted('"'), "utf8");
    if (scanner.take("'")) return codePoints(scanner.quoted("'"));
    if (scanner.take("<<")) return this.bits("::");
    if (scanner.take("[")) return this.list(inner, (at) => this.#pairOrTerm(at));
    if (scanner.take("{")) return new Tuple(this.elements("}", inner));
    if (scanner.take("%")) {
      const struct = scanner.take("{") ? undefined : this.#atom();
      if (struct !== undefined) scanner.expect("{");
      return this.#map(inner, struct);
    }
    if (scanner.take("&")) return this.#capture();
    const name = this.#atom();
    return name.text === "true" ? true : name.text === "false" ? false : name;
  }

  /** Reads a list element. A keyword pair such as `a: 1` becomes the tuple `{:a, 1}`. */
  #pairOrTerm(depth: number): Term {
    const key = this.#key();
    return key === undefined ? this.term(depth) : new Tuple([key, this.term(depth)]);
  }

  /** Reads `name:` or `"name":`. */
  #key(): Term | undefined {
    const { scanner } = this;
    scanner.skipSpaces();
    const before = scanner.at;
    const bare = scanner.match(/[a-zA-Z_][a-zA-Z0-9_@]*[?!]?:(?=\s)/y);
    if (bare !== undefined) return boolean(bare.slice(0, -1));
    if (scanner.take('"')) {
      const name = scanner.quoted('"');
      if (scanner.match(/:(?=\s)/y) !== undefined) return boolean(name);
      scanner.at = before;
    }
    return undefined;
  }

  #map(depth: number, struct: Atom | undefined): TermMap {
    const entries: [Term, Term][] = struct === undefined ? [] : [[atom("__struct__"), struct]];
    this.elements("}", depth, (at) => {
      let key = this.#key();
      if (key === undefined) {
        key = this.term(at);
        this.scanner.expect("=>");
      }
      entries.push([key, this.term(at)]);
      return key;
    });
    return new TermMap(entries);
  }

  #capture(): ExportFun {
    const module = this.#atom();
    this.scanner.expect(".");
    const name = this.scanner.take('"')
      ? this.scanner.quoted('"')
      : this.scanner.match(/[a-zA-Z_][a-zA-Z0-9_@]*[?!]?/y);
    if (name === undefined) throw this.scanner.error("expected a function name");
    return new ExportFun(module, atom(name), arity(this.scanner));
  }

  #atom(): Atom {
    const { scanner } = this;
    if (scanner.take(':"')) return atom(scanner.quoted('"'));
    const named = scanner.match(/:[a-zA-Z_][a-zA-Z0-9_@]*[?!]?/y) ?? scanner.match(/:[-+*/<>=!&|^~.]+/y);
    if (named !== undefined) return atom(named.slice(1));
    const alias = scanner.match(/[A-Z][A-Za-z0-9_]*(\.[A-Z][A-Za-z0-9_]*)*/y);
    if (alias !== undefined) return atom(alias.startsWith("Elixir.") ? alias : `Elixir.${alias}`);
    const word = scanner.match(/(nil|true|false)(?![A-Za-z0-9_?!])/y);
    if (word === undefined) throw scanner.error("expected a literal term");
    return atom(word);
  }
}

function boolean(name: string): Term {
  return name === "true" ? true : name === "false" ? false : atom(name);
}

function arity(scanner: TextScanner): number {
  scanner.expect("/");
  const value = Number(scanner.match(/\d{1,3}/y) ?? "999");
  if (value > 255) throw scanner.error("expected an arity from 0 to 255");
  return value;
}

function codePoints(text: string): number[] {
  return Array.from(text, (character) => character.codePointAt(0) as number);
}
