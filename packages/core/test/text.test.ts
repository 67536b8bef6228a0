import { atom, charlist, ImproperList, toText, tuple } from "@isthmus/core";
import { expect, it } from "vitest";

it("reads charlists, binaries and chardata", () => {
  expect(toText([50, 57])).toBe("29");
  expect(toText([])).toBe("");
  expect(toText(Buffer.from("grüße"))).toBe("grüße");
  expect(toText(new ImproperList([[0x1f600], Buffer.from("a")], Buffer.from("b")))).toBe("😀ab");
  expect(toText(Array(500_000).fill(97))).toHaveLength(500_000);
});

it("reads atoms", () => expect([atom("my app"), true].map(toText)).toEqual(["my app", "true"]));

it("writes a charlist of code points", () => expect(charlist("ü😀")).toEqual([252, 0x1f600]));

it.each([[50], [tuple(50)], [[-1]], [[1.5]], [[true]]])("refuses %o", (term) => {
  expect(() => toText(term)).toThrow(expect.objectContaining({ code: "TEXT_EXPECTED" }));
});

it("reads a character that is split between binaries, and keeps a byte order mark", () => {
  expect(toText([Buffer.of(0x67, 0x72, 0xc3), [Buffer.of(0xbc, 0x6e)]])).toBe("grün");
  expect(toText(Buffer.from("\ufeffa"))).toBe("\ufeffa");
});

it.each([[Buffer.of(0xe4)], [[Buffer.of(0xc3), 97, Buffer.of(0xbc)]]])(
  "does not guess the encoding of %o",
  (term) => {
    expect(() => toText(term)).toThrow(expect.objectContaining({ code: "TEXT_EXPECTED" }));
  },
);
