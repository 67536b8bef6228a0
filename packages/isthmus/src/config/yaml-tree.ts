// Turns a YAML document into a tree in which aliases and merge keys are resolved, and every value still knows
// its position. An alias shares the subtree of its anchor, so building takes linear time. The library's own
// conversion forgets positions, and searches the whole document for each alias.
import { isAlias, isMap, isNode, isScalar, isSeq, type Scalar, type YAMLMap } from "yaml";
import { KEY_WITH_VALUE, MAX_DEPTH, TOO_DEEP, UNKNOWN_ALIAS, YamlSyntaxError } from "./yaml-syntax.ts";

/** The most values that a file may have once its aliases are expanded. */
export const MAX_VALUES = 30_000;
/**
 * A long string counts as several values towards `MAX_VALUES`, one for every `CHARACTERS_PER_VALUE`
 * characters. The reason is that the whole string is processed again for each alias that refers to it.
 */
const CHARACTERS_PER_VALUE = 32;

/** The place of a single value in the text. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface Tree {
  /** The offset of the value, or of the alias that refers to it. */
  readonly at: number;
  /** The number of values in the tree, with aliases expanded. */
  readonly size: number;
  readonly depth: number;
  /** Whether the value has a tag such as `!secret`, which only other tools understand. */
  readonly hasForeignTag: boolean;
  /** Whether there is an anchor but no value, as in an unquoted `&Billing.delete/1`. */
  readonly isOnlyAnchor?: boolean;
  readonly scalar?: (Span & { readonly value: unknown; readonly written: string }) | undefined;
  readonly items?: readonly Tree[] | undefined;
  readonly entries?: ReadonlyMap<string, { readonly keyAt: number; readonly value: Tree }> | undefined;
}

/**
 * The placeholder for a key that is itself a map or list. YAML produces such a key for an unquoted
 * `{{ template }}`.
 */
export const COMPLEX_KEY = "{...}";

export class TreeBuilder {
  /** The place of every value in the text, in order. This includes values that a merge overrides. */
  readonly spans: Span[] = [];
  readonly duplicates: { readonly at: number; readonly key: string }[] = [];
  readonly #anchors = new Map<string, Tree>();
  #merged = 0;

  /** @throws YamlSyntaxError */
  build(node: unknown, near = 0, isKey = false): Tree {
    if (!isNode(node)) return { at: near, size: 1, depth: 0, hasForeignTag: false };
    const [at, end] = node.range ?? [near, near];
    if (isAlias(node)) {
      const anchored = this.#anchors.get(node.source);
      if (anchored === undefined) throw new YamlSyntaxError(at, UNKNOWN_ALIAS);
      return { ...anchored, at };
    }
    const scalar = isScalar(node)
      ? { start: at, end, value: node.value, written: writtenAs(node) }
      : undefined;
    if (scalar !== undefined && !isKey) this.spans.push(scalar);
    const items = isSeq(node) ? node.items.map((item) => this.build(item, at)) : undefined;
    const entries = isMap(node) ? this.#entries(node, at) : undefined;
    let size = 1 + Math.floor((scalar?.written.length ?? 0) / CHARACTERS_PER_VALUE);
    let depth = 0;
    for (const child of items ?? Array.from(entries?.values() ?? [], ({ value }) => value)) {
      size += child.size;
      depth = Math.max(depth, child.depth + 1);
    }
    if (size > MAX_VALUES) throw tooMany(at);
    if (depth > MAX_DEPTH) throw new YamlSyntaxError(at, TOO_DEEP);
    const hasForeignTag = node.tag !== undefined && !node.tag.startsWith("tag:yaml.org,2002:");
    const isOnlyAnchor = node.anchor !== undefined && scalar?.value === null && at === end;
    const tree = { at, size, depth, hasForeignTag, isOnlyAnchor, scalar, items, entries };
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  /**
   * Collects a map's entries and applies merge keys (`<<`). The map's own keys override merged keys, and
   * earlier merges override later merges.
   */
  #entries(map: YAMLMap, at: number): NonNullable<Tree["entries"]> {
    const entries = new Map<string, { keyAt: number; value: Tree }>();
    const own = new Set<string>();
    for (const pair of map.items) {
      const { at: keyAt, scalar } = this.build(pair.key, at, true);
      const key = scalar?.written ?? COMPLEX_KEY;
      const glued = pair.value === null ? KEY_WITH_VALUE.exec(key)?.[0].length : undefined;
      if (glued !== undefined) this.spans.push({ start: keyAt + glued, end: scalar!.end });
      const value = this.build(pair.value, keyAt);
      if (key === "<<" && isScalar(pair.key) && pair.key.type === "PLAIN") {
        for (const source of value.items ?? [value])
          for (const [name, entry] of this.#mergeable(source))
            if (!entries.has(name)) entries.set(name, entry);
      } else if (own.has(key)) this.duplicates.push({ at: keyAt, key });
      else {
        own.add(key);
        entries.set(key, { keyAt, value });
      }
    }
    return entries;
  }

  #mergeable({ at, entries }: Tree): NonNullable<Tree["entries"]> {
    if (entries === undefined)
      throw new YamlSyntaxError(at, "A merge key (<<) needs a map, such as *defaults, or a list of maps.");
    this.#merged += entries.size;
    if (this.#merged > MAX_VALUES) throw tooMany(at);
    return entries;
  }
}

/** Returns a scalar as a string. Numbers keep their original spelling, so `1.10` does not become `1.1`. */
function writtenAs({ value, source }: Scalar): string {
  return typeof value === "string" ? value : (source ?? String(value));
}

function tooMany(at: number): YamlSyntaxError {
  const message = `With its aliases (*name) expanded, the file has more than ${MAX_VALUES} values, which is the limit.`;
  return new YamlSyntaxError(at, message);
}
