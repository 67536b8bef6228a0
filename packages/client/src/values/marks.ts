// Typed calls need to know how a value will be sent, for example as a tuple. So we add a mark to its type,
// which exists only at compile time. To keep a mark from breaking the user's own types, we hide it in three
// ways:
//
// - It is a protected member, which stays out of `keyof`, `Required` and spreads.
// - Its interface is merged with a namespace. Otherwise TypeScript would not assign it to a `Record`.
// - It has no value unless we add `Probe`, so it stays out of `Object.values` and conflicts with no other
//   mark.

declare const MADE: unique symbol;
declare const SENT: unique symbol;
declare const PROBE: unique symbol;

interface Probe {
  readonly [PROBE]: true;
}

/**
 * The two halves contradict each other unless `Owner` has the probe. A plain `never` would not do, because in
 * an optional member it counts as `undefined`, which does not fit `Record<string, string>`.
 */
type IfProbed<Owner, Mark> = { readonly isProbed: true; readonly mark: Mark } & {
  readonly isProbed: Owner extends Probe ? true : false;
};

/** Tells a typed call that a value is new, and so remembers no Elixir types. */
export interface Made<Kind> extends MadeMember<Kind> {}
export declare namespace Made {
  const merged: never;
}
declare class MadeMember<Kind> {
  protected readonly [MADE]?: IfProbed<this, Kind>;
}
interface ProbedMade<Kind> extends MadeMember<Kind>, Probe {}

/** Which helper has made a value: `tuple`, `struct`, `string keys` or `none`. */
export type MadeBy<Value> = Value & Probe extends ProbedMade<infer Kind> ? OrNone<Kind> : "none";

/**
 * The mark of `stringKeys({})`, which is the same map whichever kind of keys a spec wants. It has no member,
 * because TypeScript would otherwise refuse it for a type whose keys are all optional.
 */
// biome-ignore lint/suspicious/noExplicitAny: only `any` lets every object be assigned to this type
export type MadeEmpty = Record<PropertyKey, any>;

/** Only `any` makes the intersection with 1 include 0. */
export type IsMadeEmpty<Value> = symbol extends keyof Value
  ? 0 extends 1 & Value[keyof Value]
    ? true
    : false
  : false;

/** The mark that `Sent` adds to an argument type. */
export interface SentMark<How> extends SentMember<How> {}
export declare namespace SentMark {
  const merged: never;
}
declare class SentMember<How> {
  protected readonly [SENT]?: IfProbed<this, How>;
}
interface ProbedSent<How> extends SentMember<How>, Probe {}

/** The mark of an argument type, or `none`. */
export type HowSent<Wanted> = Wanted & Probe extends ProbedSent<infer How> ? OrNone<How> : "none";

type OrNone<Mark> = unknown extends Mark ? "none" : Mark;
