// The corners of the search for structs that random terms rarely reach. `quick-readers.test.ts` covers the
// rest.
import { atom, type Term, TermMap, TermWriter, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { CanonicalTerm, MAX_SEARCHED_TERMS, TAG } from "../../src/policy/canonical-term.ts";
import { judgeContent } from "../../src/policy/content.ts";
import { judgeAsReleased } from "./released-content.ts";
import { copied, termOf } from "./written-terms.ts";

const [STRUCT, UNLISTED] = [atom("__struct__"), atom("Elixir.File.Stream")];
const DENIED = { what: "names", structs: [UNLISTED.text] };
const unlisted = (fields = 0): TermMap =>
  new TermMap([...Array.from({ length: fields }, (_, i): [Term, Term] => [i, i]), [STRUCT, UNLISTED]]);

function judge(out: TermWriter, check = judgeContent) {
  return check(new CanonicalTerm().start(out), out, { structs: [], funs: false });
}

describe.each([
  ["today", judgeContent],
  ["in 0.9.0", judgeAsReleased],
])("%s", (_, check) => {
  const verdict = (term: Term) => judge(copied(term).out, check);

  it.each([254, 255, 1000])("a struct with %i more fields is found", (fields) => {
    expect(verdict(unlisted(fields))).toEqual(DENIED);
  });

  it.each([255, 256, 4096, 2 ** 15, 2 ** 16, 2 ** 24])(
    "a struct behind a binary of %i bytes is found",
    (size) => {
      const term = [0, Buffer.alloc(size, TAG.NIL), unlisted()];
      expect(verdict(term)).toEqual(DENIED);

      // Unlike a copy, this has the binary in its buffer, however large it is.
      const out = new TermWriter();
      out.term(term);
      expect(judge(out, check)).toEqual(DENIED);
    },
  );

  it("only a map's key makes a struct", () => {
    for (const term of [
      tuple(STRUCT, UNLISTED),
      [STRUCT, UNLISTED, 1],
      new TermMap([
        [1, STRUCT],
        [UNLISTED, 2],
      ]),
    ])
      expect(verdict(term)).toBeUndefined();
  });

  it("a fun ends the search", () => {
    expect(verdict(termOf("{{lambda}, 1, 2}"))).toEqual({ what: "fun" });
  });
});

it("the search reads five million terms, and no more", () => {
  const verdictFor = (terms: number) => {
    // The list and the struct are four terms, and the last `[]` is the tail.
    const nils = Buffer.alloc(terms - 4, TAG.NIL);
    const out = new TermWriter();
    out.u8(TAG.LIST);
    out.u32(nils.length);
    out.term(unlisted());
    out.copy(nils, 0, nils.length);
    return judge(out);
  };
  expect(verdictFor(MAX_SEARCHED_TERMS)).toEqual(DENIED);
  expect(verdictFor(MAX_SEARCHED_TERMS + 1)).toEqual({ what: "size" });
});
