import { HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, encode, ImproperList, Pid, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { FrameReader, type Signal } from "../../src/channel/index.ts";

const from = new Pid(atom("a@h"), 1, 0, 11);

/** A message to the name `orders` with this token. */
function withToken(token: Buffer): Signal | undefined {
  const control = encode(tuple(16, from, atom(""), atom("orders"), 0)).subarray(0, -2);
  const frame = Buffer.concat([Buffer.from([112]), control, token, encode(atom("hello"))]);
  return new FrameReader(atom("a@h"), HIDDEN_PASS_THROUGH).read(frame, 0, frame.length);
}
const encoded = (term: Term) => Buffer.from(encode(term).subarray(1));

describe("the trace token of a signal", () => {
  it.each<[string, Term, boolean]>([
    ["a small label", 17, true],
    ["a negative one", -(2 ** 27) + 1, true],
    ["a large one", 2 ** 27, false],
    ["any other term", tuple(atom("order"), 4711), false],
  ])("is available as bytes, with %s", (_name, label, small) => {
    const token = encoded(tuple(1, label, 5, from, 4));
    const { bytes, tokenStart, tokenEnd, smallLabel } = withToken(token) as Signal;
    expect(bytes.subarray(tokenStart, tokenEnd)).toEqual(token);
    expect(smallLabel).toBe(small);
  });

  it.each<[string, Term]>([
    ["[]", []],
    ["an atom", atom("have_dt_utag")],
  ])("may be %s for none", (_name, none) => {
    expect(withToken(encoded(none))?.tokenEnd).toBe(0);
  });

  // A BEAM crashes on the first of these, and does not check the others.
  it.each<[string, Term]>([
    ["an integer", 18],
    ["a list", [1, 2]],
    ["an improper list", new ImproperList([1], 2)],
    ["a binary", Buffer.from("x")],
    ["a tuple of four", tuple(1, 2, 3, from)],
    ["a tuple of six", tuple(1, 2, 3, from, 4, 5)],
    ["a sender that is no pid", tuple(1, 2, 3, 4, 5)],
    ["a serial that is no integer", tuple(1, 2, from, from, 5)],
    ["flags beyond a word", tuple(2n ** 70n, 2, 3, from, 5)],
  ])("is a protocol violation as %s", (_name, token) => {
    expect(() => withToken(encoded(token))).toThrow(
      expect.objectContaining({ code: expect.stringMatching(/^(CONTROL_MALFORMED|ETF_)/) }),
    );
  });

  it("is a protocol violation in an empty list, which a BEAM reads as the tail", () => {
    const hidden = Buffer.concat([Buffer.from([108, 0, 0, 0, 0]), encoded(tuple(1, 2, 3, from, 4))]);
    expect(() => withToken(hidden)).toThrow();
  });
});
