import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { BridgeOptions, PolicyRule } from "../plan/options.ts";
import type { AuditRecord } from "../traffic/denials.ts";
import { Decision } from "./decision.ts";
import { OPERATION, OPERATIONS, type Operation } from "./operation.ts";
import { CompiledRule, FUNCTION, firstFor, type Question, type Subject } from "./rule.ts";

/** Options of {@link Policy}: those of the bridge. */
export interface PolicyOptions extends Pick<BridgeOptions, "routes" | "groups" | "mirrors" | "pairs"> {
  readonly rules: readonly PolicyRule[];
  /** By name. */
  readonly clusters?: Readonly<Record<string, unknown>>;
  readonly clock: Clock;
}

/** Number of decisions of a rule. */
export interface RuleCount {
  readonly rule: string;
  /** Set for a rule that is tried: the numbers are what it would have decided. */
  readonly mode?: "log";
  readonly allowed: number;
  readonly denied: number;
}

/** Why a signal is allowed or denied. */
export interface Explanation {
  readonly decides: CompiledRule;
  /** Earlier rules, and why they do not match. */
  readonly passed: readonly { readonly rule: string; readonly why: string }[];
}

/** One decision for each of {@link OPERATIONS}. */
export type Decisions = readonly Decision[];

// the default rules, which follow those of the configuration
const PIDS = new CompiledRule("default:pids", { action: "allow", pid: true });
const REPLIES = new CompiledRule("default:replies", { action: "allow", pid: true, operations: ["reply"] });
const DENY = new CompiledRule("default:deny", { action: "deny" });

/** Limit of the cache of one direction: a peer can invent names. */
const MAX_CACHED = 65_536;

/** The compiled rules of a bridge, in their order. */
export class Policy {
  readonly #clock: Clock;
  readonly #clusters: readonly string[];
  readonly #rules: readonly CompiledRule[];
  /** The rules that allow functions on nodes of one cluster. */
  readonly #rpcRules: readonly CompiledRule[];
  /** Directions with a route, mirror or group, and their opposites. */
  readonly #connected = new Set<string>();
  readonly #trust = new Map<string, CompiledRule>();
  readonly #decisions = new Map<CompiledRule, Map<string, Decision>>();
  readonly #directions = new Map<string, DirectionPolicy>();

