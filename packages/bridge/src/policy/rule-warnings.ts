/** Warnings about rules that give more access than they seem to, or that do not do what their author expects. */
import { type OptionPath, registeredName, writtenName } from "@isthmus/wire";
import { groupBy } from "../plan/group-by.ts";
import { exampleFunction } from "../plan/mfa.ts";
import { OPERATIONS } from "../plan/operations.ts";
import { isRemote, type PolicyRule } from "../plan/options.ts";
import { anyMatches, pattern } from "../plan/pattern.ts";
import { PatternIndex } from "../plan/pattern-index.ts";
import type { Plan } from "../plan/plan.ts";
import type { Report } from "../plan/problems.ts";
import { type CompiledRule, DEFAULT_OPERATIONS, type Subject } from "../plan/rule.ts";
import { directionKey } from "../plan/rules.ts";
import { isVerified } from "../plan/setup-warnings.ts";
import { casesOf } from "./cases.ts";
import { decide, type Question } from "./decide.ts";
import { findEffects } from "./effects.ts";
import { deniedEverywhere } from "./outcomes.ts";
import { warnAboutName } from "./route-warnings.ts";
import { SimilarNames } from "./similar-names.ts";

interface Direction {
  readonly from: string;
  readonly to: string;
}

/** For each kind of target, the rule key that lists such targets. */
const KEYS = { name: "names", rpc: "rpc", group: "groups", pid: "pid" } as const;

/** Reports the warnings about all rules of a plan. It yields after each rule, so that the caller can pause. */
export function* warnAboutRules(plan: Plan, warn: Report): Generator<void> {
  const directionsOf = ruleDirections(plan);
  const checkDeniedName = deniedNameCheck(plan, warn);
  for (const [i, compiled] of plan.rules.written.entries()) {
    if (compiled.isDryRun) continue;
    const rule = plan.options.policy![i]!;
    const path: OptionPath = ["policy", i];
    if (compiled.allows)
      findEffects(rule, (key, at, effect) => warn([...path, key, ...(at === undefined ? [] : [at])], effect));
    rule.names?.forEach((name, at) => {
      if (compiled.allows) warnAboutName(name, [...path, "names", at], warn);
      else checkDeniedName(compiled, name, [...path, "names", at]);
    });
    checkOrder(plan, compiled, directionsOf(compiled), path, warn);
    checkNodeConditions(plan, rule, path, warn);
    yield;
  }
}

/** The directions that have at least one route, mirror, group or exported function. */
function usedDirections({ options, exports }: Plan): Direction[] {
  const { routes, mirrors = [], groups = [] } = options;
  const functions = [...exports].flatMap(([from, one]) =>
    one.functions.map(({ targets }) => ({ from, to: targets[0]!.to })),
  );
  const all: Direction[] = [...routes, ...mirrors, ...groups, ...functions];
  return [...new Map(all.map(({ from, to }) => [directionKey(from, to), { from, to }])).values()];
}

/** Returns a function that lists the directions (pairs of `from` and `to`) that a rule applies to. Unused directions are left out. */
function ruleDirections(plan: Plan): (rule: CompiledRule) => readonly Direction[] {
  const used = usedDirections(plan);
  const indexed = (all: readonly Direction[]) => ({
    all,
    byFrom: groupBy(all, ({ from }) => [from]),
    byTo: groupBy(all, ({ to }) => [to]),
  });
  const oneWay = indexed(used);
  // A pid rule also applies in the reverse direction, because pids cross in both directions.
  const bothWays = indexed([...used, ...used.map(({ from, to }) => ({ from: to, to: from }))]);
  return (rule) => {
    const { all, byFrom, byTo } = rule.subject === "pid" ? bothWays : oneWay;
    const { from, to } = rule.rule;
    if (from === undefined && to === undefined) return all;
    const sending = from?.map((id) => byFrom.get(id) ?? []) ?? [all];
    const receiving = to?.map((id) => byTo.get(id) ?? []) ?? [all];
    const size = (lists: readonly (readonly Direction[])[]): number =>
      lists.reduce((sum, { length }) => sum + length, 0);
    const fewer = size(sending) <= size(receiving) ? sending : receiving;
    return fewer.flatMap((list) => list.filter((one) => rule.between(one.from, one.to)));
  };
}

