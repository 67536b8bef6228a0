// Each form of Elixir's syntax tree, as the record prints it. In test/attach/record.test.ts, a real Elixir
// parses such output.
import { atom, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { elixirSource } from "../../src/people/record-elixir.ts";
import { TermPrinter } from "../../src/people/record-terms.ts";

const call = (name: string, ...args: Term[]) => tuple(atom(name), [], args);
const remote = (module: Term, name: string, ...args: Term[]) =>
  tuple(call(".", module, atom(name)), [], args);
const field = (of: Term, name: string) => tuple(call(".", of, atom(name)), keywords({ no_parens: true }), []);
const keywords = (pairs: Record<string, Term>) =>
  Object.entries(pairs).map(([key, value]) => tuple(atom(key), value));
const variable = (name: string) => tuple(atom(name), [], atom("nil"));
const [a, b] = [variable("a"), variable("b")];
const ORDER = call("__aliases__", atom("Shop"), atom("Order"));
const INTERPOLATED = call("::", remote(atom("Elixir.Kernel"), "to_string", a), variable("binary"));

it.each<[string, Term]>([
  ["[101, 102, 103]", [101, 102, 103]],
  [String.raw`"ü\0\x01\"\#{\n"`, Buffer.from('ü\0\x01"#{\n')],
  [String.raw`"\xffa"`, Buffer.of(255, 97)],
  ['"n: #{a}"', call("<<>>", Buffer.from("n: "), INTERPOLATED)],
  ['~r/"/i', call("sigil_r", call("<<>>", Buffer.from('"')), [105])],
  ["<<a :: 8, (a > b)>>", call("<<>>", call("::", a, 8), call(">", a, b))],
  ["{1, {2, 3}, [a: 4]}", call("{}", 1, tuple(2, 3), keywords({ a: 4 }))],
  ["%{1 => a}", call("%{}", tuple(1, a))],
  ["%Shop.Order{a | id: 1}", call("%", ORDER, call("%{}", call("|", a, keywords({ id: 1 }))))],
  ["(1 + 2) * 3", call("*", call("+", 1, 2), 3)],
  ["1 - 2 - (3 - 4)", call("-", call("-", 1, 2), call("-", 3, 4))],
  ["(a ++ b) ++ a ++ b", call("++", call("++", a, b), call("++", a, b))],
  ["not (a or b)", call("not", call("or", a, b))],
  ["1..9//2", call("..//", 1, 9, 2)],
  ["&(&1 + 1)", call("&", call("+", call("&", 1), 1))],
  ["&Shop.Order.get/1", call("&", call("/", field(ORDER, "get"), 1))],
  [
    'Shop.Order."odd name"(a.id, all: true)',
    remote(ORDER, "odd name", field(a, "id"), keywords({ all: true })),
  ],
  ["a[:id]", remote(atom("Elixir.Access"), "get", a, atom("id"))],
  ["fn a when b -> 1; b -> 2 end", call("fn", call("->", [call("when", a, b)], 1), call("->", [b], 2))],
  ["if a do 1 else a; b end", call("if", a, keywords({ do: 1, else: call("__block__", a, b) }))],
  ["{1, 2, 3, 4}", tuple(1, 2, 3, 4)],
])("prints %s", (source, tree) => {
  expect(elixirSource(tree, new TermPrinter())).toBe(source);
});

it("hides nothing in a very deep tree", () => {
  let tree: Term = atom("innermost");
  for (let i = 0; i < 5000; i++) tree = call("f", tree);
  expect(elixirSource(tree, new TermPrinter())).toContain(":innermost");
});
