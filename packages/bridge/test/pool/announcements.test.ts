import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { stillTrue } from "../../src/pool/announcements.ts";

const group = (...names: string[]) => tuple(...["isthmus", ...names].map((name) => atom(name)));
const strict = group("strict");
const literal = group("literal", "api");
const relayed = group("relayed", "api", "charge");

it.each([
  [
    "what has not changed stays",
    [relayed, strict, literal],
    [relayed, strict, literal],
    [relayed, strict, literal],
  ],
  [
    "a function that moves to another site suspends strict",
    [strict, literal],
    [relayed, strict, literal],
    [literal],
  ],
  ["strict goes before its exceptions", [relayed, strict], [], [relayed]],
  ["a module is not literal before its names are listed", [strict], [strict, literal], [strict]],
  ["a module stops being literal before its pattern is listed", [strict, literal], [strict], [strict]],
])("while a list changes, %s", (_, before, next, kept) => {
  expect(stillTrue(before, next)).toEqual(kept);
});
