import { existsSync, readFileSync, writeFileSync } from "node:fs";

/**
 * Records flaky test files, which failed and then passed on a retry, in a JSON object that maps each path to the reason.
 * @param {string} list the path of the JSON file
 * @param {{ file: string, reason: string }[]} found
 * @returns {{ file: string, reason: string }[]} the files that were already listed, which fail the run
 */
export function enterUnsteady(list, found) {
  const known = existsSync(list) ? JSON.parse(readFileSync(list, "utf8")) : {};
  const again = found.filter(({ file }) => Object.hasOwn(known, file));
  const entries = { ...Object.fromEntries(found.map(({ file, reason }) => [file, reason])), ...known };
  if (again.length < found.length)
    writeFileSync(list, `${JSON.stringify(Object.fromEntries(Object.entries(entries).sort()), null, 2)}\n`);
  return again;
}
