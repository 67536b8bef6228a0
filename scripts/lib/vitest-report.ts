import { existsSync, readFileSync } from "node:fs";
import type { JsonAssertionResult, JsonTestResults } from "vitest/node";
import type { Failure } from "./causes.mjs";

/** A file that could not be loaded, or a failed hook, counts as one failed test. */
export interface FailedTest extends Failure {
  readonly file: string;
}

interface Failures {
  readonly failed: FailedTest[];
  /** The failures that belong to no test. */
  readonly errors: Failure[];
}

interface Report extends Failures {
  readonly passed: number;
  readonly leftOut: number;
  readonly skipped: string[];
  /** The slowest file comes first. */
  readonly times: { file: string; seconds: number }[];
}

/**
 * Reads what Vitest's JSON reporter and failure-reporter.ts have written. If Vitest ended before that, the
 * result has no tests.
 * @param leftOutTag the tag of the tests that were not part of this run, which do not count as skipped
 */
export function readVitestReport(testsPath: string, failuresPath: string, leftOutTag?: string): Report {
  const { testResults = [] } = readJson<JsonTestResults>(testsPath);
  const { failed = [], errors = [] } = readJson<Failures>(failuresPath);
  const all = testResults.flatMap((file) => file.assertionResults);
  const tests = all.filter(({ tags }) => !tags.some((tag) => tag === leftOutTag));
  return {
    passed: tests.filter((test) => test.status === "passed").length,
    leftOut: all.length - tests.length,
    failed,
    errors,
    times: testResults
      .map(({ name, startTime, endTime }) => ({ file: name, seconds: (endTime - startTime) / 1000 }))
      .sort((one, other) => other.seconds - one.seconds),
    skipped: tests.filter((test) => !["passed", "failed"].includes(test.status)).map(describeSkipped),
  };
}

function readJson<T>(path: string): Partial<T> {
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : {};
}

function describeSkipped({ fullName, meta }: JsonAssertionResult): string {
  const { skipReason } = (meta ?? {}) as { skipReason?: string };
  return skipReason === undefined ? fullName : `${fullName}: ${skipReason}`;
}
