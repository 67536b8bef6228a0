// Decides whether every value of one build's type is also a value of another build's type. Where that is too
// hard to decide, the answer is that it does not fit.

import {
  BASIC,
  type Declarations,
  type Field,
  type Named,
  type OfKind,
  readType,
  type Type,
  tupleOf,
  unionOf,
} from "./language.ts";

export interface Misfit {
  /** Where it is, such as `%Billing.Order{}.amount`. */
  readonly at: string;
  /** Whether the path starts at a struct or a named map. Many paths may lead there, so it ends there. */
  readonly isAnchored?: boolean;
  /**
   * The sender has a `value` or a `key` that the receiver does not know, or lacks a `field`, or has `moved` a
   * record's field. An `unknown` type has changed, whose values we do not know.
   */
  readonly kind: "value" | "key" | "field" | "moved" | "unknown";
  readonly text: string;
}

/** Which way values travel. */
export interface Direction {
  readonly sender: Declarations;
  readonly receiver: Declarations;
  /** A result may gain fields, but not lose optional ones. */
  readonly isResult: boolean;
}

/** The basic types that include other basic types. */
const INCLUDES = new Map([
  ["bitstring", ["binary", "nonempty_binary", "nonempty_bitstring"]],
  ["nonempty_bitstring", ["nonempty_binary"]],
  ["binary", ["nonempty_binary"]],
]);
const IOLIST = readType("[byte | binary | iolist]");
const STRUCT_KEY = readType(":__struct__");
/** Types that share their parts can have exponentially many paths to one change. */
const MAX_MISFITS = 100;
/** Splitting the unions in a tuple can give exponentially many tuples. */
const MAX_SPLITS = 10_000;

/** A walk through some hundred structs that refer to each other would overflow the stack. */
const MAX_DEPTH = 200;

const misfit = (kind: Misfit["kind"], text: string): Misfit[] => [{ at: "", kind, text }];

function below(step: string, misfits: readonly Misfit[]): Misfit[] {
  return misfits.map((one) => (one.isAnchored ? one : { ...one, at: step + one.at }));
}

export function fewest<Item>(lists: readonly (readonly Item[])[]): readonly Item[] {
  return lists.reduce((best, list) => (list.length < best.length ? list : best));
}

/** Compares the types of two builds. */
export class Fitting {
  readonly #before: Declarations;
  /** The declared names that mean something else in the two builds. */
  readonly #changed: ReadonlySet<string>;
  /** A type may contain itself, so a pair is taken to fit while it is being checked. */
  readonly #verdicts = new Map<string, readonly Misfit[]>();
  /** The pairs that fit, in order. Those after a pair that fails may have relied on it. */
  readonly #fitting: string[] = [];
  /** The pairs that were too deep to check at once. They are taken to fit, and checked afterwards. */
  readonly #postponed: [sent: Type, expected: Type, way: Direction][] = [];
  #depth = 0;

  constructor(before: Declarations, now: Declarations) {
    this.#before = before;
    this.#changed = changedNames(before, now);
  }

