// What counts as an Ecto row. test/strict/rows.test.ts has real nodes.
import { expect, it } from "vitest";
import { pattern } from "../../src/plan/pattern.ts";
import { judgeRows } from "../../src/policy/rows.ts";
import { written } from "./written-terms.ts";

const struct = (name, fields = "") => `#{'__struct__' => 'Elixir.${name}'${fields}}`;
const row = (name, fields = "") => struct(name, `, '__meta__' => loaded${fields}`);
const judge = (text) =>
  judgeRows(written(text), () => ({ entry: "orders", rows: [pattern("Elixir.Order")] }));

it.each([
  row("User"),
  `{ok, [1, ${row("User")}]}`,
  row("Order", `, user => ${row("User")}`),
  struct("Changeset", `, data => ${row("User")}`),
  `#{${row("User")} => 1}`,
])("an unlisted row is refused in %s", (text) => {
  expect(judge(text)).toEqual({ what: "rows", structs: ["Elixir.User"], entry: "orders" });
});

it.each([
  row("Order"),
  row("Order", ", format => lambda"),
  row("Order", `, price => ${struct("Money", ", cents => 5")}`),
  `{'__meta__', ${struct("User", ", name => ada")}}`,
  struct("User", ", key => '__meta__'"),
  "#{'__meta__' => loaded, name => ada}",
  "#{'__struct__' => 7, '__meta__' => loaded}",
])("%s crosses", (text) => {
  expect(judge(text)).toBeUndefined();
});
