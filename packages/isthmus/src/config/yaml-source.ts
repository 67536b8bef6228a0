import { type OptionPath, pathText } from "@isthmus/wire";
import { invisibleCharacter } from "@isthmus/wire/internal";
import {
  type Document,
  type ErrorCode,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  type YAMLError,
} from "yaml";
import type { ConfigProblem, ShownLine } from "./problem.ts";
import { absent, isSecret, isWrittenSecret } from "./schema-types.ts";

/** Our texts for errors of the YAML library. Its own may quote secrets of the file. */
const SYNTAX: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: "a tab cannot indent YAML; use spaces.",
  BAD_INDENT: "this is not indented like the lines around it.",
  DUPLICATE_KEY: "is given twice here. Keep the first, and move its entries there.",
  MULTILINE_IMPLICIT_KEY:
    'this is neither a key with a value nor the end of a text; is a ":" or a quote missing?',
  MISSING_CHAR: 'something is missing: the ":" after a key, or the end of a quote, bracket or brace.',
  BAD_ALIAS: "this refers to an anchor (&name) that does not exist. Put a text that starts with * in quotes.",
  BAD_SCALAR_START: "a plain text cannot start with this character; put it in quotes.",
  BAD_DQ_ESCAPE: "this escape does not exist in double quotes; use single quotes, or \\\\ for a backslash.",
  BLOCK_AS_IMPLICIT_KEY:
    'this line has a second ":", or the next one is indented deeper. Put a value with ": " in quotes.',
  BLOCK_IN_FLOW: 'between { } or [ ] a "," is missing, or a list is written with "-".',
  TAG_RESOLVE_FAILED: "this tag is unknown; put a text that starts with ! in quotes.",
  MULTIPLE_DOCS: 'the file has several documents (separated by "---"); keep one.',
  UNEXPECTED_TOKEN: "this is not allowed here.",
};

const NO_BLANK = 'a blank is missing after the ":" of this key.';
/** `cookie:secret`: the value has become part of the key. */
const KEY_WITH_VALUE = /^([\w-]+:)(?=[^\s/])/;

const VARIABLE_IN_FLOW = `between { } or [ ] a variable must be in quotes: "\${NAME}".`;

/** Whether errors may show the value at a path. Others may be secrets, also those of misspelt keys: undefined. */
export type IsShown = (path: OptionPath) => boolean | undefined;

/** A YAML text with the positions of its values. */
export class YamlSource {
  /** Problems of syntax and variables, and those that were added. */
  readonly problems: ConfigProblem[] = [];
  /** Valid settings that are risky, or probably a mistake. */
  readonly warnings: ConfigProblem[] = [];
  /** Whether there are values in spite of problems. */
  readonly readable: boolean;
  readonly #text: string;
  readonly #document: Document;
  readonly #lines = new LineCounter();
  readonly #isShown: IsShown;
  /** Nodes with variables that are not set. */
  readonly #unresolved: ReadonlySet<Node>;

