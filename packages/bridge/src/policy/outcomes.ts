/**
 * Answers a question for many nodes at once. The node patterns in the rules divide all possible nodes into
 * classes. All nodes of a class get the same verdict, so we ask `decide` about only one example of each
 * class.
 *
 * The example is the pattern's text, used as a node name. For instance, the name `billing*` stands for all
 * nodes that start with `billing`. This works because a pattern matches that name only if it matches all of
 * those nodes.
 */
import { intersection } from "../plan/pattern.ts";
import type { Plan } from "../plan/plan.ts";
import { type CompiledRule, listMatches } from "../plan/rule.ts";
import { ANY_NODE, decide, type Question, rulesForNodes } from "./decide.ts";

/** The deciding rule for signals between some nodes. Each node is a name or a pattern. */
export interface Outcome {
  readonly fromNode: string;
  readonly toNode: string;
  readonly rule: CompiledRule;
}

/**
 * Yields the outcomes of a question whose nodes are patterns or missing. The first outcome is for the nodes
 * that no rule mentions.
 * @param index the rules whose nodes are used as examples. By default these are all rules with a condition on
 * nodes.
 */
export function* outcomes(plan: Plan, question: Question, index = plan.rules.forNodes): Generator<Outcome> {
  const { fromNode: senders = ANY_NODE, toNode: receivers = ANY_NODE } = question;
  // `last` tracks how far down the rule list any decision has gone. Later rules are never reached, so they
  // cannot change an outcome.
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
 * Returns the denying rule if a signal is denied on every node. If different rules deny it on different
 * nodes, returns the rule that decides for nodes without a rule of their own.
 */
export function deniedEverywhere(plan: Plan, question: Question): CompiledRule | undefined {
  let first: CompiledRule | undefined;
  for (const { rule } of outcomes(plan, question, plan.rules.allowsForNodes)) {
    if (rule.allows) return undefined;
    first ??= rule;
  }
  return first;
}

/** Intersects the pattern `nodes` with each of a rule's `patterns`. */
function within(nodes: string, patterns: CompiledRule["toNodes"]): string[] {
  if (!nodes.includes("*")) return listMatches(patterns, nodes) ? [nodes] : [];
  return patterns?.flatMap(({ text }) => intersection(nodes, text) ?? []) ?? [nodes];
}
