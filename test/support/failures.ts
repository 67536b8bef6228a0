import { onTestFinished, vi } from "vitest";

/**
 * The ordinary ways in which an application's callback fails. Vitest fails a run that leaves one uncaught.
 */
export const FAILURES: readonly (readonly [string, () => unknown])[] = [
  [
    "throws",
    () => {
      throw new Error("the callback failed");
    },
  ],
  [
    "throws undefined",
    () => {
      throw undefined;
    },
  ],
  ["rejects", () => Promise.reject(new Error("the callback failed"))],
];

/** A logger that always fails. Its lines then go to stderr, which is muted until the test ends. */
export function failingLogger(fail: () => unknown) {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  return { debug: fail, info: fail, warn: fail, error: fail };
}
