import { IDENTIFIER, RawIdentifier } from "@isthmus/etf/raw";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { Seal, Speck } from "../../src/identity/seal.ts";

const u32 = fc.integer({ min: 0, max: 0xffff_ffff });
const KEY = Buffer.from(Array.from({ length: 32 }, (_, i) => i * 7));

function identifier(fields: Partial<RawIdentifier>): RawIdentifier {
  return Object.assign(new RawIdentifier(), fields);
}

it("matches the test vector published by the cipher's authors", () => {
  const speck = new Speck(Buffer.from("1b1a1918131211100b0a090803020100", "hex"));
  speck.encrypt(0x3b726574, 0x7475432d);
  expect([speck.high >>> 0, speck.low >>> 0]).toEqual([0x8c6fa548, 0x454e028b]);
  speck.decrypt(0x8c6fa548, 0x454e028b);
  expect([speck.high >>> 0, speck.low >>> 0]).toEqual([0x3b726574, 0x7475432d]);
});

it("decrypts to the original, for every kind of identifier and any numbers", async () => {
  const seal = new Seal(KEY);
  await fc.assert(
    fc.property(
      fc.constantFrom(0, 1, 2),
      u32,
      u32,
      u32,
      u32,
      u32,
      u32,
      (kind, creation, high, low, first, fourth, fifth) => {
        const words = kind === IDENTIFIER.REFERENCE ? 3 + (fifth % 3) : 0;
        const one = identifier({ kind, creation, high, low, first, fourth, fifth, words });
        seal.close(one);
        seal.open(one);
        expect(one).toEqual(identifier({ kind, creation, high, low, first, fourth, fifth, words }));
      },
    ),
  );
});

it.each([
  ["another creation", { creation: 6 }, IDENTIFIER.PID],
  ["another kind", { kind: IDENTIFIER.PORT }, IDENTIFIER.PID],
  ["another number", { low: 1 }, IDENTIFIER.PID],
  ["another first word of a reference", { first: 8 }, IDENTIFIER.REFERENCE],
  ["more words of a reference", { words: 5 }, IDENTIFIER.REFERENCE],
])("decrypts to different numbers with %s", (_what, change, kind) => {
  const seal = new Seal(KEY);
  const words = kind === IDENTIFIER.REFERENCE ? 3 : 0;
  const one = identifier({ kind, creation: 5, high: 60, low: 0, first: 7, words });
  seal.close(one);
  expect([one.high, one.low]).not.toEqual([60, 0]);
  const low = (change as { low?: number }).low;
  Object.assign(one, change, low === undefined ? {} : { low: (one.low ^ low) >>> 0 });
  seal.open(one);
  expect([one.high, one.low]).not.toEqual([60, 0]);
});

it("gives different results for different keys", () => {
  const [one, other] = [identifier({ creation: 5, high: 60 }), identifier({ creation: 5, high: 60 })];
  new Seal(KEY).close(one);
  new Seal(Buffer.from(KEY).reverse()).close(other);
  expect([one.high, one.low]).not.toEqual([other.high, other.low]);
});
