// Measures what ordinary traffic suffers when a line, a receiver or a bridge cannot keep up, with plain
// distribution and through any number of built checkouts. It needs root and iproute2.
// `overload/workloads.mjs` has the rows.
//
//   node bench/overload.mjs [--column plain] [--column TITLE=DIR]... [--only outage,both] [--rounds 3]
//   node bench/overload.mjs --results FILE ...            appends each result, and skips those that it has
//   node bench/overload.mjs --results FILE --render ...   only prints the table
//   node bench/overload.mjs --write ...                   replaces the table in bench/results.md
//
// `--column TITLE=DIR,DIR` runs the first checkout at the shop's site, and the second at billing's.
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { WORKLOADS } from "./overload/workloads.mjs";
import { method, table, writeTable } from "./table.mjs";

/** The rows of the table in results.md. */
const PUBLISHED = ["senders", "uploads", "answers", "long", "flood", "ten-large"];

const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));
const { values } = parseArgs({
  options: {
    column: { type: "string", multiple: true, default: ["plain", `Isthmus=${pathOf("..")}`] },
    only: { type: "string" },
    rounds: { type: "string", default: "1" },
    results: { type: "string" },
    render: { type: "boolean" },
    write: { type: "boolean" },
  },
});
const columns = values.column.map((column) => {
  const [title, checkout = title] = column.split("=");
  return { title, checkout };
});
const rows = values.only?.split(",") ?? (values.write ? PUBLISHED : Object.keys(WORKLOADS));
const unknown = rows.find((row) => !Object.hasOwn(WORKLOADS, row));
if (unknown !== undefined) {
  console.error(`There is no row named ${unknown}. Choose from ${Object.keys(WORKLOADS).join(", ")}.`);
  process.exit(1);
}

const results = readResults();
if (values.render) console.log(render());
else {
  measureAll();
  console.log(`${render()}\n\n${method(values.rounds)}`);
}
if (values.write) writeTable(pathOf("results.md"), "<!-- bench/overload.mjs -->", render());

function readResults() {
  if (values.results === undefined || !existsSync(values.results)) return [];
  const lines = readFileSync(values.results, "utf8").split("\n");
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}

function resultsOf(row, { title }) {
  return results.filter((result) => result.row === row && result.column === title);
}

function measureAll() {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-overload-"));
  try {
    execFileSync("erlc", ["-o", folder, pathOf("overload/isthmus_overload.erl")]);
    for (let round = 1; round <= Number(values.rounds); round++)
      for (const row of rows)
        for (const column of columns) if (resultsOf(row, column).length < round) measure(folder, row, column);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function measure(folder, row, { title, checkout }) {
  const start = performance.now();
  const args = [pathOf("overload/run.mjs"), folder, row, checkout];
  const output = execFileSync(process.execPath, args, { encoding: "utf8" });
  const seconds = Math.round((performance.now() - start) / 1000);
  const result = { row, column: title, seconds, ...JSON.parse(output) };

  results.push(result);
  if (values.results !== undefined) appendFileSync(values.results, `${JSON.stringify(result)}\n`);
  console.error(`${row}, ${title}, ${seconds} s: ${cellsOf([result]).join(" | ")}`);
}

function render() {
  const lines = rows.flatMap((row) => {
    const { title, sites, mbit } = WORKLOADS[row];
    const rate = mbit === undefined ? "loopback" : `${mbit} Mbit/s`;
    const workload = `${title} (${sites === 2 ? "two sites" : "one bridge"}, ${rate})`;
    return columns
      .filter((column) => resultsOf(row, column).length > 0)
      .map((column, i) => [i === 0 ? workload : "", column.title, ...cellsOf(resultsOf(row, column))]);
  });
  const figures = ["slowest call on the same node, ms", "on another node", "lost", "peak memory, MiB"];
  return table(["workload", "through", ...figures], lines);
}

function cellsOf(runs) {
  const isLossSilent = runs.some(({ lost, isLossLogged }) => lost > 0 && !isLossLogged);
  return [
    describeCalls(runs.map(({ sameNode }) => sameNode)),
    describeCalls(runs.map(({ otherNode }) => otherNode)),
    `${range(runs.map(({ lost }) => lost))}${isLossSilent ? ", not logged" : ""}`,
    runs.some(({ hasCrashed }) => hasCrashed) ? "crashes" : range(runs.map(({ peakMib }) => peakMib)),
  ];
}

function describeCalls(runs) {
  const total = (key) => runs.reduce((sum, run) => sum + run[key], 0);
  const slowest = range(runs.map(({ slowestMs }) => slowestMs));
  return total("failed") === 0 ? slowest : `${slowest}; ${total("failed")} of ${total("calls")} failed`;
}

function range(numbers) {
  const ends = new Set([Math.min(...numbers), Math.max(...numbers)]);
  return Array.from(ends, (end) => end.toLocaleString("en")).join("–");
}
