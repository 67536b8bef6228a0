// The promise: if the command says that a function is fine, every old argument fits its new spec, and every
// new result fits the old one, apart from added fields. The checker here knows only concrete values.
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { isNightly } from "../../../../test/support/nightly.ts";
import "../../../../test/support/seed.ts";
import { Builds, CLUSTERS, findingsOf, route } from "./builds.ts";

/** A string is an atom. */
type Value = string | number | { bytes: string } | { tuple: Value[] } | Value[] | Map<Value, Value>;

interface Type {
  /** @param declare declares a type, and returns its name */
  source(declare: (body: (name: string) => string) => string): string;
  samples: Value[];
  has(value: Value, mayGainFields: boolean): boolean;
}

const isAtom = (value: Value) => typeof value === "string";
const isBytes = (value: Value) => typeof value === "object" && "bytes" in value;
const partsOf = (value: Value) => (typeof value === "object" && "tuple" in value ? value.tuple : undefined);
const BYTES = { bytes: "x" };
const VALUES: Value[] = [
  ...["a", "b", "other", "true", "false", "infinity", -9, -1, 0, 1, 2, 3, 4, 255, 256, 0.5],
  ...[BYTES, { bytes: "" }, { tuple: [] }, { tuple: ["a", 1] }, [], ["a"], [1], new Map()],
  ...[new Map([["a", "other"]]), new Map([["b", 0.5]]), new Map([[BYTES, 1]])],
];
const leaf = (text: string, has: (value: Value) => boolean): Type => ({
  source: () => text,
  samples: VALUES.filter(has),
  has,
});
const between = (text: string, low: number, high: number) =>
  leaf(text, (value) => Number.isInteger(value) && Number(value) >= low && Number(value) <= high);

const LEAVES = [
  ...["a", "b", "true"].map((name) => leaf(name, (value) => value === name)),
  leaf("atom()", isAtom),
  leaf("boolean()", (value) => value === "true" || value === "false"),
  leaf("float()", (value) => value === 0.5),
  leaf("number()", (value) => typeof value === "number"),
  leaf("binary()", isBytes),
  leaf("nonempty_binary()", (value) => value === BYTES),
  leaf("tuple()", (value) => partsOf(value) !== undefined),
  leaf("map()", (value) => value instanceof Map),
  leaf("list()", Array.isArray),
  leaf("[]", (value) => Array.isArray(value) && value.length === 0),
  leaf("term()", () => true),
  between("integer()", -Infinity, Infinity),
  between("pos_integer()", 1, Infinity),
  between("non_neg_integer()", 0, Infinity),
  between("byte()", 0, 255),
  between("-1..1", -1, 1),
  between("2..3", 2, 3),
  between("0..3", 0, 3),
];

function union(...parts: Type[]): Type {
  return {
    source: (declare) => parts.map((part) => part.source(declare)).join(" | "),
    samples: parts.flatMap((part) => part.samples),
    has: (value, gains) => parts.some((part) => part.has(value, gains)),
  };
}

function pair(first: Type, second: Type): Type {
  return {
    source: (declare) => `{${first.source(declare)}, ${second.source(declare)}}`,
    samples: first.samples.flatMap((a) => second.samples.map((b) => ({ tuple: [a, b] }))).slice(0, 1000),
    has: (value, gains) =>
      partsOf(value)?.length === 2 &&
      [first, second].every((part, i) => part.has(partsOf(value)![i]!, gains)),
  };
}

function list(element: Type, minimum: number): Type {
  return {
    source: (declare) => `[${element.source(declare)}${minimum > 0 ? ", ..." : ""}]`,
    samples: [[], ...element.samples.map((one) => [one, element.samples[0]!])].slice(minimum),
    has: (value, gains) =>
      Array.isArray(value) && value.length >= minimum && value.every((one) => element.has(one, gains)),
  };
}

function tree(tip: Type): Type {
  const has = (value: Value, gains: boolean): boolean =>
    tip.has(value, gains) || (partsOf(value)?.length === 1 && has(partsOf(value)![0]!, gains));
  return {
    source: (declare) => declare((name) => `${tip.source(declare)} | {${name}}`),
    samples: tip.samples.flatMap((one) => [one, { tuple: [{ tuple: [one] }] }]),
    has,
  };
}

/** The leftmost field decides about a key, so the wider keys come last. */
const KEYS = [LEAVES[0]!, LEAVES[1]!, LEAVES[3]!, LEAVES[7]!];

