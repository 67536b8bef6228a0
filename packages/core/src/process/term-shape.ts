/**
 * Keeps users' data out of errors. Errors end up in logs and HTTP responses, while the terms in them may hold
 * passwords or personal data. So an error shows only the shape of a term: its atoms, struct names and
 * containers.
 */
import { Atom, atom, kindOf, type Term, TermMap, Tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import { JS_ERROR } from "./atoms.ts";

const STRUCT = atom("__struct__");
const CHANGESET = atom("Elixir.Ecto.Changeset");
const ERRORS = atom("errors");
const CHANGES = atom("changes");
/**
 * Limits on how much of an `Ecto.Changeset`'s errors is printed. The changeset comes from another node, and
 * can have any size.
 */
const MAX_ERRORS = 20;
const MAX_NESTING = 5;
const MAX_ERROR_LENGTH = 120;

/**
 * Returns the placeholder that an error shows instead of a string or number, or undefined if the term can be
 * shown.
 */
export function placeholder(term: Term): string | undefined {
  const kind = kindOf(term);
  if (kind === "binary") return "<string>";
  if (kind === "integer" || kind === "float" || kind === "bitstring") return `<${kind}>`;
  // Replace a charlist with one placeholder, because a placeholder for each character would reveal its
  // length.
  return Array.isArray(term) && term.length > 0 && term.every(Number.isInteger)
    ? "[<integer>, ...]"
    : undefined;
}

/**
 * Whether a term is `{js_error, Message}`, the exit reason for a JavaScript exception. A developer wrote that
 * message, so we show it.
 */
export function isJsError(term: Term): boolean {
  return term instanceof Tuple && term.size === 2 && term.elements[0] === JS_ERROR;
}

/**
 * Builds the `context` of an error that carries terms. A term that is not an atom may hold user data, so its
 * property is not enumerable. Code can still read the property, but `JSON.stringify`, `util.inspect` and
 * loggers leave it out.
 */
export function contextWith(
  terms: Readonly<Record<string, unknown>>,
  visible: Record<string, unknown> = {},
): Readonly<Record<string, unknown>> {
  for (const [name, value] of Object.entries(terms)) {
    if (value instanceof Atom) visible[name] = value;
    // Use a getter, so that `util.inspect` does not print the value even with `showHidden`.
    else if (value !== undefined)
      Object.defineProperty(visible, name, { get: () => value, configurable: true });
  }
  return visible;
}

export function isChangeset(term: Term): term is TermMap {
  return term instanceof TermMap && term.get(STRUCT) === CHANGESET;
}

/**
 * Lists the errors of an `Ecto.Changeset` and its nested changesets, such as `email can't be blank` or
 * `lines[1].count is invalid`.
 */
export function changesetErrors(changeset: TermMap, path = "", found: string[] = [], depth = 0): string[] {
  for (const [field, error] of pairsOf(changeset.get(ERRORS))) {
    if (found.length >= MAX_ERRORS) break;
    const [message, options] = error instanceof Tuple ? error.elements : [];
    const values = new Map(pairsOf(options).map(([name, value]) => [name.text, value]));
    // Fill in only `count` and `number`, as in "should be at least %{count} character(s)". Other values could
    // be user data.
    const text = textOf(message).replaceAll(
      /%\{(count|number)\}/g,
      (all, name) => `${values.get(name) ?? all}`,
    );
    found.push(`${path}${field.text} ${text}`.slice(0, MAX_ERROR_LENGTH));
  }
  const changes = changeset.get(CHANGES);
  if (!(changes instanceof TermMap) || depth >= MAX_NESTING) return found;
  for (const [field, change] of changes) {
    if (!(field instanceof Atom)) continue;
    if (isChangeset(change)) changesetErrors(change, `${path}${field.text}.`, found, depth + 1);
    if (!Array.isArray(change)) continue;
    for (const [index, one] of change.entries())
      if (isChangeset(one)) changesetErrors(one, `${path}${field.text}[${index}].`, found, depth + 1);
  }
  return found;
}

function pairsOf(keyword: Term | undefined): (readonly [Atom, Term])[] {
  if (!Array.isArray(keyword)) return [];
  return keyword
    .filter((pair) => pair instanceof Tuple && pair.size === 2 && pair.elements[0] instanceof Atom)
    .map((pair) => pair.elements);
}

/** The text of a binary, and an empty string for any other term. */
export function textOf(term: Term | undefined): string {
  return typeof term === "string" ? term : isBytes(term) ? Buffer.from(term).toString() : "";
}
