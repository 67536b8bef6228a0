import { parseTerm } from "@isthmus/etf";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { ExportedFunctions } from "../../src/health/exported-functions.ts";
import { Rounds } from "../../src/health/rounds.ts";
import { validFunctionPattern } from "../../src/plan/mfa.ts";

/** Looks for a function on a node that gives `answers`, and never answers anything else. */
function lookFor(text: string, answers: Record<string, string>) {
  const [clock, wanted] = [new FakeClock(), validFunctionPattern(text)];
  const rounds = new Rounds(clock);
  const watcher = {
    connection: { isBeam: true },
    runsOtp: async () => true,
    every: rounds.every.bind(rounds),
    ask: async (_: string, name: string) =>
      name in answers ? { kind: "value", value: parseTerm(answers[name]) } : new Promise(() => undefined),
  };
  const functions = new ExportedFunctions(watcher, clock, () => undefined);
  functions.want([wanted]);
  return async (ms: number, { rechecks = false } = {}) => {
    if (rechecks) functions.recheck();
    clock.advance(ms);
    await new Promise(setImmediate);
    return functions.presence(wanted);
  };
}

it.each([
  ["m:get/1", "[{get, 1}]", "present"],
  ["m:get/2", "[{get, 1}]", "missing"],
  ["m:gte/1", "[{get, 1}, junk]", "missing"],
  ["m:g*", "[{get, 1}]", "present"],
  ["m:any/1", "[{'$handle_undefined_function', 2}]", "present"],
])("%s among %s is %s", async (text, exports, expected) => {
  expect(await lookFor(text, { ensure_loaded: "{module, m}", get_module_info: exports })(0)).toBe(expected);
});

it("notices that a deployment adds or removes the function", async () => {
  const answers = { ensure_loaded: "{error, nofile}", get_module_info: "[{get, 1}]" };
  const after = lookFor("m:get/1", answers);
  expect(await after(0)).toBe("missing");
  answers.ensure_loaded = "{module, m}";
  expect(await after(5000)).toBe("present");
  answers.get_module_info = "[]";
  expect([await after(55_000), await after(5000)]).toEqual(["present", "missing"]);
});

it("finds the function at once when it is told to look again", async () => {
  const answers = { ensure_loaded: "{error, nofile}", get_module_info: "[{get, 1}]" };
  const after = lookFor("m:get/1", answers);
  expect(await after(0)).toBe("missing");
  answers.ensure_loaded = "{module, m}";
  expect([await after(0), await after(0, { rechecks: true })]).toEqual(["missing", "present"]);
});

it("takes no answer for a yes", async () => {
  const after = lookFor("m:get/1", {});
  expect([await after(0), await after(5000)]).toEqual(["asking", "present"]);
});
