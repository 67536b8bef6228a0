import { inspect } from "node:util";
import { expect, it } from "vitest";
import { IsthmusError, isIsthmusError } from "../src/index.ts";

it("has a code, a cause and a context, and is recognized across copies of the package", () => {
  const cause = new Error("below");
  const error = new IsthmusError("SOME_CODE", "It did not work.", { cause, context: { node: "a@b" } });
  expect(error).toMatchObject({ name: "IsthmusError", code: "SOME_CODE", cause, context: { node: "a@b" } });
  expect(isIsthmusError(error)).toBe(true);
  expect(isIsthmusError(cause)).toBe(false);
  const foreign = Object.assign(new Error("x"), { [Symbol.for("@isthmus/error")]: true });
  expect(isIsthmusError(foreign)).toBe(true);
});

it("hides the insides of a term in its context when it is uncaught", () => {
  const reason = { hashA: 1, [inspect.custom]: () => "undef" };
  const error = new IsthmusError("SOME_CODE", "It did not work.", { context: { reason } });
  // Node.js prints an uncaught error with these options.
  expect(inspect(error, { customInspect: false, depth: 5 })).not.toContain("hashA");
  expect(inspect(error)).toContain("{ reason: undef }");
  expect({ ...error.context }["reason"]).toBe(reason);
});
