// Generates Elixir types, each with a value of it.
import * as fc from "fast-check";

export interface Sample {
  readonly type: string;
  readonly value: string;
}

/** What the samples refer to. */
export const DECLARATIONS = `
  defstruct [:id, :kind]
  @type t :: %__MODULE__{id: integer, kind: atom}
  @type tree(value) :: nil | {tree(value), value}
  @type by(key) :: %{optional(key) => integer}
  @type filter :: {:title, String.t()} | {:any_of, [filter]}`;

/** Each type's edge values. The guide states the exceptions, which are left out. */
const LEAVES: Readonly<Record<string, readonly string[]>> = {
  "integer()": ["0", "-7", "97", "9007199254740991"],
  "1..255": ["1", "97"],
  "-3": ["-3"],
  "float()": ["1.0", "-2.5", "1.0e300"],
  "number()": ["1", "1.0", "2.5"],
  "boolean()": ["true", "false"],
  "atom()": [":a", "nil", "true", ":undefined", "Enum"],
  "module()": ["Enum", ":lists"],
  ":a": [":a"],
  nil: ["nil"],
  "timeout()": ["5", ":infinity"],
  "mfa()": ["{Enum, :map, 2}"],
  "String.t()": ['""', '"a"', '"grüße"', '"2027-01-31"'],
  "binary()": ['"a"', "<<255>>"],
  "bitstring()": ['"a"', "<<1::3>>"],
  "<<_::3>>": ["<<1::3>>"],
  "charlist()": ["[]", '~c"a"', "[0]"],
  "nonempty_charlist()": ['~c"a"', "[0]"],
  "iodata()": ['"a"', '["a", ?b | "c"]', "[97]", "[]"],
  "maybe_improper_list(integer(), binary())": ["[1]", '[1 | "a"]'],
  "list()": ["[]", "[97]", "[:a, 1]"],
  "tuple()": ["{}", "{:ok, 1}"],
  "map()": ["%{}", "%{a: 1}", "%{{1} => 2}"],
  "keyword()": ["[]", "[a: 1, nil: 2]"],
  "term()": [":a", '"a"', "1.0", "{1}"],
  "pid()": ["self()"],
  "reference()": ["make_ref()"],
  "fun()": ["&Enum.map/2"],
  "Date.t()": ["~D[2027-01-31]"],
  "Time.t()": ["~T[12:00:00.5]"],
  "NaiveDateTime.t()": ["~N[2027-01-31 12:00:00]"],
  "DateTime.t()": ["~U[2027-01-31 12:00:00.000123Z]"],
  "%Date{}": ["~D[2027-01-31]"],
  "t()": ["%__MODULE__{id: 1, kind: nil}"],
  "%{:__struct__ => atom(), optional(atom()) => any()}": ["%__MODULE__{}"],
  "filter()": ['{:any_of, [{:title, "a"}]}'],
};

interface Values {
  readonly type: string;
  readonly values: readonly string[];
}

const pairsOf = (keys: Values, of: Values): string[] =>
  keys.values.map((key, i) => `(${key}) => ${of.values[i % of.values.length]}`);

const { type: types } = fc.letrec<{ type: Values }>((tie) => {
  const one = tie("type");
  const two = fc.tuple(one, one);
  const leaf = fc.constantFrom(...Object.entries(LEAVES).map(([type, values]) => ({ type, values })));
  const whole = (type: string, ...values: string[]): Values => ({ type, values });
  return {
    type: fc.oneof(
      { maxDepth: 2 },
      { weight: 4, arbitrary: leaf },
      two.map(([a, b]) => whole(`(${a.type} | ${b.type})`, ...a.values, ...b.values)),
      one.map(({ type, values }) => whole(`[${type}]`, "[]", `[${values}]`, `[${values[0]}]`)),
      one.map(({ type, values }) => whole(`keyword(${type})`, `[a: ${values.at(-1)}]`)),
      one.map(({ type, values }) => whole(`MapSet.t(${type})`, `MapSet.new([${values}])`)),
      one.map(({ type, values }) => whole(`tree(${type})`, "nil", `{nil, ${values.at(-1)}}`)),
      one.map((keys) => whole(`by(${keys.type})`, `%{${pairsOf(keys, whole("", "1"))}}`)),
      two.map(([a, b]) => whole(`{${a.type}, ${b.type}}`, ...a.values.map((x) => `{${x}, ${b.values[0]}}`))),
      two.map(([keys, of]) => whole(`%{optional(${keys.type}) => ${of.type}}`, `%{${pairsOf(keys, of)}}`)),
      two.map(([keys, of]) =>
        whole(
          `%{:id => ${of.type}, optional(${keys.type}) => ${of.type}}`,
          `%{${pairsOf(keys, of)}, :id => ${of.values[0]}}`,
        ),
      ),
    ),
  };
});

/** Every leaf, the keys that look alike in JavaScript, and `count` random types. */
export async function samples(seed: number, count: number): Promise<Sample[]> {
  const all: Values[] = [
    ...Object.entries(LEAVES).map(([type, values]) => ({ type, values })),
    { type: "%{optional(atom() | String.t()) => 1}", values: ['%{:a => 1, "a" => 1}'] },
    { type: "{by(String.t()), by(Date.t())}", values: ['{%{"a" => 1}, %{~D[2027-01-31] => 1}}'] },
    { type: "MapSet.t(atom() | String.t())", values: ['MapSet.new([:a, "a"])'] },
    ...(await fc.sample(types, { seed, numRuns: count })),
  ];
  return all.map(({ type, values }) => ({
    type: `[{${type}}]`,
    value: `[${values.map((one) => `{${one}}`)}]`,
  }));
}
