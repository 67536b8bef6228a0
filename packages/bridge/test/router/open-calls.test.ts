import { atom, Reference } from "@isthmus/etf";
import { expect, it } from "vitest";
import { isSameReference } from "../../src/router/boundary/open-calls.ts";

it("two references are the same only if all their parts are", () => {
  const reference = (words = [1, 2, 3], creation = 5, node = "a@h") =>
    new Reference(atom(node), creation, words);
  expect(isSameReference(reference(), reference())).toBe(true);
  for (const other of [
    reference([9, 2, 3]),
    reference([1, 2, 9]),
    reference([1, 2, 3, 4]),
    reference(undefined, 6),
    reference(undefined, 5, "b@h"),
  ])
    expect(isSameReference(reference(), other)).toBe(false);
});