  /** @throws TypeError for a function pattern that cannot be used */
  constructor(options: PolicyOptions) {
    const { rules, clusters = {}, routes, groups = [], mirrors = [], pairs = [] } = options;
    this.#clock = options.clock;
    this.#clusters = Object.keys(clusters);
    this.#rules = [
      ...rules.map((rule, i) => new CompiledRule(rule.id ?? `policy[${i}]`, rule)),
      ...routes.map(({ from, to, name, nodes }, i) => {
        // at a mirror the sender chooses the node, which must be one of the route
        const isMirrored = mirrors.some((one) => one.from === from && one.to === to);
        const toNodes = isMirrored && nodes !== undefined ? { toNodes: nodes } : {};
        const rule = { action: "allow", from: [from], to: [to], names: [name], ...toNodes } as const;
        return new CompiledRule(`routes[${i}]`, rule);
      }),
      ...groups.flatMap(({ from, to, groups: patterns, presence }, i) => {
        const entry = { action: "allow", from: [from], to: [to] } as const;
        const group = new CompiledRule(`groups[${i}]`, { ...entry, groups: patterns });
        if (presence !== true) return group;
        const processes = { ...entry, names: patterns, operations: ["info"] } as const;
        return [group, new CompiledRule(`groups[${i}]`, processes)];
      }),
    ];
    this.#rpcRules = this.#rules.filter(
      ({ allows, isTried, rule: { rpc, nodes, to } }) =>
        allows && !isTried && rpc && nodes && to?.length === 1,
    );
    for (const { from, to } of [...routes, ...groups, ...mirrors])
      this.#connected.add(key(from, to)).add(key(to, from));
    pairs.forEach(({ clusters: [one, other] }, i) => {
      const everything = { operations: OPERATIONS, funs: true, records: true, trace: true };
      const rule = new CompiledRule(`pairs[${i}]`, { action: "allow", ...everything });
      this.#trust.set(key(one, other), rule).set(key(other, one), rule);
    });
  }

  /** The rules for signals from one cluster to another. */
  direction(from: string, to: string): DirectionPolicy {
    const id = key(from, to);
    let direction = this.#directions.get(id);
    if (direction === undefined) {
      const rules = this.#rulesBetween(from, to).filter((rule) => rule.between(from, to));
      const decision = (rule: CompiledRule, tried?: readonly CompiledRule[]): Decision =>
        this.#decision(rule, from, tried);
      direction = new DirectionPolicy({ from, to }, this.#trust.has(id), rules, decision);
      this.#directions.set(id, direction);
    }
    return direction;
  }

  /**
   * Finds the rule that allows a function, and with it the one cluster that runs it: a request has no target cluster. The first
   * cluster counts for which a rule allows the function, and no earlier rule denies it.
   */
  rpc(from: string, mfa: string, sender: string, operation: number): PolicyRule | undefined {
    for (const candidate of this.#rpcRules) {
      const to = candidate.rule.to![0]!;
      if (to === from) continue;
      const direction = this.direction(from, to);
      const question = { from, to, subject: "rpc", target: mfa, fromNode: sender } as const;
      if (candidate.mismatch(question) !== undefined || !candidate.has(operation)) continue;
      if (direction.trusted || direction.find(question, operation) === candidate) return candidate.rule;
    }
    return undefined;
  }

  /** The decision about the export of group members on `node` from `to` to `from`. */
  group(from: string, to: string, name: string, node: string): Decision {
    const direction = this.direction(from, to);
    return direction.decide({ from, to, subject: "group", target: name, toNode: node }, OPERATION.GROUP);
  }

  /** Any cluster whose functions `from` may run. */
  runsAt(from: string): string | undefined {
    const isFor = ({ rule }: CompiledRule): boolean =>
      (rule.from?.includes(from) ?? true) && rule.to![0] !== from;
    return this.#rpcRules.find(isFor)?.rule.to?.[0];
  }

  /** Counts a signal that no entry exports. @returns the rule that denies it in every other cluster: with it no route would help */
  countDenied(signal: AuditRecord): Pick<AuditRecord, "rule"> {
    const { cluster } = signal;
    const [first, ...others] = this.#clusters.filter((id) => id !== cluster);
    const denies = first === undefined ? undefined : this.deniedBy(signal, first);
    const rule = others.every((to) => denies && this.deniedBy(signal, to)) ? denies : undefined;
    this.#decision(rule ?? DENY, cluster).tally.denied++;
    return rule === undefined ? {} : { rule: rule.id };
  }

  /** The rule of the configuration that denies a signal to a name or function on any node of a cluster. */
  deniedBy({ cluster: from, node: fromNode, operation, target }: AuditRecord, to: string) {
    const at = OPERATIONS.indexOf(operation as Operation);
    const subject = FUNCTION.test(target) ? "rpc" : "name";
    const rules = this.direction(from, to).matching({ from, to, fromNode, subject, target });
    const rule = firstFor(rules, at);
    return rule === undefined || rule.allows || rule === DENY || rule.rule.toNodes ? undefined : rule;
  }

  /** Explains the decision about a signal. */
  explain(question: Question, operation: Operation): Explanation {
    const passed: { rule: string; why: string }[] = [];
    const at = OPERATIONS.indexOf(operation);
    for (const compiled of this.#rulesBetween(question.from, question.to)) {
      const why =
        compiled.mismatch(question) ??
        (!compiled.has(at)
          ? "other operations"
          : compiled.isTried
            ? `mode: log; enforced, it would ${compiled.rule.action} this`
            : undefined);
      if (why === undefined) return { decides: compiled, passed };
      passed.push({ rule: compiled.id, why });
    }
    throw new TypeError("default:deny must match everything");
  }

  /** The number of decisions of each rule, in the order of their first decision. */
  counts(): RuleCount[] {
    return Array.from(this.#decisions, ([{ id: rule, isTried }, byCluster]) => {
      const decisions = [...byCluster.values()];
      const sum = (of: "allowed" | "denied"): number =>
        decisions.reduce((all, one) => all + one.tally[of], 0);
      return { rule, ...(isTried && { mode: "log" }), allowed: sum("allowed"), denied: sum("denied") };
    });
  }

  /** The rules for one direction, with the default rules. */
  #rulesBetween(from: string, to: string): readonly CompiledRule[] {
    const trust = this.#trust.get(key(from, to));
    if (trust !== undefined) return [trust];
    if (this.#connected.has(key(from, to))) return [...this.#rules, PIDS, DENY];
    // replies to a cluster that may run functions here
    const hasReplies = this.#rpcRules.some((rule) => rule.between(to, from));
    return hasReplies ? [...this.#rules, REPLIES, DENY] : [...this.#rules, DENY];
  }

  /** @param tried earlier rules with `mode: log` */
  #decision(rule: CompiledRule, from: string, tried: readonly CompiledRule[] = []): Decision {
    const byCluster = this.#decisions.get(rule) ?? new Map<string, Decision>();
    let decision = byCluster.get(from);
    if (decision === undefined) {
      decision = new Decision(rule, this.#clock);
      this.#decisions.set(rule, byCluster.set(from, decision));
    }
    if (tried.length === 0) return decision;
    const trials = tried.map((one) => this.#decision(one, from));
    return new Decision(rule, this.#clock, trials, decision.tally);
  }
}

/** The cached decisions about one name, or about pids. */
interface CachedDecisions {
  readonly question: Question;
  /** The rules that match on some nodes. */
  readonly rules: readonly CompiledRule[];
  /** Undefined when the decisions depend on the nodes. */
  readonly always: Decisions | undefined;
  /** By sending and receiving node. */
  readonly byNode: Map<Atom, Map<Atom, Decisions>>;
}

/**
 * The rules for signals from one cluster to another. The decisions about each name are cached; a lookup in the cache does not
 * allocate.
 */
export class DirectionPolicy {
  /** Everything is allowed: `trust: full`. */
  readonly trusted: boolean;
  readonly #between: Pick<Question, "from" | "to">;
  readonly #rules: readonly CompiledRule[];
  readonly #decision: (rule: CompiledRule, tried?: readonly CompiledRule[]) => Decision;
  /** Indexes of the rules that list a literal name. */
  readonly #byName = new Map<string, number[]>();
  /** Indexes of the rules that may match any name. */
  readonly #forAnyName: number[] = [];
  /** The rules that are not about names. */
  readonly #unnamed: readonly CompiledRule[];
  readonly #names = new Map<Atom, CachedDecisions>();
  #pids: CachedDecisions | undefined;
  #cached = 0;

  /** Use {@link Policy.direction}. */
  constructor(
    between: Pick<Question, "from" | "to">,
    trusted: boolean,
    rules: readonly CompiledRule[],
    decision: (rule: CompiledRule, tried?: readonly CompiledRule[]) => Decision,
  ) {
    this.#between = between;
    this.trusted = trusted;
    this.#rules = rules;
    this.#decision = decision;
    this.#unnamed = rules.filter(({ rule }) => rule.names === undefined);
    rules.forEach(({ writtenNames }, i) => {
      if (writtenNames === undefined) this.#forAnyName.push(i);
      for (const name of writtenNames ?? []) {
        const known = this.#byName.get(name) ?? [];
        this.#byName.set(name, known);
        known.push(i);
      }
    });
  }

  /** The decisions about signals from the node `sender` to the registered name `name` on `node`. */
  name(name: Atom, sender: Atom, node: Atom): Decisions {
    let cached = this.#names.get(name);
    if (cached === undefined) {
      cached = this.#evaluate("name", name.text);
      this.#makeRoom();
      this.#names.set(name, cached);
    }
    return cached.always ?? this.#atNodes(cached, sender, node);
  }

  /** The decisions about signals from the node `sender` to a pid or alias of `node`. */
  pid(sender: Atom, node: Atom): Decisions {
    this.#pids ??= this.#evaluate("pid", "");
    return this.#pids.always ?? this.#atNodes(this.#pids, sender, node);
  }

  /** The decision that allows a function on one node; undefined when it is denied. */
  rpc(mfa: string, sender: string, node: string, operation: number): Decision | undefined {
    const called = { subject: "rpc", target: mfa, fromNode: sender, toNode: node } as const;
    const decision = this.decide({ ...this.#between, ...called }, operation);
    return decision.allows ? decision : undefined;
  }

  /** The decision about a question that is not about a name. */
  decide(question: Question, operation: number): Decision {
    return this.#first(this.matching(question), operation);
  }

  /** The first rule that matches a question that is not about a name. The last rule matches everything. */
  find(question: Question, operation: number): CompiledRule {
    return firstFor(this.matching(question), operation);
  }

  /** The rules that match a name, or pids, on some nodes. The last rule matches everything. */
  matching(question: Question): readonly CompiledRule[] {
    let candidates = this.#unnamed;
    if (question.subject === "name") {
      const indexes = [...(this.#byName.get(question.target) ?? []), ...this.#forAnyName];
      candidates = indexes.sort((a, b) => a - b).map((index) => this.#rules[index]!);
    }
    return candidates.filter((rule) => rule.mismatch(question) === undefined);
  }

  #evaluate(subject: Subject, target: string): CachedDecisions {
    const question = { ...this.#between, subject, target };
    const rules = this.matching(question);
    const always = rules.some((rule) => rule.byNode) ? undefined : this.#decisions(rules);
    return { question, rules, always, byNode: new Map() };
  }

  #atNodes({ question, rules, byNode }: CachedDecisions, sender: Atom, node: Atom): Decisions {
    let bySender = byNode.get(sender);
    let decisions = bySender?.get(node);
    if (decisions !== undefined) return decisions;
    const exact = { ...question, fromNode: sender.text, toNode: node.text };
    decisions = this.#decisions(rules.filter((rule) => rule.mismatch(exact) === undefined));
    this.#makeRoom();
    bySender ??= new Map();
    byNode.set(sender, bySender.set(node, decisions));
    return decisions;
  }

  #decisions(rules: readonly CompiledRule[]): Decisions {
    return OPERATIONS.map((_name, at) => this.#first(rules, at));
  }

  #first(rules: readonly CompiledRule[], operation: number): Decision {
    const decides = firstFor(rules, operation);
    const earlier = rules.slice(0, rules.indexOf(decides));
    return this.#decision(
      decides,
      earlier.filter((rule) => rule.has(operation)),
    );
  }

  #makeRoom(): void {
    if (++this.#cached <= MAX_CACHED) return;
    this.#names.clear();
    this.#pids = undefined;
    this.#cached = 1;
  }
}

function key(from: string, to: string): string {
  return JSON.stringify([from, to]);
}