function map(types: Type[], choice: number): Type {
  const fields = KEYS.flatMap((key, i) => {
    const mode = Math.floor(choice / 3 ** i) % 3;
    return mode === 0 || (i > 1 && mode === 2) ? [] : { key, type: types[i % 2]!, isRequired: mode === 2 };
  });
  const fieldOf = (key: Value) => fields.find((field) => field.key.has(key, false));
  const required = fields.filter(({ isRequired }) => isRequired);
  const base = required.map(({ key, type }): [Value, Value] => [key.samples[0]!, type.samples[0]!]);
  const more = ["a", "b", "other", BYTES].flatMap(
    (key) => fieldOf(key)?.type.samples.map((one) => new Map([...base, [key, one]])) ?? [],
  );
  return {
    source: (declare) =>
      `#{${fields.map(({ key, type, isRequired }) => `${key.source(declare)} ${isRequired ? ":=" : "=>"} ${type.source(declare)}`)}}`,
    samples: [new Map(base), ...more],
    has: (value, gains) =>
      value instanceof Map &&
      required.every(({ key }) => value.has(key.samples[0]!)) &&
      [...value].every(([key, one]) => fieldOf(key)?.type.has(one, gains) ?? (gains && isAtom(key))),
  };
}

/** Builds a type from a list of choices, so that changing one choice gives a similar type. */
function typeOf(choices: number[], depth = 2, at = 0): Type {
  const choice = choices[at]!;
  const rest = Math.floor(choice / 8);
  const [first, second] = [1, 2].map((child) => () => typeOf(choices, depth - 1, 2 * at + child));
  if (depth === 0 || choice % 8 === 0) return LEAVES[rest % LEAVES.length]!;
  if (choice % 8 <= 2) return union(first!(), second!());
  if (choice % 8 === 3) return pair(first!(), second!());
  if (choice % 8 === 4) return list(first!(), rest % 2);
  return choice % 8 === 5 ? tree(first!()) : map([first!(), second!()], rest);
}

type Spec = { argument: Type; result: Type }[];

const choice = fc.noBias(fc.nat(100_000));
const CHOICES = 7;
/** A spec with one or two clauses, and a similar one. */
const specs = fc
  .tuple(
    fc.array(choice, { minLength: 4 * CHOICES, maxLength: 4 * CHOICES }),
    fc.array(fc.tuple(choice, choice), { minLength: 1, maxLength: 3 }),
    fc.constantFrom([1, 1], [1, 1], [1, 1], [1, 2], [2, 1], [2, 2]),
  )
  .map(([before, changes, counts]) => {
    const now = changes.reduce((all, [at, to]) => all.with(at % (2 * CHOICES * counts[1]), to), before);
    return [before, now].map((choices, build): Spec => {
      const type = (index: number) => typeOf(choices.slice(index * CHOICES));
      return [0, 2]
        .slice(0, counts[build])
        .map((index) => ({ argument: type(index), result: type(index + 1) }));
    }) as [Spec, Spec];
  });

function moduleOf(all: Spec[]): string {
  const forms = all.flatMap((spec, index) => {
    const types: string[] = [];
    let count = 0;
    const declare = (body: (name: string) => string): string => {
      const name = `t${index}_${count++}()`;
      types.push(`-type ${name} :: ${body(name)}.`);
      return name;
    };
    const clauses = spec.map(
      ({ argument, result }) => `(${argument.source(declare)}) -> ${result.source(declare)}`,
    );
    return [...types, `-spec f${index}${clauses.join("; ")}.`, `f${index}(_) -> ok.`];
  });
  return ["-module(billing_api).", "-compile([export_all, nowarn_export_all]).", ...forms].join("\n");
}

function breaksACaller(before: Spec, now: Spec): boolean {
  const taking = (spec: Spec, value: Value) => spec.filter(({ argument }) => argument.has(value, false));
  return before
    .flatMap(({ argument }) => argument.samples)
    .some((value) => {
      const [old, reached] = [taking(before, value), taking(now, value)];
      const isExpected = (result: Value) => old.some((clause) => clause.result.has(result, true));
      return reached.length === 0 || !reached.every(({ result }) => result.samples.every(isExpected));
    });
}

it("never says that a change is fine if some value shows otherwise", { timeout: 600_000 }, async () => {
  const numRuns = isNightly ? 10_000 : 1500;
  const pairs = await fc.sample(specs, { numRuns });
  using builds = new Builds();
  builds.write("isthmus.yaml", `${CLUSTERS}routes:\n${route('"billing_api:*"')}`);
  const [before, now] = [0, 1].map((at) =>
    builds.compile(`v${at}`, "billing_api.erl", moduleOf(pairs.map((one) => one[at]!))),
  );
  expect(builds.contract(before!, "--accept")).toMatchObject({ status: 0 });

  const findings = findingsOf(builds.contract(now!).text);
  const verdicts = pairs.map(([old, next], index) => ({
    specs: [old, next].map((spec) => moduleOf([spec])),
    isFine: !findings.has(`f${index}`),
    breaks: breaksACaller(old, next),
  }));
  expect(verdicts.filter(({ isFine, breaks }) => isFine && breaks).slice(0, 3)).toEqual([]);

  // A command that refused every change would pass the check above.
  const harmless = verdicts.filter(({ specs, breaks }) => !breaks && specs[0] !== specs[1]);
  expect(harmless.length).toBeGreaterThan(numRuns / 20);
  expect(harmless.filter(({ isFine }) => isFine).length / harmless.length).toBeGreaterThan(0.8);
});
