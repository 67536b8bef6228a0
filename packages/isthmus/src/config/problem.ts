import { relative } from "node:path";
import type { IsthmusError, Logger } from "@isthmus/wire";
import { isthmusError } from "../errors.ts";

/** An error or a warning about one place in a configuration file. */
export interface ConfigProblem {
  /** The first line is 1. */
  readonly line: number;
  /** The first column is 1. */
  readonly column: number;
  /**
   * The value's path, such as `clusters.shop.cookie` or `routes[0].to`. It is empty for the file as a whole.
   */
  readonly key: string;
  /**
   * What is wrong and how to fix it. The message is printed after the key, so it starts with a verb: "must be
   * a number."
   */
  readonly message: string;
  /** For a warning, the name by which `accept_warnings` accepts it. */
  readonly name?: string;
}

/** A line of the file with its secrets masked, and the problem's column in that text. */
export interface ShownLine {
  readonly text: string;
  readonly column: number;
}

/** An error message lists at most this many problems. The error's context has all of them. */
const MAX_LISTED = 100;

export function inFileOrder(problems: readonly ConfigProblem[]): ConfigProblem[] {
  return problems.toSorted((a, b) => a.line - b.line || a.column - b.column);
}

/** Formats a problem as `FILE:LINE:COLUMN: KEY MESSAGE`, so that editors can jump to the location. */
function problemText(file: string, { line, column, key, message }: ConfigProblem): string {
  return `${file}:${line}:${column}: ${key === "" ? message : `${key} ${message}`}`;
}

/** Creates one error for all problems of a file. Its message shows each problem with its line. */
export function configInvalid(
  file: string,
  problems: readonly ConfigProblem[],
  show: (problem: ConfigProblem) => ShownLine | undefined,
): IsthmusError {
  const sorted = inFileOrder(problems);
  const count = sorted.length === 1 ? "one problem" : `${sorted.length} problems`;
  const texts = sorted.slice(0, MAX_LISTED).map((problem) => {
    const head = problemText(file, problem);
    const shown = show(problem);
    if (shown === undefined || shown.text.trim() === "") return head;
    const margin = " ".repeat(String(problem.line).length);
    // tabs are kept, so that the caret lands in the right column
    const before = shown.text.slice(0, shown.column - 1).replace(/[^\t]/g, " ");
    return `${head}\n  ${problem.line} | ${shown.text}\n  ${margin} | ${before}^`;
  });
  if (sorted.length > MAX_LISTED) texts.push(`Only the first ${MAX_LISTED} problems are shown.`);
  return isthmusError("CONFIG_INVALID", `${file} has ${count}:\n\n${texts.join("\n\n")}`, {
    context: { file, problems: sorted },
  });
}

interface WithWarnings {
  readonly file: string;
  readonly warnings: readonly ConfigProblem[];
  readonly acceptedWarnings?: readonly ConfigProblem[];
}

/** The paragraphs of warnings that `isthmus check` prints, if there are any. */
export function describeWarnings({ file, warnings, acceptedWarnings = [] }: WithWarnings): string[] {
  const shown = relative("", file);
  const paragraph = (title: string, all: readonly ConfigProblem[], ...end: string[]): string[] =>
    all.length === 0
      ? []
      : [[title, ...all.map((one) => `  ${problemText(shown, one)} (${one.name})`), ...end].join("\n")];
  const advice = `  To accept a warning, add its name to the entry: accept_warnings: ${warnings[0]?.name}`;
  return [...paragraph("accepted warnings", acceptedWarnings), ...paragraph("warnings", warnings, advice)];
}

/** Logs the warnings of a configuration that has just become active, at the start or after a reload. */
export function logWarnings(logger: Logger, { file, warnings }: WithWarnings): void {
  for (const { line, key, message, name } of warnings)
    logger.warn({ file, line, key, warning: name, reason: `${key} ${message}` }, "configuration warning");
}
