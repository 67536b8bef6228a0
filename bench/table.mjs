// Formats results as Markdown tables, and reports how much CPU time other programs used during the
// measurement.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus } from "node:os";

/** Formats values as "median (lowest–highest)", or as a dash if they were not measured. */
export function spread(values) {
  if (!values.every(Number.isFinite)) return "–";
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)].map(digits);
  return low === high ? middle : `${middle} (${low}–${high})`;
}

/** @param {number[]} values @returns {number} */
export function median(values) {
  const sorted = values.toSorted((one, other) => one - other);
  const half = sorted.length >> 1;
  return (sorted[half] + sorted.at(-1 - half)) / 2;
}

/** Formats a number with about three significant digits. */
export function digits(value) {
  if (value >= 99_950) return `${Math.round(value / 1000).toLocaleString("en")}k`;
  if (value >= 9995) return `${(value / 1000).toFixed(1)}k`;
  return value >= 99.95 ? Math.round(value).toLocaleString("en") : value.toPrecision(value >= 0.995 ? 3 : 2);
}

export function table(head, rows) {
  const widths = head.map((title, i) => Math.max(3, title.length, ...rows.map((row) => row[i].length)));
  const line = (cells) => `| ${cells.map((cell, i) => cell.padEnd(widths[i])).join(" | ")} |`;
  return [line(head), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n");
}

/**
 * Replaces the text between the HTML comment `marker` and the next `<!-- end -->`, and adds the version and
 * the machine below it. The line from {@link method} is printed instead of written, because it is meant for
 * whoever runs the benchmark.
 * @param {string | URL} page @param {string} marker @param {string} output
 * @param {string} [runtime] what the bridge ran on, if that was not this Node.js
 */
export function writeTable(page, marker, output, runtime = `Node.js ${process.versions.node}`) {
  const [text, remark] = output.split(/\n\n(?=Measured )/);
  if (remark !== undefined) console.error(remark);
  // This takes a moment, in which another benchmark could write the page.
  const footer = origin(runtime);
  const [before, after] = readFileSync(page, "utf8").split(marker);
  const rest = after.slice(after.indexOf("<!-- end -->"));
  writeFileSync(page, `${before}${marker}\n\n${text}\n\n${footer}\n\n${rest}`);
}

/** @param {string} runtime @returns {string} the sentence that says what was measured, and where */
function origin(runtime) {
  const { version } = JSON.parse(readFileSync(new URL("../packages/isthmus/package.json", import.meta.url)));
  const code = "io:put_chars(erlang:system_info(otp_release)), halt().";
  const otp = execFileSync("erl", ["-noshell", "-eval", code], { encoding: "utf8" });
  const machine = `${cpus().length} cores (${cpus()[0].model.trim()})`;
  return `This table shows Isthmus ${version} on ${machine}, with ${runtime} and Erlang/OTP ${otp}.`;
}

const before = usage();

/** Describes how much CPU time other programs have used since this program started. */
export function disturbance() {
  const now = usage();
  const share = (100 * (now.others - before.others)) / (now.all - before.all);
  return `other programs took ${Math.max(0, Math.round(share))} % of the machine's CPU time.`;
}

/** The line below a table that says how it was measured. */
export function method(rounds) {
  return `Measured ${Number(rounds) === 1 ? "once" : `in ${rounds} rounds`}; ${disturbance()}`;
}

/**
 * The machine's total CPU time and the part used by other programs (not this process or its children), in
 * hundredths of a second.
 */
function usage() {
  const times = /^cpu +(.*)/.exec(readFileSync("/proc/stat", "latin1"))[1].split(" ").slice(0, 8).map(Number);
  const all = times.reduce((sum, time) => sum + time);
  const running = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(") ").at(-1).split(" ").map(Number);
        // Includes the time of child processes that have exited.
        return [
          { pid: Number(pid), parent: fields[1], used: fields[11] + fields[12] + fields[13] + fields[14] },
        ];
      } catch {
        return [];
      }
    });
  const ours = (pid) =>
    running.reduce(
      (sum, one) => sum + (one.pid === pid ? one.used : one.parent === pid ? ours(one.pid) : 0),
      0,
    );
  return { all, others: all - times[3] - times[4] - ours(process.pid) };
}
