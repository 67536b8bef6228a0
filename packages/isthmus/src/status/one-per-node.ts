// A node that is in trouble has several symptoms at once. It gets one entry, which mentions the others.

import type { Problem } from "../../console/overview.js";
import { headingOf, isSerious } from "../../console/words.js";
import type { Code } from "./kinds.ts";

/** The kinds that are about nodes. An earlier one says more about the cause. */
const KINDS_OF_NODES: readonly string[] = [
  "connection_bad",
  "node_silent",
  "node_missing",
  "node_crashed",
  "node_failing",
  "broadcasts_left_out",
  "node_backlog",
] satisfies Code[];
const MAX_MENTIONED = 3;

export function withOneEntryPerNode(problems: readonly Problem[]): Problem[] {
  const rank = ({ code }: Problem): number => KINDS_OF_NODES.indexOf(code);
  /** The entries that stay, each with those that it replaces. */
  const kept = new Map<Problem, Problem[]>();

  for (const one of problems.filter((problem) => rank(problem) >= 0).sort((a, b) => rank(a) - rank(b))) {
    const candidates = [...kept.keys()].filter((other) => rank(other) < rank(one) && covers(other, one));
    const entries = (one.nodes ?? []).map((node) => candidates.find(({ nodes }) => nodes?.includes(node)));
    if (entries.length === 0 || entries.includes(undefined)) kept.set(one, []);
    else kept.get(entries[0]!)!.push(one);
  }

  return problems.flatMap((one) => {
    if (rank(one) < 0) return one;
    const mentioned = kept.get(one)?.filter(isSerious).slice(0, MAX_MENTIONED);
    return mentioned === undefined ? [] : { ...one, details: [...one.details, ...mentioned.map(sentenceOf)] };
  });
}

/** Whether each bridge that has the second problem also has the first. */
export function covers({ bridges }: Problem, other: Problem): boolean {
  return bridges === undefined || other.bridges?.every((url) => bridges.includes(url)) === true;
}

function sentenceOf(problem: Problem): string {
  return problem.label === undefined ? problem.title : `The bridge ${headingOf(problem)} ${problem.title}.`;
}