  /** @returns the ways in which a value of `sent` may not be a value of `expected` */
  fit(sent: Type, expected: Type, way: Direction): readonly Misfit[] {
    for (;;) {
      const start = this.#fitting.length;
      const misfits = this.#fit(sent, expected, way);
      let wasRight = true;
      for (const pair of this.#postponed) if (this.#fit(...pair).length > 0) wasRight = false;
      this.#postponed.length = 0;
      if (wasRight) return misfits;

      // Misfits are remembered, so the next round gets further.
      this.#forgetSince(start);
    }
  }

  #forgetSince(start: number): void {
    for (const assumed of this.#fitting.splice(start)) this.#verdicts.delete(assumed);
  }

  #fit(sent: Type, expected: Type, way: Direction): readonly Misfit[] {
    if (sent.text === expected.text && !sent.uses.some(({ text }) => this.#changed.has(text))) return [];

    const pair = [way.sender === this.#before, way.isResult, sent.text, expected.text].join("\n");
    const known = this.#verdicts.get(pair);
    if (known !== undefined) return known;
    if (this.#depth === MAX_DEPTH) {
      this.#postponed.push([sent, expected, way]);
      return [];
    }

    const start = this.#fitting.push(pair) - 1;
    this.#verdicts.set(pair, []);
    const options = way.receiver.membersOf(expected);
    const misfits = new Map<string, Misfit>();
    this.#depth++;
    for (const member of way.sender.membersOf(sent))
      for (const one of this.#fitMember(member, options, way)) misfits.set(one.at + one.kind + one.text, one);
    this.#depth--;
    if (misfits.size === 0) return [];

    this.#forgetSince(start);
    const verdict = [...misfits.values()].slice(0, MAX_MISFITS);
    this.#verdicts.set(pair, verdict);
    return verdict;
  }

  #fitMember(sent: Type, options: readonly Type[], way: Direction): readonly Misfit[] {
    if (options.some((option) => includes(option, sent))) return [];
    if (sent.kind === "range" && isCovered(sent, options)) return [];

    const tries: (readonly Misfit[])[] = [];
    for (const option of options) {
      const misfits = this.#fitParts(sent, option, way);
      if (misfits?.length === 0) return [];
      if (misfits !== undefined) tries.push(misfits);
    }

    // `{:error, :a | :b}` fits `{:error, :a} | {:error, :b}`.
    const isAmongTuples = sent.kind === "tuple" && options.filter(({ kind }) => kind === "tuple").length > 1;
    const split = isAmongTuples ? splitTuple(sent, way.sender) : undefined;
    if (split !== undefined) return split.flatMap((one) => this.#fitMember(one, options, way));
    if (tries.length > 0) return fewest(tries);

    const unknown = [sent, ...options].find(isUnknown);
    if (unknown !== undefined) return misfit("unknown", unknown.text);
    return misfit(
      "value",
      sent.kind === "map" && sent.struct !== undefined ? `%${sent.struct}{}` : sent.text,
    );
  }

  /** @returns undefined if the two are different things, such as tuples with different tags */
  #fitParts(sent: Type, expected: Type, way: Direction): readonly Misfit[] | undefined {
    if (sent.kind === "map" && expected.kind === "map") return this.#fitMap(sent, expected, way);
    if (sent.kind === "tuple" && expected.kind === "tuple") return this.#fitTuple(sent, expected, way);
    if (sent.kind === "name" && expected.kind === "name") return this.#fitNamed(sent, expected, way);
    if (sent.kind === "list" && expected.kind === "list")
      return below("[]", this.#fit(sent.element, expected.element, way));
    if (sent.kind.endsWith("list") && expected.text === "iolist") return this.#fit(sent, IOLIST, way);
    return undefined;
  }

  #fitNamed(sent: Named, expected: Named, way: Direction): readonly Misfit[] | undefined {
    if (sent.name !== expected.name || sent.parts.length !== expected.parts.length) return undefined;
    if (sent.name === "stream") return below("stream[]", this.#fit(sent.parts[0]!, expected.parts[0]!, way));

    // We do not know what the type does with its arguments, so they must have exactly the same values.
    const forth = { ...way, isResult: false };
    const back = { sender: way.receiver, receiver: way.sender, isResult: false };
    const isSame = (part: Type, other: Type): boolean =>
      this.#fit(part, other, forth).length === 0 && this.#fit(other, part, back).length === 0;
    return sent.parts.every((part, index) => isSame(part, expected.parts[index]!))
      ? []
      : misfit("unknown", sent.text);
  }

  #fitTuple(sent: OfKind<"tuple">, expected: OfKind<"tuple">, way: Direction): Misfit[] | undefined {
    if (sent.parts.length !== expected.parts.length) return undefined;

    const tag = sent.parts[0]?.kind === "atom" ? sent.parts[0].text : undefined;
    const misfits: Misfit[] = [];
    for (const [index, part] of sent.parts.entries()) {
      const label = sent.labels[index];
      const found = this.#fit(part, expected.parts[index]!, way);
      if (index === 0 && tag !== undefined && found.length > 0) return undefined;

      const places = sent.parts.map((_, other) => (other === index ? "*" : other === 0 ? (tag ?? "_") : "_"));
      misfits.push(...below(label ? `{${tag}, ...}.${label}` : `{${places.join(", ")}}`, found));
      if (label && expected.labels[index] !== label && expected.labels.includes(label))
        misfits.push(...below(`{${tag}, ...}`, misfit("moved", label)));
    }
    return misfits;
  }

  #fitMap(sent: OfKind<"map">, expected: OfKind<"map">, way: Direction): Misfit[] | undefined {
    if (expected.struct !== undefined && expected.struct !== sent.struct) return undefined;

    const [has, wants] = [fieldsOf(sent), fieldsOf(expected)];
    const [sentKeys, wantedKeys] = [byKey(has, way.sender), byKey(wants, way.receiver)];
    const wideKeys = (keys: Map<string, Field>): Field[] =>
      [...keys.values()].filter(({ key }) => key.kind !== "atom");
    const [sentWide, wantedWide] = [wideKeys(sentKeys), wideKeys(wantedKeys)];
    const keyFits = (key: Type, wanted: Type): boolean =>
      this.#fit(key, wanted, { ...way, isResult: false }).length === 0;
    const misfits: Misfit[] = [];

    for (const { key, required } of wants) {
      const isThere = (one: Field): boolean => one.required && keyFits(one.key, key);
      if (required && !has.some((one) => one.key.text === key.text && isThere(one)) && !has.some(isThere))
        misfits.push(...misfit("field", key.text));
    }
    for (const { key } of way.isResult ? wantedKeys.values() : [])
      if (
        key.kind === "atom" &&
        !sentKeys.has(key.text) &&
        !sentWide.some((one) => mayOverlap(one.key, key, way))
      )
        misfits.push(...misfit("field", key.text));

    for (const { key, value } of sentKeys.values()) {
      // A field with an atom as its key hides the wider keys, such as `optional(atom)`.
      const exact = key.kind === "atom" ? wantedKeys.get(key.text) : undefined;
      const candidates = key.kind === "atom" ? wantedWide : [...wantedKeys.values()];
      const isHidden = (other: Type): boolean => other.kind === "atom" && sentKeys.has(other.text);
      const fields = exact
        ? [exact]
        : candidates.filter((one) => !isHidden(one.key) && mayOverlap(key, one.key, way));
      const step = key.kind === "atom" ? `.${key.text.replace(/^:/, "")}` : `[${key.text}]`;
      for (const field of fields) misfits.push(...below(step, this.#fit(value, field.value, way)));

      if (exact !== undefined || keyFits(key, unionOf(fields.map((field) => field.key)))) continue;
      // A struct is no plain map with one more field, because it has neither `Access` nor `Enumerable`.
      if (key.text === STRUCT_KEY.text) return undefined;
      if (!way.isResult || key.kind !== "atom") misfits.push(...misfit("key", key.text));
    }

    const anchor = sent.struct === undefined ? sent.declaredAs : `%${sent.struct}{}`;
    return anchor === undefined
      ? misfits
      : below(anchor, misfits).map((one) => ({ ...one, isAnchored: true }));
  }
}

function changedNames(before: Declarations, now: Declarations): Set<string> {
  const names = new Set([...before.bodies.keys(), ...now.bodies.keys()]);
  return now.withUsers(
    names.values().filter((name) => before.bodies.get(name)?.text !== now.bodies.get(name)?.text),
  );
}

/** Whether we do not know a member's values, as for a type of OTP, or a fun with a signature. */
function isUnknown(member: Type): boolean {
  return member.kind === "name" && !BASIC.has(member.text) && member.name !== "stream";
}

/** Whether a member includes another, whatever their parts are. */
function includes(outer: Type, inner: Type): boolean {
  if (outer.kind === "atom" || outer.kind === "empty list") return outer.text === inner.text;
  if (!BASIC.has(outer.text)) return false;

  const name = inner.kind === "name" ? inner.name : inner.kind;
  return outer.text === "term" || outer.text === name || INCLUDES.get(outer.text)?.includes(name) === true;
}

function isCovered({ low, high }: OfKind<"range">, options: readonly Type[]): boolean {
  const ranges = options.filter((one) => one.kind === "range").sort((a, b) => (a.low < b.low ? -1 : 1));
  let next = low;
  for (const range of ranges) {
    if (range.low > next) return false;
    if (range.high >= high) return true;
    if (range.high >= next) next = BigInt(range.high) + 1n;
  }
  return false;
}

/** Turns a tuple into one for each alternative of its first part that has several. */
function splitTuple({ parts, labels }: OfKind<"tuple">, types: Declarations): Type[] | undefined {
  const members = parts.map((part) => types.membersOf(part));
  const index = members.findIndex(({ length }) => length > 1);
  if (index < 0 || members.reduce((count, { length }) => count * length, 1) > MAX_SPLITS) return undefined;
  return members[index]!.map((member) => tupleOf(parts.with(index, member), labels));
}

function fieldsOf({ struct, fields }: OfKind<"map">): readonly Field[] {
  return struct === undefined
    ? fields
    : [{ key: STRUCT_KEY, value: readType(struct), required: true }, ...fields];
}

/** A field for each alternative of each key. A required field wins over an optional one with its key. */
function byKey(fields: readonly Field[], types: Declarations): Map<string, Field> {
  const keys = new Map<string, Field>();
  for (const field of fields)
    for (const key of types.membersOf(field.key))
      if (field.required || !keys.has(key.text)) keys.set(key.text, { ...field, key });
  return keys;
}

/** Returns false only if the two types surely share no value. It looks `depth` levels deep. */
export function mayOverlap(sent: Type, expected: Type, way: Direction, depth = 4): boolean {
  if (depth === 0) return true;

  const inside = (part: Type, other: Type): boolean => mayOverlap(part, other, way, depth - 1);
  const overlaps = (a: Type, b: Type): boolean => {
    if (includes(a, b) || includes(b, a) || isUnknown(a) || isUnknown(b)) return true;
    if (a.kind === "range" && b.kind === "range") return a.low <= b.high && b.low <= a.high;
    if (a.kind === "list" && b.kind === "list") return inside(a.element, b.element);
    if (a.kind === "tuple" && b.kind === "tuple")
      return (
        a.parts.length === b.parts.length && a.parts.every((part, index) => inside(part, b.parts[index]!))
      );
    if (a.kind === "map" && b.kind === "map") {
      const others = fieldsOf(b).filter(({ key, required }) => required && key.kind === "atom");
      return fieldsOf(a).every(({ key, value }) =>
        others.every((other) => other.key.text !== key.text || inside(value, other.value)),
      );
    }
    return familyOf(a) !== undefined && familyOf(a) === familyOf(b);
  };
  const options = way.receiver.membersOf(expected);
  return way.sender.membersOf(sent).some((member) => options.some((option) => overlaps(member, option)));
}

/** Members of one family may share values although neither includes the other. */
function familyOf(member: Type): string | undefined {
  if (member.kind === "name") return /(?:binary|bitstring)$/.test(member.name) ? "bits" : member.name;
  return member.kind.endsWith("list") ? "iolist" : undefined;
}
