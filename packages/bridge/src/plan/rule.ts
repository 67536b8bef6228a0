import { registeredName } from "@isthmus/wire";
import { type FunctionPattern, matchesFunction, validFunctionPattern, withoutArity } from "./mfa.ts";
import { OPERATIONS, type Operation } from "./operations.ts";
import type { PolicyRule } from "./options.ts";
import { anyMatches, groupPattern, type Pattern, pattern } from "./pattern.ts";
import { narrowed } from "./pattern-index.ts";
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

/** The kinds of target that a rule can apply to. */
export type Subject = "name" | "pid" | "rpc" | "group";

/** A rule of the configuration, or one that a route, group or pair implies, prepared for matching. */
export class CompiledRule {
  readonly id: string;
  readonly rule: PolicyRule;
  /** The rule's place among all rules of the plan. A default rule has the position `Infinity`. */
  readonly position: number;
  readonly allows: boolean;
  /** `mode: log`: the rule does not decide, and what it would have done is counted and logged. */
  readonly isTried: boolean;
  /** Undefined for a rule that applies to everything. */
  readonly subject: Subject | undefined;
  /** The patterns of its names or groups, or of its functions as `module:function`. */
  readonly targets: readonly Pattern[];
  readonly functions: readonly FunctionPattern[];
  readonly fromNodes: readonly Pattern[] | undefined;
  /** `toNodes`, or the `nodes` that run its functions. */
  readonly toNodes: readonly Pattern[] | undefined;
  /** One bit for each index of {@link OPERATIONS}. */
  readonly operations: number;
  /** Set for the rule of a via route, whose name means nothing on a mirrored node. */
  readonly isBridgeOnly: boolean;

  /** @throws TypeError for an invalid function pattern */
  constructor(id: string, rule: PolicyRule, position = Infinity, isBridgeOnly = false) {
    this.id = id;
    this.rule = rule;
    this.position = position;
    this.allows = rule.action === "allow";
    this.isTried = rule.mode === "log";
    this.subject = subjectOf(rule);
    this.functions = rule.rpc?.map(validFunctionPattern) ?? [];
    this.targets =
      rule.names?.map((name) => pattern(registeredName(name))) ??
      rule.groups?.map(groupPattern) ??
      this.functions.map((one) => pattern(withoutArity(one)));
    this.fromNodes = rule.fromNodes?.map(pattern);
    this.toNodes = (rule.toNodes ?? rule.nodes)?.map(pattern);
    this.operations = operationBits(rule, this.subject);
    this.isBridgeOnly = isBridgeOnly;
  }

  /** Whether it applies to signals between these clusters. */
  between(from: string, to: string): boolean {
    return (this.rule.from?.includes(from) ?? true) && (this.rule.to?.includes(to) ?? true);
  }

  has(operation: number): boolean {
    return (this.operations & (1 << operation)) !== 0;
  }

  /** Whether it applies to a registered name, a `module:function/arity`, a group, or pids. */
  isAbout(subject: Subject, target: string): boolean {
    if (this.subject === undefined) return true;
    if (this.subject !== subject) return false;
    if (subject === "rpc")
      return matchesFunction(
        narrowed(this.functions, withoutArity, target.slice(0, target.lastIndexOf("/"))),
        target,
      );
    if (subject !== "name") return subject === "pid" || listMatches(this.targets, target);
    // A pattern never allows one of OTP's own processes.
    const needsLiteral = this.allows && RESERVED_NAMES.has(target);
    return narrowed(this.targets, textOf, target).some(
      (one) => one.matches(target) && (one.literal || !needsLiteral),
    );
  }

  /** Describes what the rule does apply to, for cases where {@link CompiledRule.isAbout} is false. */
  otherTargets(subject: Subject): string {
    if (this.subject !== subject) return `not about ${subject === "rpc" ? "function" : subject}s`;
    const written = this.rule.names ?? this.rule.rpc ?? this.rule.groups ?? [];
    const more = written.length > MAX_SHOWN ? ` and ${written.length - MAX_SHOWN} more` : "";
    return `only for ${written.slice(0, MAX_SHOWN).join(", ")}${more}`;
  }

  /** The patterns under which it is indexed. {@link indexKey} makes the matching text. */
  get indexPatterns(): string[] {
    if (this.subject === undefined) return ["*"];
    return this.subject === "pid" ? ["pid "] : this.targets.map(({ text }) => `${this.subject} ${text}`);
  }
}

/** The text under which the rules about a target are looked up. */
export function indexKey(subject: Subject, target: string): string {
  if (subject === "pid") return "pid ";
  return `${subject} ${subject === "rpc" ? target.slice(0, target.lastIndexOf("/")) : target}`;
}

/** Like `anyMatches`, but fast for the long lists that a rule can have. */
export function listMatches(patterns: readonly Pattern[] | undefined, text: string): boolean {
  return anyMatches(patterns && narrowed(patterns, textOf, text), text);
}

function textOf({ text }: Pattern): string {
  return text;
}

function operationBits({ action, operations }: PolicyRule, subject: Subject | undefined): number {
  const given = operations ?? (action === "deny" ? OPERATIONS : DEFAULT_OPERATIONS[subject ?? "pid"]);
  const words = given.flatMap((one): Operation[] =>
    one === "send" ? ["call", "cast", "info", "reply"] : [one],
  );
  // A call to a process starts with a monitor. If the monitor were denied, the caller would get `noproc` for a call that ran.
  if (action === "allow" && subject !== "rpc" && words.includes("call")) words.push("monitor");
  return words.reduce((bits, word) => bits | (1 << OPERATIONS.indexOf(word)), 0);
}

function subjectOf({ names, rpc, groups, pid }: PolicyRule): Subject | undefined {
  if (names !== undefined) return "name";
  if (rpc !== undefined) return "rpc";
  if (groups !== undefined) return "group";
  return pid === true ? "pid" : undefined;
}
