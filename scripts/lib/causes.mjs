// We may see only an excerpt of CI's output, so a failed run ends with a short account of its causes.
import { stripVTControlCharacters } from "node:util";

/** @typedef {{ name: string, reason: string }} Failure a test or a step, with its cause in the first lines */

/** With the command that repeats the tests and the closing lines of `.ci/run`, this stays within 30. */
const LINES = 25;
const MOST_EXPLAINED = 4;
const LINE_LENGTH = 240;
/** How much of a program's output counts as the cause. */
const CAUSE_LINES = 20;

/** The line with which a program starts to report a failure. */
const STARTS_OF_FAILURES = [
  /^failed: /, // npm test
  /^ +1\) .*\(.+\)$/, // ExUnit
  /^%%% \S+ ==> .*(FAILED|SKIPPED)/, // Common Test
  /^ FAIL /, // Vitest
  /^\S+ (lint\/\S+|assist\/\S+|format|parse) .*━/, // Biome
  /\berror TS\d+: /, // TypeScript
];

/**
 * @param {string} output of a program that has failed
 * @returns {string} the start of its first report of a failure, or else the end of the output
 */
export function causeIn(output) {
  const lines = linesOf(output);
  const starts = STARTS_OF_FAILURES.map((start) => lines.findIndex((line) => start.test(line)));
  const first = starts.find((index) => index >= 0);
  return (first === undefined ? lines.slice(-5) : lines.slice(first, first + CAUSE_LINES)).join("\n");
}

/**
 * @param {Failure[]} failures
 * @returns {string[]} lines that end with the first failures and their causes, after the names of the others
 */
export function describeCauses(failures) {
  const explained = failures.slice(0, MOST_EXPLAINED);
  const others = failures.slice(MOST_EXPLAINED);
  const linesForEach = Math.floor((LINES - 1) / explained.length) - 1;
  const lines = [
    ...others.map(({ name, reason }) => `also failed: ${name}: ${linesOf(reason)[0] ?? ""}`),
    ...(others.length > 0 ? [`These are the first ${explained.length} of ${failures.length} failures:`] : []),
    ...explained.flatMap(({ name, reason }) => [
      `failed: ${name}`,
      ...linesOf(reason)
        .slice(0, linesForEach)
        .map((line) => `    ${line}`),
    ]),
  ];
  return lines.map((line) => line.slice(0, LINE_LENGTH));
}

/** @param {string} text @returns {string[]} the lines that are not blank, without colours */
function linesOf(text) {
  return stripVTControlCharacters(text)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== "");
}
