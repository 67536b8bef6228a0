// What the views say about each function, for the metrics. The alerts then need not judge again.

import type { Problem } from "../../console/overview.js";
import { isAboutSpeed, isSerious, keyOf } from "../../console/words.js";
import { listProblems } from "./overview.ts";
import type { Report } from "./report.ts";

/** The keys of the functions and names that have an outage, and of those that have become slow. */
export function verdictsOf(report: Report): Record<"down" | "slowed", ReadonlySet<string>> {
  const problems: readonly Problem[] = listProblems([report]).filter(isSerious);
  return {
    down: new Set(problems.flatMap(({ outages = [] }) => outages.map(keyOf))),
    slowed: new Set(problems.filter(isAboutSpeed).flatMap(({ degraded = [] }) => degraded.map(keyOf))),
  };
}
