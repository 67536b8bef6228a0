import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { matchesAny, type NamePattern, namePatterns } from "../src/node-names.ts";
import { accepted } from "../src/schemas.ts";

const matches = (pattern: NamePattern, name: string): boolean => matchesAny(name, [pattern]);

describe("a pattern", () => {
  it.each([
    ["shop", "shop", true],
    ["shop", "shop1", false],
    ["shop*", "shop", true],
    ["shop*", "shop1@h", true],
    ["*@10.0.0.*", "a@10.0.0.7", true],
    ["*@10.0.0.*", "a@10.0.1.7", false],
    ["*@10.0.0.?", "a@10.0.0.77", false],
    ["a*b*c", "aXbXbYc", true],
    ["a*b*c", "aXbXbY", false],
    ["a.c", "abc", false],
    ["*", "", true],
    ["?", "", false],
  ] as const)("%j says of %j: %j", (pattern, name, expected) => {
    expect(matches(pattern, name)).toBe(expected);
  });

  it("matches like an equivalent regular expression", async () => {
    const letters = (all: string) => fc.string({ unit: fc.constantFrom(...all), maxLength: 12 });
    await fc.assert(
      fc.property(letters("ab*?"), letters("ab"), (pattern, name) => {
        fc.pre(pattern !== "");
        const expression = new RegExp(`^${pattern.replaceAll("*", ".*").replaceAll("?", ".")}$`);
        expect(matches(pattern, name)).toBe(expression.test(name));
      }),
      { numRuns: 5000 },
    );
  });

  it("with many stars takes bounded time", () => {
    expect(matches(`${"*a".repeat(100)}b`, "a".repeat(255))).toBe(false);
  });

  it("can be a regular expression, whose state is ignored", () => {
    const pattern = /^shop\d$/gy;
    expect([matches(pattern, "shop1"), matches(pattern, "shop1"), matches(pattern, "shop")]).toEqual([
      true,
      true,
      false,
    ]);
  });

  it.each(["", "x".repeat(256), 7, null, {}])("cannot be %j", (value) => {
    expect(accepted(namePatterns, [value])).toBeUndefined();
  });

  it("is one of several, and without patterns every name matches", () => {
    const patterns = accepted(namePatterns, ["a*", /^b/]);
    expect([matchesAny("a1", patterns), matchesAny("b1", patterns), matchesAny("c1", patterns)]).toEqual([
      true,
      true,
      false,
    ]);
    expect(matchesAny("c1", undefined)).toBe(true);
    expect(matchesAny("c1", [])).toBe(false);
  });
});
