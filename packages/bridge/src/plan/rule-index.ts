/**
 * Finds the few rules that may match a signal, so that a decision does not get slower as the configuration
 * grows.
 *
 * The index is a tree with one level for each property of a {@link Lookup}. A branch groups its rules by
 * their patterns for that property. Rules without a condition on the property go under `*`. A lookup follows
 * every pattern that may match, and merges the rules in the leaves back into their original order. A branch
 * is split on first use, unless it has only a few rules.
 */
import { groupBy } from "./group-by.ts";
import { intersection } from "./pattern.ts";
import { PatternIndex } from "./pattern-index.ts";
import type { CompiledRule } from "./rule.ts";

/** The properties of a signal by which rules are indexed. */
export type Lookup = readonly [from: string, to: string, indexKey: string, toNode: string, fromNode: string];

/** A rule's patterns for each property of a {@link Lookup}. */
const LEVELS: readonly ((rule: CompiledRule) => readonly string[] | undefined)[] = [
  ({ rule }) => rule.from,
  ({ rule }) => rule.to,
  ({ indexPatterns }) => indexPatterns,
  ({ toNodes }) => toNodes?.map(({ text }) => text),
  ({ fromNodes }) => fromNodes?.map(({ text }) => text),
];

const FIRST_NODE_LEVEL = 3;
/**
 * The size limit of the cache of node patterns. A peer could otherwise fill the cache by putting a `*` into
 * its node names.
 */
const MAX_CACHED = 64;
/**
 * The largest branch that is not split further. Checking a few rules one by one is faster than another
 * lookup.
 */
const MAX_LEAF = 4;

type Leaf = readonly CompiledRule[];

/**
 * Iterates in order over the rules in several leaves. A generator would be too slow, because this runs for
 * every signal that misses the router's cache.
 */
class Candidates {
  readonly #leaves: readonly Leaf[];
  readonly #cursors: number[];

  constructor(leaves: readonly Leaf[]) {
    this.#leaves = leaves;
    this.#cursors = leaves.map(() => 0);
  }

  /** Returns the next rule in order, or undefined at the end. */
  next(): CompiledRule | undefined {
    const leaves = this.#leaves;
    const cursors = this.#cursors;
    let next: CompiledRule | undefined;
    for (let i = 0; i < leaves.length; i++) {
      const rule = leaves[i]!.at(cursors[i]!);
      if (rule !== undefined && (next === undefined || rule.position < next.position)) next = rule;
    }
    if (next === undefined) return undefined;
    // A rule with several patterns can be in several leaves.
    for (let i = 0; i < leaves.length; i++) while (leaves[i]!.at(cursors[i]!) === next) cursors[i]!++;
    return next;
  }
}

/** An index of rules. Each branch of the index is itself a `RuleIndex`. */
export class RuleIndex {
  readonly #rules: readonly CompiledRule[];
  readonly #level: number;
  #branches: PatternIndex<readonly [pattern: string, branch: RuleIndex]> | undefined;
  /**
   * A cache keyed by node pattern. Each value holds the rules that apply to at least one node matching the
   * pattern.
   */
  #overlapping: Map<string, RuleIndex> | undefined;

  /** Caches the last lookup, because the same lookup is usually repeated for each operation. */
  #last: { readonly lookup: Lookup; readonly hasPatterns: boolean; readonly leaves: Leaf[] } | undefined;

  /** @param rules sorted by position */
  constructor(rules: readonly CompiledRule[], level = 0) {
    this.#rules = rules;
    this.#level = level;
  }

  /**
   * Finds the rules that may match. The caller still has to check each of them.
   * @param hasPatterns whether the lookup's node names are patterns. A rule is then a candidate if it applies
   * to any matching node.
   */
  candidates(lookup: Lookup, hasPatterns = false): Candidates {
    let last = this.#last;
    if (last?.hasPatterns !== hasPatterns || last.lookup.some((value, i) => value !== lookup[i])) {
      last = { lookup, hasPatterns, leaves: [] };
      this.#collect(lookup, hasPatterns, last.leaves);
      this.#last = last;
    }
    return new Candidates(last.leaves);
  }

  #collect(lookup: Lookup, hasPatterns: boolean, leaves: Leaf[]): void {
    const value = lookup[this.#level]!;
    if (this.#rules.length <= MAX_LEAF || this.#level === LEVELS.length) leaves.push(this.#rules);
    else if (hasPatterns && this.#level >= FIRST_NODE_LEVEL && value.includes("*"))
      this.#overlap(value).#collect(lookup, hasPatterns, leaves);
    else {
      this.#branches ??= new PatternIndex(this.#split(), ([pattern]) => [pattern]);
      for (const [, branch] of this.#branches.candidates(value)) branch.#collect(lookup, hasPatterns, leaves);
    }
  }

  #overlap(nodes: string): RuleIndex {
    let branch = this.#overlapping?.get(nodes);
    if (branch !== undefined) return branch;
    const overlaps = (rule: CompiledRule): boolean =>
      LEVELS[this.#level]!(rule)?.some((text) => intersection(nodes, text) !== undefined) ?? true;
    branch = new RuleIndex(nodes === "*" ? this.#rules : this.#rules.filter(overlaps), this.#level + 1);
    if (this.#overlapping === undefined || this.#overlapping.size >= MAX_CACHED)
      this.#overlapping = new Map();
    this.#overlapping.set(nodes, branch);
    return branch;
  }

  #split(): [pattern: string, branch: RuleIndex][] {
    const byPattern = groupBy(this.#rules, (rule) => LEVELS[this.#level]!(rule) ?? ["*"]);
    return Array.from(byPattern, ([pattern, rules]) => [pattern, new RuleIndex(rules, this.#level + 1)]);
  }
}
