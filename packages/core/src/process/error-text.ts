/**
 * Prints terms for errors and logs. A crash in Elixir code is printed the way Elixir prints it, so that you
 * can search for the same text in the log of the node that crashed.
 */
import { Atom, atom, ExportFun, Fun, inspectTerm, type Term, TermMap, Tuple, tuple } from "@isthmus/etf";
import { changesetErrors, isChangeset, isJsError, placeholder, textOf } from "./term-shape.ts";

const MAX_LENGTH = 200;
const EXCEPTION = atom("__exception__");
const STRUCT = atom("__struct__");
const MESSAGE = atom("message");
const ANONYMOUS = atom("-fun-");

/**
 * The exceptions that Elixir shows for Erlang errors. `?` is replaced with the value in the error, or with
 * the function that raised it.
 */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  badarg: "(ArgumentError) argument error",
  badarith: "(ArithmeticError) bad argument in arithmetic expression",
  badfun: "(BadFunctionError) expected a function, got: ?",
  badkey: "(KeyError) key ? not found",
  badmap: "(BadMapError) expected a map, got: ?",
  badmatch: "(MatchError) no match of right hand side value: ?",
  case_clause: "(CaseClauseError) no case clause matching: ?",
  cond_clause: "(CondClauseError) no cond clause evaluated to a truthy value",
  function_clause: "(FunctionClauseError) no function clause matching in ?",
  system_limit: "(SystemLimitError) a system limit has been reached",
  try_clause: "(TryClauseError) no try clause matching: ?",
  undef: "(UndefinedFunctionError) function ? is undefined or private",
  with_clause: "(WithClauseError) no with clause matching: ?",
};

/** The setting that decides whether error messages show the strings and numbers in a term. */
export interface ErrorSettings {
  readonly showValuesInErrors?: boolean | undefined;
}

/**
 * Prints a term including its values, for this node's own log. The text is cut to 200 characters, and
 * followed by the source location if there is one.
 */
export function describe(term: Term): string {
  return describeSafely(term, { showValuesInErrors: true });
}

/**
 * Prints a reason for an error message. Strings and numbers are hidden unless the settings ask for them.
 * @param stack the error's stack trace. By default it is taken from `{Reason, Stack}`, the exit reason of a
 * crashed process
 */
export function describeSafely(term: Term, settings: ErrorSettings, stack?: Term): string {
  try {
    if (stack === undefined && term instanceof Tuple && term.size === 2) {
      const [reason, trace] = term.elements as [Term, Term];
      if (isException(reason) || callsIn(trace).length > 0) return describeSafely(reason, settings, trace);
    }
    const calls = callsIn(stack);
    const printer = new Printer(settings.showValuesInErrors === true);
    const text = exceptionText(term, printer) ?? errorText(term, calls, printer) ?? printer.source(term);
    const shown = text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)}...` : text;
    // An exception's message may be a whole sentence, and our callers add their own period.
    return (shown + printer.errors + placeOf(calls)).replace(/(?<!\.)\.$/, "");
  } catch {
    return "a term";
  }
}

/** Prints a request or a reply in Elixir's syntax, for an error message. */
export function elixirText(term: Term, showsValues: boolean): string {
  const printer = new Printer(showsValues, true);
  return printer.elixir(term) + printer.errors;
}

/**
 * Prints the terms in one error message, and collects the validation errors of any `Ecto.Changeset` among
 * them.
 */
class Printer {
  readonly #showsValues: boolean;
  /** Whether lists of integers are printed as numbers even if they look like charlists. */
  readonly #isNumeric: boolean;
  #errors: string[] = [];

  constructor(showsValues: boolean, isNumeric = false) {
    this.#showsValues = showsValues;
    this.#isNumeric = isNumeric;
  }

  /**
   * The changeset errors as a suffix for the message, such as ` (email can't be blank; age is invalid)`. It
   * is empty if there are none.
   */
  get errors(): string {
    return this.#errors.length === 0 ? "" : ` (${this.#errors.join("; ")})`;
  }

  /** Prints a term in Erlang syntax, or in Elixir syntax if it contains an Elixir module or struct. */
  source(term: Term): string {
    const text = this.#print(term, "erlang");
    return text.includes("'Elixir.") || text.includes("%Ecto.") ? this.elixir(term) : text;
  }

  elixir(term: Term): string {
    return this.#print(term, "elixir");
  }

  #print(term: Term, syntax: "erlang" | "elixir"): string {
    this.#errors = [];
    const replace = (part: Term): string | undefined => {
      if (isChangeset(part)) {
        // A changeset's fields would fill the whole message, and the reader only needs its errors.
        changesetErrors(part, "", this.#errors);
        return "%Ecto.Changeset{...}";
      }
      if (this.#showsValues) {
        const isNumbers = this.#isNumeric && Array.isArray(part) && part.every(Number.isInteger);
        return isNumbers ? `[${part.slice(0, MAX_LENGTH).join(", ")}]` : undefined;
      }
      if (isJsError(part)) return inspectTerm(part, { syntax, maxLength: MAX_LENGTH });
      // An exception's message was written by a developer, so we show it even when it is nested in an exit
      // reason.
      const message = isException(part) ? textOf(part.get(MESSAGE)) : "";
      return message === "" ? placeholder(part) : exceptionText(part, this);
    };
    return inspectTerm(term, { syntax, maxLength: MAX_LENGTH, replace });
  }
}

