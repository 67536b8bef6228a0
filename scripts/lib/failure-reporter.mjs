// A reporter for Vitest that writes why each test failed into the file that ISTHMUS_FAILURES names. Vitest's
// own JSON report leaves out differences, the errors of a suite's hooks, and unhandled errors.
import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import { root } from "./root.mjs";

export default class FailureReporter {
  /** @param {import("vitest/node").TestModule[]} modules @param {object[]} unhandledErrors */
  onTestRunEnd(modules, unhandledErrors) {
    const failed = modules.flatMap(failuresOf);
    const errors = unhandledErrors.map((error) => ({
      name: `an unhandled error in ${relative(root, error.VITEST_TEST_PATH ?? "") || "Vitest"}`,
      reason: describeError(error),
    }));
    writeFileSync(process.env.ISTHMUS_FAILURES, JSON.stringify({ failed, errors }));
  }
}

/** @param {import("vitest/node").TestModule} module */
function failuresOf(module) {
  const file = relative(root, module.moduleId);
  const parts = [
    ["the file itself", module.errors()],
    ...[...module.children.allSuites()].map((suite) => [suite.fullName, suite.errors()]),
    ...[...module.children.allTests("failed")].map((test) => [test.fullName, test.result().errors]),
  ];
  return parts
    .filter(([, errors]) => errors.length > 0)
    .map(([name, [error]]) => ({ file, name: `${file} > ${name}`, reason: describeError(error) }));
}

/** @returns {string} the message, the lines that differ, the place in our code, and the error's own cause */
function describeError({ message = "", diff = "", stacks = [], cause }) {
  const differences = diff.split("\n").filter((line) => /^[-+] (?!Expected$|Received$)/.test(line));
  // Vitest has mapped these frames to the sources, and has left out those of Node.js and of dependencies.
  const place = stacks.slice(0, 1).map(({ file, line }) => `at ${relative(root, file)}:${line}`);
  const inner = cause?.message === undefined ? [] : [`Caused by: ${describeError(cause)}`];
  return [message, ...differences, ...place, ...inner].join("\n");
}
