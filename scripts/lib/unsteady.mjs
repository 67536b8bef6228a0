import { existsSync, readFileSync, writeFileSync } from "node:fs";

/**
 * Decides what the tests that passed only on a later attempt mean for a run. A race that shows in half of the runs passes most
 * retries, so the nightly run allows none. The full check allows one for each file, and records it.
 * @param {{ file: string, reason: string }[]} retried
 * @param {{ isNightly: boolean, list: string }} options `list` is the path of the JSON file with the earlier retries
 * @returns {{ lines: string[], problems: string[] }} what to print at the end, and why the run fails
 */
export function judgeRetries(retried, { isNightly, list }) {
  const lines = retried.map(({ file, reason }) => `passed only on a retry: ${file}: ${reason}`);
  const known = isNightly ? retried : enterUnsteady(list, retried);
  if (known.length < retried.length)
    lines.push(
      "They were added to test/unsteady.json. Replace each message with the cause, and commit the file.",
    );
  const advice = isNightly
    ? "needed a retry: find the cause"
    : "is flaky again: fix it, then remove its entry";
  return { lines, problems: [...new Set(known.map(({ file }) => `${file} ${advice}`))] };
}

/**
 * Records flaky test files, which failed and then passed on a retry, in a JSON object that maps each path to the reason.
 * @param {string} list the path of the JSON file
 * @param {{ file: string, reason: string }[]} found
 * @returns {{ file: string, reason: string }[]} the files that were already listed, which fail the run
 */
function enterUnsteady(list, found) {
  const known = existsSync(list) ? JSON.parse(readFileSync(list, "utf8")) : {};
  const again = found.filter(({ file }) => Object.hasOwn(known, file));
  const entries = { ...Object.fromEntries(found.map(({ file, reason }) => [file, reason])), ...known };
  if (again.length < found.length)
    writeFileSync(list, `${JSON.stringify(Object.fromEntries(Object.entries(entries).sort()), null, 2)}\n`);
  return again;
}
