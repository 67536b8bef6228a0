/**
 * Answers a question for many nodes at once, by asking `decide` about one example of each kind of node that the rules tell apart.
 * A pattern is its own best example: as a node name, `billing*` matches only the patterns that cover all of `billing*`.
 */
import { intersection } from "../plan/pattern.ts";
import type { Plan } from "../plan/plan.ts";
import { type CompiledRule, listMatches } from "../plan/rule.ts";
import { ANY_NODE, decide, type Question, rulesForNodes } from "./decide.ts";

/** The rule that decides for some sending and receiving nodes, which are given as names or patterns. */
export interface Outcome {
  readonly fromNode: string;
  readonly toNode: string;
  readonly rule: CompiledRule;
}

/**
 * Yields the outcomes of a question whose nodes are patterns or missing. The first outcome is for the nodes that no rule mentions.
 * @param index the rules whose nodes are used as examples. By default these are all rules with a condition on nodes.
 */
export function* outcomes(plan: Plan, question: Question, index = plan.rules.forNodes): Generator<Outcome> {
  const { fromNode: senders = ANY_NODE, toNode: receivers = ANY_NODE } = question;
  // A rule after every deciding rule is never reached, so it cannot change an outcome.
  let last = decide(plan, question).rule;
  yield { fromNode: senders, toNode: receivers, rule: last };
  const asked = new Set([`${senders} ${receivers}`]);
  for (const other of rulesForNodes(plan, question, () => last, index))
    for (const fromNode of within(senders, other.fromNodes))
      for (const toNode of within(receivers, other.toNodes)) {
        if (asked.has(`${fromNode} ${toNode}`)) continue;
        asked.add(`${fromNode} ${toNode}`);
        const { rule } = decide(plan, { ...question, fromNode, toNode });
        if (rule.position > last.position) last = rule;
        yield { fromNode, toNode, rule };
      }
}

/**
 * Returns the denying rule if a signal is denied on every node. If several rules deny it, the result is the rule for nodes that no
 * rule mentions.
 */
export function deniedEverywhere(plan: Plan, question: Question): CompiledRule | undefined {
  let first: CompiledRule | undefined;
  for (const { rule } of outcomes(plan, question, plan.rules.allowsForNodes)) {
    if (rule.allows) return undefined;
    first ??= rule;
  }
  return first;
}

/** The parts of the pattern `nodes` that a rule's `patterns` match. */
function within(nodes: string, patterns: CompiledRule["toNodes"]): string[] {
  if (!nodes.includes("*")) return listMatches(patterns, nodes) ? [nodes] : [];
  return patterns?.flatMap(({ text }) => intersection(nodes, text) ?? []) ?? [nodes];
}
