/**
 * Works out where the router could send a signal, for `--explain` and the warnings. A signal can go to a
 * mirror or to the bridge's own node. At the bridge's node, a route or `rpc` rule must export the signal's
 * target. For both paths, we call `decide` once for each node that the rules treat differently.
 */
import { anyMatches, groupPattern, intersection, nameByPattern } from "../plan/pattern.ts";
import type { Plan } from "../plan/plan.ts";
import { findName, type NameTarget, type Target } from "../plan/routes.ts";
import type { CompiledRule } from "../plan/rule.ts";
import { ANY_NODE, decide, functionExports, type Question, servingExport } from "../policy/decide.ts";
import { outcomes } from "../policy/outcomes.ts";

/** What happens to a signal between some nodes. */
export interface Case {
  /** The question for the rules. Its target is the name that the process has in the receiving cluster. */
  readonly question: Question;
  readonly rule: CompiledRule;
  /**
   * Whether a route, mirror or other entry exports the target. If not, the signal does not cross even if a
   * rule allows it.
   */
  readonly isExported: boolean;
  /**
   * The name that callers have to use (the route's `as`). It is set if the user asked about the process's
   * registered name instead.
   */
  readonly exportedAs?: string;
}

/**
 * Names whose requests a mirror handles itself instead of forwarding them, unless the clusters have full
 * trust.
 */
const NOT_MIRRORED: ReadonlySet<string> = new Set(["net_kernel", "rex"]);

/**
 * Lists everything that can happen to a signal. There is at least one case, and the first is the most
 * typical.
 */
export function casesOf(plan: Plan, asked: Question): Case[] {
  const { from, to, subject } = asked;
  // The rules cannot tell another site's nodes apart, so that site's bridge counts as the sender. For groups
  // the sender is ignored, because all nodes of a cluster see the same groups.
  const fromNode = plan.bridges.get(from) ?? (subject === "group" ? undefined : asked.fromNode);
  const question = { ...asked, fromNode, toNode: plan.bridges.get(to) ?? asked.toNode };
  let found: Case[];
  if (subject === "pid") found = casesOn(plan, question, [ANY_NODE]);
  else if (subject === "group") found = groupCases(plan, question);
  else {
    const atBridge = subject === "name" ? nameCases(plan, question) : functionCases(plan, question);
    const atMirrors = mirrorCases(plan, question, asked.toNode);
    // If a route exports the target, leave out the mirrors at which the signal is denied, to keep the answer
    // short.
    found = [...atBridge, ...atMirrors.filter(({ rule }) => atBridge.length === 0 || rule.allows)];
  }
  return found.length > 0 ? found : [{ question, rule: decide(plan, question).rule, isExported: false }];
}

/** The cases for each of `nodes` that the question covers. */
function casesOn(plan: Plan, question: Question, nodes: readonly string[]): Case[] {
  const receivers = nodes.flatMap((node) => intersection(node, question.toNode ?? ANY_NODE) ?? []);
  return receivers.flatMap((toNode) =>
    Array.from(outcomes(plan, { ...question, toNode }), ({ rule, ...between }) => ({
      question: { ...question, ...between },
      rule,
      isExported: true,
    })),
  );
}

function nameCases(plan: Plan, question: Question): Case[] {
  const { from, to, target: asked } = question;
  const exports = plan.exports.get(from)!;
  const on = ({ nodes }: NameTarget, target: string): Case[] =>
    casesOn(plan, { ...question, target }, nodes.length === 0 ? [ANY_NODE] : nodes);
  const exported = findName(exports, asked);
  const targets = exported?.targets.filter((target) => target.to === to) ?? [];
  if (exported !== undefined && targets.length > 0)
    return targets.flatMap((target) => {
      const name = exported.isPattern ? nameByPattern(exported.as, target.name, asked) : target.name;
      return name === undefined ? [] : on(target, name);
    });
  // The user may have given the process's registered name instead of its exported name, because rules use the
  // registered name.
  return exports.names.flatMap(({ targets, label }) =>
    targets
      .filter((target) => target.to === to && target.name === asked)
      .flatMap((target) => on(target, asked).map((one) => ({ ...one, exportedAs: label }))),
  );
}

/**
 * Lists the cases for a function call. Different senders can be served by different exports, so each kind of
 * sender is checked separately.
 */
function functionCases(plan: Plan, question: Question): Case[] {
  const { from, to, target: mfa } = question;
  const on = ({ to, nodes }: Target, asked: Question): Case[] => casesOn(plan, { ...asked, to }, nodes);
  const targets = functionExports(plan, from, mfa).flatMap((one) => one.targets);
  const anywhere = targets.flatMap((target) => on(target, { ...question, toNode: undefined }));
  return [...new Set(anywhere.map((one) => one.question.fromNode))].flatMap((fromNode) => {
    const casesAt = (among: readonly Target[]): Case[] =>
      among
        .flatMap((target) => (target.to === to ? on(target, { ...question, fromNode }) : []))
        .filter((one) => one.question.fromNode === fromNode);
    const served = casesAt(servingExport(plan, { ...question, fromNode })?.targets ?? []);
    return served.length > 0
      ? served
      : casesAt(targets).map((one) => ({ ...one, isExported: !one.rule.allows }));
  });
}

/**
 * Lists the cases for a signal that is sent to a mirror.
 * @param node the receiving node that the user asked about. If that node is at another site, the rules match
 * that site's bridge instead.
 */
function mirrorCases(plan: Plan, question: Question, node = ANY_NODE): Case[] {
  const { from, to, subject, target } = question;
  if (subject === "name" && NOT_MIRRORED.has(target) && !plan.rules.isTrusted(from, to)) return [];
  const mirrors = (plan.options.mirrors ?? []).filter((one) => one.from === from && one.to === to);
  const nodes = mirrors
    .flatMap((one) => one.nodes ?? [ANY_NODE])
    .flatMap((one) => intersection(one, node) ?? []);
  if (nodes.length === 0) return [];
  return casesOn(plan, { ...question, isAtMirror: true }, plan.bridges.has(to) ? [ANY_NODE] : nodes);
}

function groupCases(plan: Plan, question: Question): Case[] {
  const { from, to, fromNode = ANY_NODE, target } = question;
  const isExported = (plan.options.groups ?? []).some(
    (one) => one.from === from && one.to === to && anyMatches(one.groups.map(groupPattern), target),
  );
  if (!isExported) return [];
  return casesOn(plan, question, [ANY_NODE]).filter((one) => one.question.fromNode === fromNode);
}
