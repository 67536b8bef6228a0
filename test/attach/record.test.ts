// What the record shows for Elixir's syntax trees. A real Elixir parses the lines, and parses what we have
// printed for them.
import { execFileSync } from "node:child_process";
import { dirname, join } from "node:path";
import { decode, type Term } from "@isthmus/etf";
import { expect, it } from "vitest";
import { elixirSource } from "../../packages/bridge/src/people/record-elixir.ts";
import { TermPrinter } from "../../packages/bridge/src/people/record-terms.ts";
import { eachOtp } from "../support/peers.ts";

/** These are printed exactly as they are written. */
const SAME = String.raw`
Agent.update(Shop.Orders, fn _ -> :deleted_everything end)
from(o in Order, where: o.id == ^id and not o.paid, select: {o.id, o.total}) |> Repo.delete_all()
%User{user | name: "a \"b\"\n", roles: [:admin | rest]}
%{"key" => 1.5, 2 => [a: nil, b: true], {1, 2, 3} => -4}
(1 + 2) * 3 - (4 - 5) - 6
if x do 1 else a; b end
try do f.(1) rescue e in RuntimeError -> e.message after :ok end
for n <- 1..10//2, n > 3, into: %{} do {n, opts[:limit]} end
Enum.map(list, &(&1 + 1))
Enum.each(list, &IO.puts/1)
Enum.each([101, 102, 103], &Shop.Orders.cancel/1)
f(~c"efg", "für\0\x01 \"a\" \#{b}\n", "\xffa", "\0#{c}")
"total: #{order.total} für #{name}"
~r"a\d+"i =~ ~s/say "#{what}"/
<<size :: 8, rest :: binary>> = data
fn a, b when a > b -> a; _, b -> b end
defmodule Fix do def run(x) do @limit + x end end
:"odd name".f(:"with space", __MODULE__.Sub)
[]
"iex"
nil`
  .trim()
  .split("\n");
const EQUIVALENT = `
if(a, do: 1, else: 2) + 1
x not in [1, 2] or !y
with {:ok, a} <- f(), b = a, do: b, else: (_ -> :error)
x in 1..9//3 and (1..2//1) ++ a
a.b.c().d(1).()
[?a, 1000]
-(-1) - -x
Foo."bar baz"(1)
alias Foo.{A, B}
(a = 1; b = 2) |> f()
<<1::size(2)-unit(4), (a > b)>>
receive do after 0 -> :ok end`
  .trim()
  .split("\n");

const PARSE = `
  strip = &Macro.prewalk(&1, fn tree -> Macro.update_meta(tree, fn meta -> Keyword.take(meta, [:no_parens]) end) end)
  bare = &Macro.prewalk(&1, fn {:__block__, _, [one]} -> one; tree -> tree end)
  trees = for line <- System.argv(), do: line |> Code.string_to_quoted!() |> bare.() |> strip.()
  trees |> :erlang.term_to_binary() |> Base.encode64() |> IO.write()`;

eachOtp(
  "a syntax tree in the record",
  ({ erl }) => {
    const parse = (lines: readonly string[]): readonly Term[] => {
      const env = { ...process.env, LC_ALL: "C.UTF-8" };
      const output = execFileSync(join(dirname(erl), "elixir"), ["-e", PARSE, "--", ...lines], {
        env,
        stdio: "pipe",
      });
      return decode(Buffer.from(output.toString(), "base64")) as Term[];
    };

    it("is printed as code that means the same", () => {
      const trees = parse([...SAME, ...EQUIVALENT]);
      const printed = trees.map((tree) => elixirSource(tree, new TermPrinter()));
      expect(printed.slice(0, SAME.length)).toEqual(SAME);
      expect(parse(printed), printed.join("\n")).toEqual(trees);
    });

    it("may be very deep", () => {
      const [tree] = parse([`:first${" |> f()".repeat(2000)}`]);
      expect(elixirSource(tree!, new TermPrinter())).toContain(":first");
    });
  },
  [29],
);