/** Warns if a rule never takes effect for one of its targets, because earlier rules always decide the opposite. */
function checkOrder(
  plan: Plan,
  rule: CompiledRule,
  directions: readonly Direction[],
  path: OptionPath,
  warn: Report,
): void {
  const { subject } = rule;
  if (subject === undefined) return;
  // Test each pattern's text as if it were a name. If an earlier rule matches that text, it matches every name that the pattern covers.
  const targets =
    subject === "pid"
      ? [""]
      : subject === "rpc"
        ? rule.functions.map(exampleFunction)
        : rule.targets.map(({ text }) => text);
  targets.forEach((target, at) => {
    const earlier = overruledBy(plan, rule, questionsFor(rule, directions, subject, target));
    if (earlier === undefined) return;
    const fix =
      plan.rules.written[earlier.position] === earlier
        ? `The first matching rule decides, so move this rule above ${earlier.id}.`
        : "No rule can restrict full trust.";
    warn(
      [...path, KEYS[subject], ...(subject === "pid" ? [] : [at])],
      `is never ${rule.allows ? "allowed" : "denied"} by this rule, because ${earlier.id} ${earlier.allows ? "allows" : "denies"} it first. ${fix}`,
    );
  });
}

/**
 * Yields a question for each signal that a rule covers. For a `deny` rule without `operations`, only the operations in
 * {@link DEFAULT_OPERATIONS} are checked. The other operations are denied by default anyway.
 */
function* questionsFor(
  rule: CompiledRule,
  directions: readonly Direction[],
  subject: Subject,
  target: string,
): Generator<Question> {
  for (const [operation, word] of OPERATIONS.entries()) {
    if (!rule.has(operation) || !(rule.rule.operations ?? DEFAULT_OPERATIONS[subject].includes(word)))
      continue;
    for (const { from, to } of directions)
      for (const sender of rule.fromNodes ?? [undefined])
        for (const receiver of rule.toNodes ?? [undefined])
          yield { from, to, fromNode: sender?.text, toNode: receiver?.text, subject, target, operation };
  }
}

/** Returns an earlier rule that overrules `rule`, but only if `rule` is overruled for every question. */
function overruledBy(
  plan: Plan,
  rule: CompiledRule,
  questions: Iterable<Question>,
): CompiledRule | undefined {
  let first: CompiledRule | undefined;
  for (const question of questions) {
    const deniesFunction = question.subject === "rpc" && !rule.allows;
    if (deniesFunction && deniedEverywhere(plan, question) !== undefined) return undefined;
    // A function runs only on the nodes that export it, so check a `deny` rule only against these nodes.
    const verdicts = deniesFunction ? casesOf(plan, question) : [decide(plan, question)];
    if (verdicts.some((one) => one.rule.allows === rule.allows)) return undefined;
    first ??= verdicts[0]!.rule;
  }
  return first;
}

/** Returns a check that compares a `deny` rule's names with the routes' names, because a misspelt name would deny nothing. */
function deniedNameCheck(
  plan: Plan,
  warn: Report,
): (rule: CompiledRule, name: string, path: OptionPath) => void {
  const exported = [...plan.exports.values()].flatMap(({ names }) =>
    names.flatMap(({ from, as, targets }) => targets.map(({ to, name }) => ({ from, to, as, name }))),
  );
  const index = new PatternIndex(exported, ({ name, as }) => [name, as]);
  const similar = new SimilarNames(exported);
  return (rule, written, path) => {
    if (written.includes("*")) return;
    const name = registeredName(written);
    const isBetween = ({ from, to }: Direction): boolean => rule.between(from, to);
    const routes = index.candidates(name).filter(isBetween);
    if (routes.some((route) => pattern(route.name).matches(name))) return;
    const renamed = routes.find(({ as }) => as === name);
    const guess = renamed?.name ?? similar.find(name, isBetween);
    if (guess === undefined) return;
    const problem =
      renamed === undefined
        ? "is not the name of any route"
        : `is the name that callers use for a route, but rules match the name that the process has in ${renamed.to}`;
    warn(path, `${problem}. Did you mean ${writtenName(guess)}?`);
  };
}

function checkNodeConditions(
  { options, bridges }: Plan,
  rule: PolicyRule,
  path: OptionPath,
  warn: Report,
): void {
  for (const [side, key] of [
    ["from", "fromNodes"],
    ["to", "toNodes"],
  ] as const) {
    const nodes = rule[key]?.map(pattern);
    const remote = rule[side]?.find((id) => bridges.has(id) && !anyMatches(nodes, bridges.get(id)!));
    if (remote !== undefined)
      warn(
        [...path, key],
        `never matches in ${remote}, because the bridge cannot tell the nodes of another site apart. Put this rule in that site's configuration.`,
      );
  }
  if (rule.fromNodes === undefined) return;
  const unproven = [...new Set(rule.from ?? Object.keys(options.clusters))].filter((id) => {
    const cluster = options.clusters[id]!;
    return !isRemote(cluster) && !(cluster.tls?.checkNames === true && isVerified(cluster));
  });
  if (unproven.length > 0)
    warn(
      [...path, "fromNodes"],
      `cannot be enforced in ${unproven.join(", ")}: anyone with the cookie can use any node name. Use tls with check_names there.`,
    );
}
