import { atom, TermWriter } from "@isthmus/etf";
import { expect, it } from "vitest";
import { AtomSearch } from "../../src/policy/atom-search.ts";

const NAMES = ["IO.Stream", "Elixir.Exception"];
const search = new AtomSearch(NAMES.map(atom), [".Stream", "Elixir.Exception"]);

function isFound(term): boolean {
  const out = new TermWriter();
  out.term(term);
  return search.mayBeIn(out);
}

it.each(NAMES)("finds %s wherever it is, in a small or a large term", (name) => {
  const offsets = Array.from({ length: 1100 }, (_, offset) => offset);
  expect(offsets.filter((offset) => !isFound([Buffer.alloc(offset), atom(name)]))).toEqual([]);
});

it("does not find a similar atom", () => {
  expect(isFound([atom("Stream"), atom("Elixir.Except")])).toBe(false);
});
