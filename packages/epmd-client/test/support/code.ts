import { expect } from "vitest";
import type { EpmdErrorCode } from "../../src/errors.ts";

/** Matches an error of this code. */
export function code(expected: EpmdErrorCode): unknown {
  return expect.objectContaining({ name: "IsthmusError", code: expected });
}

/** Returns the code of the error that `run` throws. */
export function codeOf(run: () => unknown): string | undefined {
  try {
    run();
  } catch (error) {
    return (error as { code?: string }).code;
  }
  return undefined;
}
