import { etfError } from "../errors.ts";
import { TextBuilder } from "./text-builder.ts";

const SIMPLE_ESCAPES: Readonly<Record<string, number>> = {
  b: 8,
  t: 9,
  n: 10,
  v: 11,
  f: 12,
  r: 13,
  e: 27,
  s: 32,
  d: 127,
  a: 7,
  "0": 0,
};

/** Tracks a position in the input, and scans the syntax that Erlang and Elixir literals have in common. */
export class TextScanner {
  readonly text: string;
  at: number;
  readonly #comment: string;

  /** @param comment the character that starts a comment */
  constructor(text: string, comment: string) {
    this.text = text;
    this.at = 0;
    this.#comment = comment;
  }

  /** Skips spaces and comments. */
  skipSpaces(): void {
    for (;;) {
      const character = this.text[this.at];
      if (character === this.#comment) {
        while (this.at < this.text.length && this.text[this.at] !== "\n") this.at++;
      } else if (character !== undefined && character.trim() === "") {
        this.at++;
      } else {
        return;
      }
    }
  }

  /** Skips `expected` if it comes next, and returns whether it did. */
  take(expected: string): boolean {
    if (!this.text.startsWith(expected, this.at)) return false;
    this.at += expected.length;
    return true;
  }

  /** Like `take`, but first skips any spaces and comments. */
  takeNext(expected: string): boolean {
    this.skipSpaces();
    return this.take(expected);
  }

  expect(expected: string): void {
    if (!this.takeNext(expected)) throw this.error(`expected '${expected}'`);
  }

  /**
   * Reads the text that a sticky regular expression matches at the current position. Returns undefined if it
   * does not match.
   */
  match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0];
    if (found !== undefined) this.at += found.length;
    return found;
  }

  /** Reads the text up to the closing `quote`, and decodes its escape sequences. */
  quoted(quote: string): string {
    // Erlang would otherwise join the three quotes' strings, and keep the indentation that OTP 27 removes.
    if (this.text.startsWith(quote + quote, this.at))
      throw this.error("triple-quoted strings are not supported, so write an ordinary string");

    const out = new TextBuilder();
    for (let start = this.at; ;) {
      const character = this.text[this.at];
      if (character === undefined) throw this.error("expected a closing quote");
      this.at++;
      if (character !== quote && character !== "\\") continue;

      out.add(this.text.slice(start, this.at - 1));
      if (character === quote) return out.toString();
      out.add(this.escape());
      start = this.at;
    }
  }

  /** Reads an escape sequence whose backslash has already been read. */
  escape(): string {
    const hex =
      this.match(/x\{[0-9a-fA-F]{1,6}\}/y)?.slice(2, -1) ??
      this.match(/u\{[0-9a-fA-F]{1,6}\}/y)?.slice(2, -1) ??
      this.match(/u[0-9a-fA-F]{4}/y)?.slice(1) ??
      this.match(/x[0-9a-fA-F]{2}/y)?.slice(1);
    if (hex !== undefined) return this.#character(Number.parseInt(hex, 16));
    const octal = this.match(/[0-7]{2,3}/y);
    if (octal !== undefined) return this.#character(Number.parseInt(octal, 8));
    const control = this.match(/\^[@-_a-z]/y);
    if (control !== undefined) return this.#character(control.charCodeAt(1) & 31);
    const character = this.character();
    const simple = SIMPLE_ESCAPES[character];
    return simple === undefined ? character : String.fromCharCode(simple);
  }

  /** Reads one character. Throws if it is an unpaired surrogate. */
  character(): string {
    const code = this.text.codePointAt(this.at);
    if (code === undefined) throw this.error("expected more text");
    const character = this.#character(code);
    this.at += character.length;
    return character;
  }

  error(problem: string): Error {
    const before = this.text.slice(0, this.at);
    const line = before.split("\n").length;
    const column = this.at - before.lastIndexOf("\n");
    const where = `line ${line}, column ${column}`;
    return etfError("ETF_TEXT_INVALID", `The text is not a valid term: ${problem} (${where}).`, {
      context: { line, column },
    });
  }

  #character(code: number): string {
    if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) throw this.error("expected a valid character");
    return String.fromCodePoint(code);
  }
}
