// Reads a contract file. Each entry starts in the first column, and its other lines are indented.

import { isthmusError } from "../errors.ts";
import {
  ALIASES,
  BASIC,
  Declarations,
  type Named,
  type OfKind,
  type Type,
  TypeReader,
  tupleOf,
} from "./language.ts";

const FORMAT = 1;
export const HEADER: string = `# Isthmus contract ${FORMAT}. \`isthmus contract\` writes this file. Commit it.`;

export interface Clause {
  readonly args: OfKind<"tuple">;
  readonly result: Type;
}

export interface Call {
  /** The clusters that may call the function. */
  readonly callers: ReadonlySet<string>;
  /** The clusters that may cast to it. */
  readonly casters: ReadonlySet<string>;
  /** Empty without a spec. */
  readonly clauses: readonly Clause[];
}

export interface Contract {
  /** By the function, such as `Billing.Api.charge/1`. */
  readonly calls: Map<string, Call>;
  readonly types: Declarations;
  /** What cannot be checked, and what the bridge would refuse. */
  readonly gaps: Set<string>;
}

interface Line {
  readonly number: number;
  readonly text: string;
}

/** The lines that say something, whatever git or an editor has done to their ends. */
function linesOf(text: string): Line[] {
  return text
    .replace(/^\uFEFF/, "")
    .split(/\r\n|\r|\n/)
    .map((line, index) => ({ number: index + 1, text: line.trimEnd() }))
    .filter((line) => line.text !== "");
}

export function isSameContract(one: string, other: string): boolean {
  const [first, second] = [one, other].map((text) =>
    linesOf(text)
      .map((line) => line.text)
      .join("\n"),
  );
  return first === second;
}

/**
 * @param file the name for errors
 * @throws IsthmusError `CONTRACT_INVALID`
 */
export function readContract(text: string, file: string): Contract {
  const contract: Contract = { calls: new Map(), types: new Declarations(), gaps: new Set() };
  const standard = new Set(["stream"]);
  const readers = new Map<Line, TypeReader>();

  function refuse(line: number, why: string, advice = "Restore the file from version control."): never {
    throw isthmusError("CONTRACT_INVALID", `${file}, line ${line}: ${why}. ${advice}`, {
      context: { file, line },
    });
  }

  function reading<Result>(line: Line, read: (reader: TypeReader) => Result): Result {
    readers.set(line, new TypeReader(line.text));
    try {
      return read(readers.get(line)!);
    } catch (error) {
      if (error instanceof SyntaxError) refuse(line.number, error.message);
      throw error;
    }
  }

  function addCall({ number, text }: Line, clauses: readonly Line[]): void {
    const [, title, arity, from] =
      /^call (.+\/(\d+)) from (.+)$/s.exec(text) ?? refuse(number, "this is not a function");
    if (contract.calls.has(title!)) refuse(number, `${title} is listed twice`);

    const clustersWithout = (mark: string): Set<string> =>
      new Set(
        from!.split(", ").flatMap((one) => (one.endsWith(mark) ? [] : one.replace(/ \(\w+ only\)$/, ""))),
      );
    contract.calls.set(title!, {
      callers: clustersWithout("(casts only)"),
      casters: clustersWithout("(calls only)"),
      clauses: clauses.map((line) => reading(line, (reader) => readClause(reader, Number(arity)))),
    });
  }

  function addType(reader: TypeReader): void {
    reader.need("type");
    const name = reader.type().text;
    reader.need("::");
    if (contract.types.bodies.has(name)) throw new SyntaxError(`${name} is declared twice`);
    contract.types.bodies.set(name, reader.last());
  }

  const [header, ...lines] = linesOf(text);
  const marker = [header ?? [], lines].flat().find((line) => /^(?:<{7}|={7}|>{7}|\|{7})/.test(line.text));
  if (marker !== undefined)
    refuse(
      marker.number,
      "this is a conflict marker",
      "Take the file from your main branch, and run the command again.",
    );

  const format = Number(/^# Isthmus contract (\d+)\./.exec(header?.text ?? "")?.[1]);
  if (format > FORMAT) refuse(1, `a newer release wrote this file, in format ${format}`, "Upgrade Isthmus.");
  if (format !== FORMAT) refuse(1, "this is not a contract");

  for (const [first, ...rest] of entriesOf(lines)) {
    const [, keyword, remainder] = /^(\w+) (.+)$/s.exec(first.text) ?? [];
    const whole = { ...first, text: [first, ...rest].map((line) => line.text.trim()).join(" ") };
    if (keyword === "call") addCall(first, rest);
    else if (keyword === "type") reading(whole, addType);
    else if (keyword === "standard" && rest.length === 0) standard.add(remainder!);
    else if (keyword === "gap" && rest.length === 0) contract.gaps.add(remainder!);
    else refuse(first.number, "this is not a function, a type or a gap");
  }

  const isKnown = ({ name, text }: Named): boolean =>
    BASIC.has(name) ||
    ALIASES.has(name) ||
    standard.has(name) ||
    name.startsWith("?") ||
    contract.types.bodies.has(text);
  for (const [line, { uses }] of readers)
    for (const type of uses) if (!isKnown(type)) refuse(line.number, `the type ${type.text} is not declared`);
  return contract;
}

function entriesOf(lines: readonly Line[]): [Line, ...Line[]][] {
  const entries: [Line, ...Line[]][] = [];
  for (const line of lines) {
    if (/^[\s}]/.test(line.text) && entries.length > 0) entries.at(-1)!.push(line);
    else entries.push([line]);
  }
  return entries;
}

function readClause(reader: TypeReader, arity: number): Clause {
  reader.need("(");
  const args = reader.typesUntil(")");
  if (args.length !== arity) throw new SyntaxError("the spec has another arity than its function");

  reader.need("::");
  return { args: tupleOf(args), result: reader.last() };
}
