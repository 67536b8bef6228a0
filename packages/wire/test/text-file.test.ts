import { describe, expect, it } from "vitest";
import { decodeText, invisibleCharacter } from "../src/internal.ts";

const TEXT = "name: café\nanother: łódź\n";

describe("the bytes of a text file", () => {
  it("are UTF-8, with or without a byte order mark", () => {
    for (const text of [TEXT, "", "\ufffd is a character, too"]) {
      expect(decodeText(Buffer.from(text))).toBe(text);
      expect(decodeText(Buffer.from(`\ufeff${text}`))).toBe(text);
    }
  });

  it("are not guessed", () => {
    const latin1 = Buffer.from("a: b\nname: café\n", "latin1");
    expect(decodeText(latin1)).toBeUndefined();
  });

  it("are refused in UTF-16, with and without a mark, in both orders", () => {
    for (const mark of ["", "\ufeff"]) {
      const little = Buffer.from(mark + TEXT, "utf16le");
      for (const bytes of [little, Buffer.from(little).swap16()]) expect(decodeText(bytes)).toBeUndefined();
    }
  });
});

it("an invisible character is found and named", () => {
  expect(invisibleCharacter("ab\u00a0c")).toEqual({ at: 2, shown: "a no-break space (U+00A0)" });
  expect(invisibleCharacter("a\u200b")).toEqual({ at: 1, shown: "an invisible character (U+200B)" });
  expect(invisibleCharacter("a b\tc\r\nłódź 👩‍💻")).toBeUndefined();
});
