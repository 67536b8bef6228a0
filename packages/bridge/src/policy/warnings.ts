import { findErrors } from "../plan/check-options.ts";
import { compilePlan } from "../plan/plan.ts";
import type { AnyCheckedOptions, OptionProblem, Report } from "../plan/problems.ts";
import { warnAboutSetup } from "../plan/setup-warnings.ts";
import { warnAboutRoutes } from "./route-warnings.ts";
import { warnAboutRules } from "./rule-warnings.ts";

/**
 * Checks the options of a bridge. Errors keep it from starting. If there are none, the result has the warnings: options that open
 * more than it seems, and probable mistakes.
 */
export function checkOptions(options: AnyCheckedOptions): OptionProblem[] {
  const problems = findErrors(options);
  if (problems.length > 0) return problems;
  const warn: Report = (path, message) => void problems.push({ path, message, severity: "warning" });
  const plan = compilePlan(options);
  warnAboutSetup(options, warn);
  warnAboutRoutes(plan, warn);
  warnAboutRules(plan, warn);
  return problems;
}
