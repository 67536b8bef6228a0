/**
 * Puts all rules of a bridge in order: those of the configuration, then those that routes and groups imply, then the defaults.
 * Between two clusters with full trust, a single rule that allows everything replaces them.
 */
import { OPERATIONS } from "./operations.ts";
import type { AnyBridgeOptions, PolicyRule } from "./options.ts";
import { PatternIndex } from "./pattern-index.ts";
import { type RemoteBridges, ruleId, viaOf } from "./routes.ts";
import { CompiledRule } from "./rule.ts";

const PIDS = new CompiledRule("default:pids", { action: "allow", pid: true });
const REPLIES = new CompiledRule("default:replies", { action: "allow", pid: true, operations: ["reply"] });
/** The last rule, which matches everything. */
export const DEFAULT_DENY: CompiledRule = new CompiledRule("default:deny", { action: "deny" });

/** The rules for signals from one cluster to another. */
export interface DirectionRules {
  /** Whether the clusters have `trust: full`. */
  readonly isTrusted: boolean;
  /** Every rule in order, including those for other clusters, which an explanation mentions. */
  readonly all: readonly CompiledRule[];
  /** The rules for these two clusters, by `indexKey`. */
  readonly index: PatternIndex<CompiledRule>;
}

type Entries = Pick<AnyBridgeOptions, "routes" | "policy" | "groups" | "mirrors" | "pairs">;

/** The compiled rules of a bridge. Each direction is indexed when it is first used. */
export class Rules {
  /** The rules of the configuration, with the same indexes as in `policy`. */
  readonly written: readonly CompiledRule[];
  readonly #ordered: readonly CompiledRule[];
  /** Directions with a route, mirror or group, and their opposites. */
  readonly #connected = new Set<string>();
  readonly #trust = new Map<string, CompiledRule>();
  readonly #directions = new Map<string, DirectionRules>();

  constructor(entries: Entries, bridges: RemoteBridges) {
    const { policy = [], routes, groups = [], mirrors = [], pairs = [] } = entries;
    this.written = policy.map((rule, i) => new CompiledRule(ruleId(rule, i), atOtherSite(rule, bridges)));
    this.#ordered = [...this.written, ...routeRules(entries, bridges), ...groupRules(entries)];
    for (const { from, to } of [...routes, ...groups, ...mirrors])
      this.#connected.add(directionKey(from, to)).add(directionKey(to, from));
    pairs.forEach(({ clusters: [one, other] }, i) => {
      const everything = { operations: OPERATIONS, funs: true, records: true, trace: true };
      const rule = new CompiledRule(`pairs[${i}]`, { action: "allow", ...everything });
      this.#trust.set(directionKey(one, other), rule).set(directionKey(other, one), rule);
    });
  }

  between(from: string, to: string): DirectionRules {
    const key = directionKey(from, to);
    let direction = this.#directions.get(key);
    if (direction === undefined) {
      const trust = this.#trust.get(key);
      const all = trust === undefined ? [...this.#ordered, ...this.#defaults(from, to)] : [trust];
      const own = all.filter((rule) => rule.between(from, to));
      const index = new PatternIndex(own, (rule) => rule.indexPatterns);
      direction = { isTrusted: trust !== undefined, all, index };
      this.#directions.set(key, direction);
    }
    return direction;
  }

  #defaults(from: string, to: string): CompiledRule[] {
    if (this.#connected.has(directionKey(from, to))) return [PIDS, DEFAULT_DENY];
    // If `to` may run functions in `from`, their results have to get back.
    const hasReplies = this.written.some(
      (one) => one.allows && !one.isTried && one.rule.nodes !== undefined && one.between(to, from),
    );
    return hasReplies ? [REPLIES, DEFAULT_DENY] : [DEFAULT_DENY];
  }
}

/** A map key for the direction from one cluster to another. */
export function directionKey(from: string, to: string): string {
  return `${from.length} ${from}${to}`;
}

/** Functions of a cluster at another site are sent to that site's bridge, which checks them again by its own rules. */
function atOtherSite(rule: PolicyRule, bridges: RemoteBridges): PolicyRule {
  const bridge =
    rule.action === "allow" && rule.rpc !== undefined ? bridges.get(rule.to?.[0] ?? "") : undefined;
  return bridge === undefined ? rule : { ...rule, nodes: [bridge] };
}

function routeRules({ routes, mirrors = [] }: Entries, bridges: RemoteBridges): CompiledRule[] {
  const mirrored = new Set(mirrors.map(({ from, to }) => directionKey(from, to)));
  return routes.map((route, i) => {
    const { from, to, nodes } = route;
    const id = `routes[${i}]`;
    // At a mirror the sender chooses the node, and it must be one of the route's nodes.
    const toNodes = mirrored.has(directionKey(from, to)) && nodes !== undefined ? { toNodes: nodes } : {};
    const rule = { action: "allow", from: [from], to: [to], ...toNodes } as const;
    if (route.function !== undefined) return new CompiledRule(id, { ...rule, rpc: [route.function] });
    const isVia = viaOf(route, bridges.has(to)) !== undefined;
    return new CompiledRule(id, { ...rule, names: [isVia ? route.as! : route.name] }, isVia);
  });
}

function groupRules({ groups = [] }: Entries): CompiledRule[] {
  return groups.flatMap(({ from, to, groups: patterns, presence }, i) => {
    const rule = { action: "allow", from: [from], to: [to] } as const;
    const members = new CompiledRule(`groups[${i}]`, { ...rule, groups: patterns });
    if (presence !== true) return [members];
    return [members, new CompiledRule(`groups[${i}]`, { ...rule, names: patterns, operations: ["info"] })];
  });
}
