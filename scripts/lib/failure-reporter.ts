// A reporter for Vitest that writes why each test failed into the file that ISTHMUS_FAILURES names. Vitest's
// own JSON report leaves out differences, the errors of a suite's hooks, and unhandled errors.
import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import type { Reporter, SerializedError, TestModule } from "vitest/node";
import { root } from "./root.mjs";
import type { FailedTest } from "./vitest-report.ts";

export default class FailureReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    const failed = modules.flatMap(failuresOf);
    const errors = unhandledErrors.map((error) => ({
      name: `an unhandled error in ${relative(root, String(error["VITEST_TEST_PATH"] ?? "")) || "Vitest"}`,
      reason: describeError(error),
    }));
    writeFileSync(process.env["ISTHMUS_FAILURES"]!, JSON.stringify({ failed, errors }));
  }
}

function failuresOf(module: TestModule): FailedTest[] {
  const file = relative(root, module.moduleId);
  const { children } = module;
  const parts = [
    { name: "the file itself", errors: module.errors() },
    ...children.allSuites().map((suite) => ({ name: suite.fullName, errors: suite.errors() })),
    ...children.allTests("failed").map((test) => ({ name: test.fullName, errors: test.result().errors })),
  ];
  return parts.flatMap(({ name, errors: [error] = [] }) =>
    error === undefined ? [] : [{ file, name: `${file} > ${name}`, reason: describeError(error) }],
  );
}

/** @returns the message, the lines that differ, the place in our code, and the error's own cause */
function describeError({ message = "", diff = "", stacks = [], cause }: SerializedError): string {
  const differences = String(diff)
    .split("\n")
    .filter((line) => /^[-+] (?!Expected$|Received$)/.test(line));
  // Vitest has mapped these frames to the sources, and has left out those of Node.js and of dependencies.
  const place = stacks.slice(0, 1).map(({ file, line }) => `at ${relative(root, file)}:${line}`);
  const inner = cause?.message === undefined ? [] : [`Caused by: ${describeError(cause)}`];
  return [message, ...differences, ...place, ...inner].join("\n");
}