/**
 * Returns the frames of a stack trace, each `{Module, Function, ArityOrArguments, Location}`. The result is
 * empty if the term is not a stack trace.
 */
function callsIn(stack: Term | undefined): Tuple[] {
  return Array.isArray(stack)
    ? stack.map(namedFrame).filter((call): call is Tuple => call instanceof Tuple && call.size === 4)
    : [];
}

/**
 * Gives the frame `{Fun, Arguments, Location}` the usual four elements, and returns any other term unchanged.
 * A stack trace starts with that frame if the fun's module is missing. Without it, the fun's caller would
 * seem to be undefined.
 */
export function namedFrame(frame: Term): Term {
  if (!(frame instanceof Tuple) || frame.size !== 3) return frame;
  const [fun, args, location] = frame.elements as readonly [Term, Term, Term];
  return fun instanceof Fun ? tuple(fun.module, ANONYMOUS, args, location) : frame;
}

function isException(term: Term): term is TermMap {
  return term instanceof TermMap && term.get(EXCEPTION) === true;
}

/**
 * Formats an Elixir exception. If it has no `message` field (its module computes the message), its fields are
 * printed instead.
 */
function exceptionText(term: Term, printer: Printer): string | undefined {
  if (!isException(term)) return undefined;
  const fields = [...term].filter(([key]) => key !== EXCEPTION && key !== STRUCT && key !== MESSAGE);
  const text = textOf(term.get(MESSAGE)) || printer.elixir(new TermMap(fields)).slice(2, -1);
  const name = term.get(STRUCT);
  return `** (${name instanceof Atom ? inspectTerm(name, { syntax: "elixir" }) : ""}) ${text}`;
}

/**
 * Formats an Erlang error such as `badarg` as the exception that Elixir would show, if it occurred in Elixir
 * code.
 */
function errorText(term: Term, calls: readonly Tuple[], printer: Printer): string | undefined {
  if (!calls.some(({ elements }) => isElixir(elements[0]))) return undefined;
  const [reason, value] = term instanceof Tuple ? term.elements : [term];
  const text =
    reason instanceof Atom && Object.hasOwn(EXCEPTIONS, reason.text) ? EXCEPTIONS[reason.text] : undefined;
  return (
    text &&
    `** ${text.replace("?", () => (value === undefined ? functionOf(calls[0] as Tuple) : printer.elixir(value)))}`
  );
}

function functionOf({ elements }: Tuple): string {
  const [module, name, args] = elements as readonly [Atom, Atom, Term];
  return functionText(module, name, Array.isArray(args) ? args.length : Number(args));
}

/** Formats a function in the syntax of its language, such as `MyApp.Catalog.price/1` or `lists:max/1`. */
export function functionText(module: Atom, name: Atom, arity: number): string {
  const syntax = isElixir(module) ? "elixir" : "erlang";
  return inspectTerm(new ExportFun(module, name, arity), { syntax }).replace(/^(&|fun )/, "");
}

function isElixir(module: Term | undefined): boolean {
  return module instanceof Atom && module.text.startsWith("Elixir.");
}

/**
 * The first source location in a stack trace, such as ` (lib/my_app/orders.ex:18)`, or an empty string if
 * there is none.
 */
function placeOf(calls: readonly Tuple[]): string {
  for (const { elements } of calls) {
    const [file, line] = (Array.isArray(elements[3]) ? elements[3] : []).map(
      (entry) => entry instanceof Tuple && entry.elements[1],
    );
    if (Array.isArray(file))
      return ` (${String.fromCodePoint(...(file.slice(0, MAX_LENGTH) as number[]))}:${line})`;
  }
  return "";
}
