import { registeredName } from "@isthmus/wire";
import type { PolicyRule } from "../plan/options.ts";
import { type FunctionPattern, functionPattern, matchesFunction } from "./mfa.ts";
import { OPERATIONS, type Operation } from "./operation.ts";
import { anyMatches, groupPattern, type Pattern, pattern } from "./pattern.ts";
import { RESERVED_NAMES } from "./reserved-names.ts";

/** The operations of an `allow` without `operations`. */
export const DEFAULT_OPERATIONS: Readonly<Record<Subject, readonly Operation[]>> = {
  name: ["call", "cast", "info", "reply", "monitor"],
  pid: ["call", "cast", "info", "reply", "monitor", "link"],
  rpc: ["call", "cast"],
  group: ["group"],
};

const MAX_SHOWN = 5;
/** A function: `module:function/arity`. */
export const FUNCTION = /^[^\s:]+:\S+\/\d{1,3}$/;

/** What a rule applies to. */
export type Subject = "name" | "pid" | "rpc" | "group";

/** The properties of a signal that rules match, besides its operation. */
export interface Question {
  readonly from: string;
  readonly to: string;
  /** Undefined when unknown: then every pattern of nodes matches. */
  readonly fromNode?: string | undefined;
  readonly toNode?: string | undefined;
  readonly subject: Subject;
  /** The registered name, `module:function/arity`, or the name of the group. */
  readonly target: string;
}

/** A compiled rule. */
export class CompiledRule {
  readonly id: string;
  readonly rule: PolicyRule;
  readonly allows: boolean;
  /** `mode: log`: it does not decide, and what it would do is counted and logged. */
  readonly isTried: boolean;
  /** Whether it depends on the names of nodes. */
  readonly byNode: boolean;
  /** The names of a rule with literal names only; undefined when it may match any name. */
  readonly writtenNames: readonly string[] | undefined;
  /** One bit for each index of {@link OPERATIONS}. */
  readonly #operations: number;
  readonly #fromNodes: readonly Pattern[] | undefined;
  readonly #toNodes: readonly Pattern[] | undefined;
  readonly #runningNodes: readonly Pattern[] | undefined;
  readonly #names: readonly Pattern[] | undefined;
  readonly #functions: readonly FunctionPattern[] | undefined;
  readonly #groups: readonly Pattern[] | undefined;
  /** Whether it applies to everything. */
  readonly #isGeneral: boolean;

  /** @throws TypeError for an invalid function pattern */
  constructor(id: string, rule: PolicyRule) {
    this.id = id;
    this.rule = rule;
    this.allows = rule.action === "allow";
    this.isTried = rule.mode === "log";
    this.byNode = rule.fromNodes !== undefined || rule.toNodes !== undefined;
    this.#operations = operationBits(rule);
    this.#fromNodes = rule.fromNodes?.map(pattern);
    this.#toNodes = rule.toNodes?.map(pattern);
    this.#runningNodes = rule.nodes?.map(pattern);
    const written = rule.names?.map(registeredName);
    this.#names = written?.map(pattern);
    this.#groups = rule.groups?.map(groupPattern);
    this.#functions = rule.rpc?.map((text) => {
      const compiled = functionPattern(text);
      if (typeof compiled === "string") throw new TypeError(`${text} ${compiled}`);
      return compiled;
    });
    this.#isGeneral = !(rule.names ?? rule.rpc ?? rule.groups ?? rule.pid);
    const names = this.#names ?? [];
    this.writtenNames =
      this.#isGeneral || names.some(({ literal }) => !literal) ? undefined : (written ?? []);
  }

  /** Whether it applies to signals between these clusters. */
  between(from: string, to: string): boolean {
    return (this.rule.from?.includes(from) ?? true) && (this.rule.to?.includes(to) ?? true);
  }

  has(operation: number): boolean {
    return (this.#operations & (1 << operation)) !== 0;
  }

  /** Why it does not match, apart from the operation; undefined when it does. */
  mismatch({ from, to, fromNode, toNode, subject, target }: Question): string | undefined {
    if (!this.between(from, to)) return "other clusters";
    if (fromNode !== undefined && !anyMatches(this.#fromNodes, fromNode)) return "other sending nodes";
    if (toNode !== undefined && !anyMatches(this.#toNodes, toNode)) return "other receiving nodes";
    if (this.#isGeneral) return undefined;
    switch (subject) {
      case "name":
        if (this.#names === undefined) return "not about names";
        return this.#names.some((one) => this.#matchesName(one, target)) ? undefined : only(this.rule.names);
      case "pid":
        return this.rule.pid === true ? undefined : "not about pids";
      case "rpc":
        if (this.#functions === undefined) return "not about functions";
        if (!matchesFunction(this.#functions, target)) return only(this.rule.rpc);
        return toNode === undefined || anyMatches(this.#runningNodes, toNode) ? undefined : "other nodes";
      case "group":
        if (this.#groups === undefined) return "not about groups";
        return anyMatches(this.#groups, target) ? undefined : only(this.rule.groups);
    }
  }

  /** A pattern never allows a reserved name. */
  #matchesName(one: Pattern, name: string): boolean {
    return one.matches(name) && (one.literal || !this.allows || !RESERVED_NAMES.has(name));
  }
}

/** The first of these rules that decides about an operation. The last rule of a list decides about each. */
export function firstFor(rules: readonly CompiledRule[], operation: number): CompiledRule {
  return rules.find((rule) => !rule.isTried && rule.has(operation))!;
}

/** `only for orders, carts`. */
function only(patterns: readonly string[] = []): string {
  const more = patterns.length > MAX_SHOWN ? ` and ${patterns.length - MAX_SHOWN} more` : "";
  return `only for ${patterns.slice(0, MAX_SHOWN).join(", ")}${more}`;
}

function operationBits(rule: PolicyRule): number {
  const given =
    rule.operations ?? (rule.action === "deny" ? OPERATIONS : DEFAULT_OPERATIONS[subjectOf(rule)]);
  let bits = 0;
  for (const one of given) {
    const words: readonly Operation[] = one === "send" ? ["call", "cast", "info", "reply"] : [one];
    for (const word of words) bits |= 1 << OPERATIONS.indexOf(word);
  }
  return bits;
}

function subjectOf({ names, rpc, groups }: PolicyRule): Subject {
  if (names !== undefined) return "name";
  if (rpc !== undefined) return "rpc";
  return groups === undefined ? "pid" : "group";
}
