/**
 * Answers a question for many nodes at once, by asking `decide` about one example of each kind of node that the rules tell apart.
 * A pattern is its own best example: as a node name, `billing*` matches only the patterns that cover all of `billing*`.
 */
import { intersection } from "../plan/pattern.ts";
import type { Plan } from "../plan/plan.ts";
import type { CompiledRule } from "../plan/rule.ts";
import { ANY_NODE, decide, type Question } from "./decide.ts";

/** The rule that decides for some sending and receiving nodes, which are given as names or patterns. */
export interface Outcome {
  readonly fromNode: string;
  readonly toNode: string;
  readonly rule: CompiledRule;
}

/**
 * Yields the outcomes of a question whose nodes are patterns or missing. The first is for the nodes that no rule singles out. They
 * are computed one by one, so a caller can stop when it has seen enough.
 */
export function* outcomes(plan: Plan, question: Question): Generator<Outcome> {
  const { fromNode: senders = ANY_NODE, toNode: receivers = ANY_NODE } = question;
  const examples = new Map<string, readonly [string, string]>([["", [senders, receivers]]]);
  const followed = new Set<CompiledRule>();
  // The loop also visits the examples that it adds.
  for (const [fromNode, toNode] of examples.values()) {
    const { rule, byNode } = decide(plan, { ...question, fromNode, toNode });
    yield { fromNode, toNode, rule };
    for (const other of byNode) {
      if (followed.has(other)) continue;
      followed.add(other);
      for (const sender of within(senders, other.fromNodes))
        for (const receiver of within(receivers, other.toNodes))
          if (sender !== senders || receiver !== receivers)
            examples.set(`${sender} ${receiver}`, [sender, receiver]);
    }
  }
}

/**
 * Returns the denying rule if a signal is denied on every node. If several rules are involved, it is the one
 * for nodes that no rule mentions specifically.
 */
export function deniedEverywhere(plan: Plan, question: Question): CompiledRule | undefined {
  const { rule, byNode } = decide(plan, question);
  if (rule.allows) return undefined;
  if (byNode.some(({ allows }) => allows))
    for (const outcome of outcomes(plan, question)) if (outcome.rule.allows) return undefined;
  return rule;
}

function within(nodes: string, patterns: CompiledRule["toNodes"]): string[] {
  return patterns?.flatMap(({ text }) => intersection(nodes, text) ?? []) ?? [nodes];
}