  /** @param withoutSecrets whether variables of secrets need not be set */
  constructor(
    given: string,
    env: Readonly<Record<string, string | undefined>>,
    isShown: IsShown,
    withoutSecrets = false,
  ) {
    // a CR by itself ends a line of YAML, too; the parser would take the whole file for one
    const text = given.replace(/\r(?!\n)/g, "\n");
    this.#text = text;
    this.#isShown = isShown;
    const hidden = mistakenIn(text);
    this.#document = parseDocument(text, { lineCounter: this.#lines, prettyErrors: false });
    const { errors } = this.#document;
    const broken = errors.find(({ code }) => code !== "DUPLICATE_KEY");
    // later errors are mostly consequences of the first
    for (const error of errors)
      if (error === broken || error.code === "DUPLICATE_KEY") this.#addSyntax(error);
    const values = broken === undefined ? [...valuesIn(this.#document.contents)] : [];
    const lost = values.find(({ node }) => isAlias(node) && node.resolve(this.#document) === undefined)?.node;
    if (lost !== undefined) {
      this.problems.push({ ...this.#position(lost.range?.[0] ?? 0), key: "", message: SYNTAX.BAD_ALIAS! });
    }
    if (hidden !== undefined)
      this.problems.splice(0, this.problems.length, {
        ...this.#position(hidden.at),
        key: "",
        message: hidden.message,
      });
    this.readable = broken === undefined && lost === undefined && hidden === undefined;
    const unresolved = expandEnvironment(values, env).filter(({ node, path }) => {
      if (!withoutSecrets || !isSecret(path)) return true;
      node.value = absent(node.value);
      return false;
    });
    this.#unresolved = new Set(unresolved.map(({ node }) => node));
    if (!this.readable) return;
    for (const { node, path, message } of unresolved)
      this.problems.push({ ...this.#position(node.range?.[0] ?? 0), key: pathText(path), message });
  }

  /** The values, as plain objects. @throws when aliases are nested too deeply */
  value(): unknown {
    return this.#document.toJS({ maxAliasCount: 100 });
  }

  /** Whether the value at `path` has a variable that is not set. */
  isUnresolved(path: OptionPath): boolean {
    const node = this.#document.getIn(path, true);
    return isNode(node) && this.#unresolved.has(node);
  }

  /** Creates a problem at a value or its key; at the nearest one above when it does not exist. */
  problem(path: OptionPath, message: string, on: "key" | "value" = "value"): ConfigProblem {
    const shown = path.map((key) =>
      typeof key === "string" && KEY_WITH_VALUE.test(key) ? `${key.split(":")[0]}:***` : key,
    );
    return { ...this.#position(this.#offsetOf(path, on)), key: pathText(shown), message };
  }

  /** The line of a problem, without values that may be secrets. A line with a syntax error has no values. */
  show({ line, column }: ConfigProblem): ShownLine | undefined {
    const start = this.#lines.lineStarts[line - 1] ?? 0;
    const next = this.#text.indexOf("\n", start);
    const end = next < 0 ? this.#text.length : next;
    const text = this.#text.slice(start, end).replace(/\r$/, "");
    if (!this.readable) {
      const key = /^[\s-]*[\w.-]+\s*:(?=\s|$)/.exec(text)?.[0];
      if (key === undefined) return undefined;
      return {
        text: key.length < text.trimEnd().length ? `${key} ***` : key,
        column: Math.min(column, key.length + 1),
      };
    }
    return cover(text, column, start, this.#secrets());
  }

  #addSyntax({ code, pos, message }: YAMLError): void {
    const { line, column } = this.#position(pos[0]);
    const duplicate = code === "DUPLICATE_KEY";
    const start = this.#lines.lineStarts[line - 1] ?? 0;
    const said = KEY_WITH_VALUE.test(this.#text.slice(pos[0]))
      ? NO_BLANK
      : code === "UNEXPECTED_TOKEN" && /[[{,:]\s*\$\{[^}]*$/.test(this.#text.slice(start, pos[0] + 1))
        ? VARIABLE_IN_FLOW
        : code === "BAD_INDENT" && message.includes("end with a")
          ? SYNTAX.MISSING_CHAR
          : SYNTAX[code];
    this.problems.push({
      line,
      column,
      key: duplicate ? (/^["']?([\w.-]+)/.exec(this.#text.slice(pos[0]))?.[1] ?? "this key") : "",
      message: said ?? `this is not YAML (${code}).`,
    });
  }

  #position(offset: number): { line: number; column: number } {
    const { line, col } = this.#lines.linePos(Math.min(offset, this.#text.length));
    return { line: Math.max(1, line), column: Math.max(1, col) };
  }

  #offsetOf(path: OptionPath, on: "key" | "value"): number {
    for (let length = path.length; length > 0; length--) {
      const parent =
        length === 1 ? this.#document.contents : this.#document.getIn(path.slice(0, length - 1), true);
      const key = path[length - 1];
      if (isMap(parent) && (on === "key" || length < path.length)) {
        const pair = parent.items.find(
          (item) => isScalar(item.key) && String(item.key.value) === String(key),
        );
        if (pair !== undefined && isNode(pair.key)) return pair.key.range?.[0] ?? 0;
      }
      const node = this.#document.getIn(path.slice(0, length), true);
      if (isNode(node)) return node.range?.[0] ?? 0;
    }
    return 0;
  }

  /** The place of the first secret that is written out instead of referred to. */
  writtenSecret(): OptionPath | undefined {
    return this.#secrets().find(([start, end, path]) =>
      // the password of an address may be a variable
      isWrittenSecret(path, this.#text.slice(start, end).replace(/:\$\{\w+\}@/, "@")),
    )?.[2];
  }

  /** Ranges and keys of the values that must not be shown. */
  #secrets(): [start: number, end: number, path: OptionPath][] {
    const found: [number, number, OptionPath][] = [];
    const visit = (node: unknown, path: OptionPath): void => {
      const isKnown = this.#isShown(path) !== undefined;
      if (isMap(node) && isKnown) {
        for (const { key, value } of node.items) {
          const name = isScalar(key) ? String(key.value) : "?";
          const glued = value === null ? KEY_WITH_VALUE.exec(name)?.[0].length : undefined;
          if (glued !== undefined && isNode(key) && key.range)
            found.push([key.range[0] + glued, key.range[1], path]);
          visit(value, [...path, name]);
        }
      } else if (isSeq(node) && isKnown)
        for (const [i, item] of node.items.entries()) visit(isPair(item) ? item.value : item, [...path, i]);
      else if (
        isNode(node) &&
        !isAlias(node) &&
        node.range &&
        !this.#isShown(path) &&
        !isReference(this.#text.slice(node.range[0], node.range[1]))
      ) {
        found.push([node.range[0], node.range[1], path]);
      }
    };
    visit(this.#document.contents, []);
    return found;
  }
}

/** A quote of a word processor where a value begins: for YAML it is a letter. */
const TYPOGRAPHIC_QUOTE = /(?<=[:\-[{,][ \t]*)[“”„«‘’]/u;

/** A character outside of comments that looks like another one: a process that is called "orders\u00a0" does not exist. */
function mistakenIn(text: string): { readonly at: number; readonly message: string } | undefined {
  const values = text.replace(/(?<=^|[ \t])#.*/gm, (comment) => " ".repeat(comment.length));
  const found = invisibleCharacter(values);
  if (found === undefined) {
    const at = values.search(TYPOGRAPHIC_QUOTE);
    const message = `this is a typographic quote, ${values[at]}, which YAML takes for a part of the text. Write " or nothing.`;
    return at < 0 ? undefined : { at, message };
  }
  const written = `\\u${text.charCodeAt(found.at).toString(16).padStart(4, "0")}`;
  const message = `this is ${found.shown}. Write a blank, or nothing; where it is meant, write "${written}" in double quotes.`;
  return { at: found.at, message };
}

/** Replaces the parts of `ranges` in the line that starts at `start`. */
function cover(
  line: string,
  column: number,
  start: number,
  ranges: readonly [number, number, OptionPath][],
): ShownLine {
  let text = "";
  let shownColumn = column;
  let at = 0;
  for (const [from, to] of ranges) {
    const left = Math.max(from - start, at);
    const right = Math.min(to - start, line.length);
    if (right <= left) continue;
    text += `${line.slice(at, left)}***`;
    if (column - 1 > left) shownColumn += 3 - (Math.min(right, column - 1) - left);
    at = right;
  }
  return { text: text + line.slice(at), column: shownColumn };
}

/** A variable reveals nothing, nor does the scheme of an authorization before it; its default may. */
function isReference(text: string): boolean {
  return /^["']?(Bearer |Basic )?\$\{[A-Za-z_][A-Za-z0-9_]*\}["']?$/.test(text);
}

/** A value that is neither a map nor a list. */
interface Value<T = Node> {
  readonly node: T;
  readonly path: OptionPath;
}

function* valuesIn(node: unknown, path: OptionPath = []): Generator<Value> {
  if (isMap(node))
    for (const { key, value } of node.items)
      yield* valuesIn(value, [...path, isScalar(key) ? String(key.value) : "?"]);
  else if (isSeq(node)) for (const [i, item] of node.items.entries()) yield* valuesIn(item, [...path, i]);
  else if (isNode(node)) yield { node, path };
}

/** A text in which a variable could not be replaced. */
interface UnresolvedVariable extends Value<Scalar> {
  /** The rest of a sentence that starts with the key. */
  readonly message: string;
}

const REFERENCE = /\$\$\{|\$\{((?:\$\{(?:\$\{[^}]*\}|[^}])*\}|[^}])*)\}?/g;
const NAME_AND_DEFAULT = /^([A-Za-z_][A-Za-z0-9_]*)(?::-(.*))?$/s;

/**
 * Replaces `${NAME}` and `${NAME:-default}` in every text value by the environment; `$${` means `${` itself.
 * A default may have a variable with a default of its own. Values are not expanded again. An empty variable counts as not set, as with `:-` in a shell.
 * @returns the texts that could not be replaced
 */
function expandEnvironment(
  values: readonly Value[],
  env: Readonly<Record<string, string | undefined>>,
): UnresolvedVariable[] {
  const unresolved: UnresolvedVariable[] = [];
  const replace = ({ node, path }: Value<Scalar>, text: string): string =>
    text.replace(REFERENCE, (found, inner: string | undefined) => {
      if (inner === undefined) return "${";
      const match = NAME_AND_DEFAULT.exec(inner);
      if (match === null || !found.endsWith("}")) {
        const message = `has a "\${" without a variable: write \${NAME} or \${NAME:-default}, and $\${ for the characters themselves.`;
        unresolved.push({ node, path, message });
        return found;
      }
      const [, name, otherwise] = match;
      const value = env[name!];
      if (value !== undefined && value !== "") return value;
      if (otherwise !== undefined) return replace({ node, path }, otherwise);
      const message = `needs the environment variable ${name}, which is not set. Set it, or write \${${name}:-default}.`;
      unresolved.push({ node, path, message });
      return found;
    });
  for (const { node, path } of values)
    if (isScalar(node) && typeof node.value === "string") node.value = replace({ node, path }, node.value);
  return unresolved;
}
