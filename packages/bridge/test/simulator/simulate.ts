import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect } from "vitest";

const program = fileURLToPath(new URL("run.mjs", import.meta.url));

/**
 * How many histories to run. `npm test` runs fewer. The nightly run asks for many more, and takes the first
 * seed from the date.
 */
export const histories = Number(
  process.env["ISTHMUS_HISTORIES"] ?? (process.env["ISTHMUS_TESTS"] === "essential" ? 10 : 100),
);
export const firstSeed = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);

/** Runs the simulator in a process of its own. @returns its output */
export function simulate(...args: (string | number)[]): Promise<string> {
  return new Promise((resolve) =>
    execFile(process.execPath, [program, ...args.map(String)], (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    ),
  );
}

/**
 * Expects that the output is only the summary of `count` histories, in which signals were sent and nothing
 * was violated.
 */
export function expectPassed(output: string, count: number): void {
  const summary = new RegExp(`^${count} histories, [1-9]\\d* signals, 0 with a violation\\n$`);
  expect(summary.test(output), output).toBe(true);
}
