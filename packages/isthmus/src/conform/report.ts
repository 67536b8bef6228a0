import { printable } from "../printable.ts";
import type { Case, Section } from "./case.ts";
import type { NodeFacts, Outcome, Report, Result } from "./run.ts";
import type { Line } from "./transcript.ts";

const MARKS: Readonly<Record<Outcome, string>> = {
  passed: "ok",
  failed: "FAILED",
  known: "known",
  "not asked": "-",
};
const INDENT = " ".repeat(14);
/** How many of a connection's last messages are printed when a case fails. */
const LAST_LINES = 4;
const BYTES_IN_ROW = 32;

export function describeNode({ node, otp, erts, process, flags }: NodeFacts): string {
  const kind =
    otp !== undefined
      ? `OTP ${otp}, erts ${erts}; the echo process was started by rpc`
      : `not a BEAM; ${process === undefined ? "no echo process" : `the echo process is ${process}`}`;
  return `${printable(`${node}: ${kind}`)}\nflags: ${flags.join(" ")}`;
}

export function describeCase({ number, says, since, onRequest }: Case): string {
  return `  ${number.padEnd(5)} ${says} (OTP ${since}+${onRequest === undefined ? "" : `, --${onRequest}`})`;
}

/** @param allBytes whether to print all exchanged bytes, even if the case passed */
export function describeResult(result: Result, allBytes: boolean): string {
  const { number, says, since, outcome, reason, bytes } = result;
  const lines = [`${MARKS[outcome].padEnd(7)} ${number.padEnd(5)} ${says} (OTP ${since}+)`];
  if (reason !== undefined) lines.push(INDENT + printable(reason));
  const shown = allBytes ? bytes : outcome === "failed" ? lastOf(bytes) : [];
  if (shown.length > 0) lines.push(describeBytes(shown));
  return lines.join("\n");
}

/**
 * Picks the messages that are most likely to explain a failure. These are the last messages of two
 * connections: the most recently opened and the most recently used.
 */
function lastOf(bytes: readonly Line[]): readonly Line[] {
  const newest = Math.max(...bytes.map(({ connection }) => connection));
  const ends = [newest, bytes.at(-1)?.connection].flatMap((one) =>
    bytes.filter(({ connection }) => connection === one).slice(-LAST_LINES),
  );
  return bytes.filter((line) => ends.includes(line));
}

export function describeBytes(bytes: readonly Line[]): string {
  return bytes
    .flatMap(({ connection, from, meaning, length, hex }) => {
      const rows = hex.match(new RegExp(`.{1,${2 * BYTES_IN_ROW}}`, "g")) ?? [];
      const rest = length - hex.length / 2;
      return [
        `${connection} ${from === "kit" ? "kit > node" : "kit < node"}  ${printable(meaning)}`,
        ...rows.map((row) => `    ${row.replace(/..(?!$)/g, "$& ")}`),
        ...(rest > 0 ? [`    and ${rest} more bytes`] : []),
      ];
    })
    .map((line) => INDENT + line)
    .join("\n");
}

export function summary({ node, results }: Report): string {
  const failed = numbers(results, "failed");
  const known = numbers(results, "known");
  const parts = [
    `${numbers(results, "passed").length} passed`,
    `${failed.length} failed${failed.length > 0 ? ` (${failed.join(", ")})` : ""}`,
    ...(known.length > 0
      ? [`${known.length} failed because of known bugs in this OTP release (${known.join(", ")})`]
      : []),
    `${numbers(results, "not asked").length} not asked`,
  ];
  return `${node}: ${parts.join(", ")}`;
}

/**
 * Formats a Markdown table with a row per section and a column per node. Each cell shows how many cases
 * passed, and lists the failed cases.
 */
export function table(sections: readonly Section[], reports: readonly Report[]): string {
  const cell = ({ cases }: Section, report: Report): string => {
    const results = report.results.filter(({ number }) => cases.some((one) => one.number === number));
    const asked = results.length - numbers(results, "not asked").length;
    const others = numbers(results, "failed", "known");
    if (asked === 0) return "-";
    return `${asked - others.length}/${asked}${others.length > 0 ? ` (${others.join(", ")})` : ""}`;
  };
  const rows = [
    ["cases", ...reports.map(({ node }) => node.split("@")[0]!)],
    ...sections.map((section) => [heading(section), ...reports.map((report) => cell(section, report))]),
  ];
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const rule = widths.map((width) => "-".repeat(width));
  return [rows[0]!, rule, ...rows.slice(1)]
    .map((row) => `| ${row.map((text, column) => text.padEnd(widths[column]!)).join(" | ")} |`)
    .join("\n");
}

/** A section's number and name. */
export function heading({ name, cases }: Section): string {
  return `${Number.parseInt(cases[0]!.number, 10)} ${name}`;
}

function numbers(results: readonly Result[], ...outcomes: readonly Outcome[]): string[] {
  return results.filter(({ outcome }) => outcomes.includes(outcome)).map(({ number }) => number);
}
