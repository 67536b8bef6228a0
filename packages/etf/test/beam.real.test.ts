import {
  type Atom,
  atom,
  compareTerms,
  decode,
  encode,
  equals,
  inspectTerm,
  parseTerm,
  type Term,
  TermWriter,
  type Tuple,
  tuple,
} from "@isthmus/etf";
import { type RawIdentifier, TermCopier, type TermTarget } from "@isthmus/etf/raw";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { generator, input } from "./fuzz.ts";
import { atomRefs } from "./support/agreement.ts";
import { corners, terms } from "./support/arbitraries.ts";
import { Beam } from "./support/beam.ts";
import { codeOf } from "./support/code.ts";
import { decodeVectors, encodeVectors } from "./support/vectors.ts";

// Tests the erl in PATH, and each release whose folder is set in an environment variable.
const releases = [0, 27, 29].filter(
  (release) => release === 0 || process.env[`ISTHMUS_OTP_${release}`] !== undefined,
);

describe.each(releases)("OTP %i (0: the one in PATH)", (wanted) => {
  let beam: Beam;
  let release: number;
  beforeAll(async () => {
    beam = await Beam.start(wanted);
    release = await beam.release();
  });
  afterAll(() => beam?.stop());

  /** -0.0 is 0.0 before OTP 27. */
  const arbitrary = () => terms({ negativeZero: release >= 27 });

  it("decodes our terms, and encodes those that we decode, as the same terms", async () => {
    for (const sample of [
      ...corners
        .filter((term) => release >= 27 || !Object.is((term as { value?: number }).value, -0))
        .map((term) => [term]),
      ...(await batches(arbitrary(), 40, 100)),
    ]) {
      const answer = await beam.again(encode(sample));
      const back = decode(answer) as readonly Term[];
      sample.forEach((term, index) => {
        expect(equals(back[index] as Term, term), inspectTerm(term, { maxLength: 2000 })).toBe(true);
      });
      // Our encoding is canonical, so it gives the BEAM's own bytes, with the keys in the same order.
      expect(encode(back, { otpRelease: release })).toEqual(answer);
    }
  });

  it("reads formats of older releases and compressed terms", async () => {
    for (const sample of await batches(arbitrary(), 10, 50)) {
      for (const options of [{ otpRelease: 25 }, { compressed: true }, { compressed: 9 }]) {
        const back = decode(await beam.again(encode(sample, options)));
        expect(equals(back, sample)).toBe(true);
      }
    }
  });

  it("decodes the copier's output", async () => {
    for (const sample of await batches(arbitrary(), 10, 50)) {
      // Keys that differ only in their node would become the same key.
      const terms = sample.filter((term) => codeOf(() => decode(copyOf(term))) === undefined);
      expect(terms.length).toBeGreaterThan(sample.length / 2);
      const bytes = copyOf(terms);
      expect(equals(decode(await beam.again(bytes)), decode(bytes))).toBe(true);
    }
  });

  it("accepts every copy, from any input format", async () => {
    const random = generator(release);
    const out = new TermWriter();
    const copies: Buffer[] = [];
    for (let i = 0; i < 40_000; i++) {
      const bytes = input(random);
      out.u8(131);
      const refused = codeOf(() =>
        copier.copy(bytes, 0, bytes.length, atomRefs, out, { ...TARGET, records: release >= 29 }),
      );
      if (refused === undefined) copies.push(out.take());
      else out.truncate(0);
    }
    expect(copies.length).toBeGreaterThan(5000);
    const answers = decode(await beam.takes(encode(copies))) as readonly boolean[];
    expect(copies.filter((_, index) => !answers[index]).map((copy) => copy.toString("hex"))).toEqual([]);
  });

  it("has the same order of terms", async () => {
    for (const sample of await batches(terms({ funs: false, negativeZero: release >= 27 }), 20, 60)) {
      const pairs: Tuple[] = [];
      for (const a of sample) for (const b of sample.slice(0, 20)) pairs.push(tuple(a, b));
      const answers = decode(await beam.compare(encode(pairs))) as readonly (number | Atom)[];
      pairs.forEach(({ elements: [a, b] }, index) => {
        const theirs = answers[index];
        const ours = Math.sign(compareTerms(a as Term, b as Term));
        const what = `${inspectTerm(a as Term)} and ${inspectTerm(b as Term)}`;
        if (theirs === atom("equal")) {
          expect(ours, what).toBe(0);
          expect(equals(a as Term, b as Term), what).toBe(false);
        } else {
          expect(ours, what).toBe(theirs);
          expect(equals(a as Term, b as Term), what).toBe(theirs === 0);
        }
      });
    }
  });

  it("parses the output of inspectTerm as the same term", async () => {
    for (const sample of await batches(terms({ identifiers: false, negativeZero: release >= 27 }), 10, 40)) {
      for (const term of sample) {
        const source = `${inspectTerm(term)}.`;
        expect(equals(decode(await beam.evaluate(source)), term), source).toBe(true);
        expect(equals(parseTerm(source), term), source).toBe(true);
      }
    }
  });

  it("refuses and accepts the same bytes as we do", async () => {
    const random = generator(release);
    // The vectors were recorded with odd-numbered releases.
    const listed = release - ((release + 1) % 2);
    const corpus = [
      ...encodeVectors.flatMap(({ hex, otp }) => (hex !== undefined && otp.includes(listed) ? [hex] : [])),
      ...decodeVectors.filter(({ otp }) => otp.includes(listed)).map(({ hex }) => hex),
    ]
      .map((hex) => Buffer.from(hex, "hex"))
      // the BEAM knows which node it is; compression is judged elsewhere; closures must be known to old
      // releases
      .filter(
        (bytes) =>
          bytes.length < 300 && bytes[1] !== 80 && bytes[1] !== 121 && !bytes.includes("nonode@nohost"),
      );
    const inputs: Buffer[] = [];
    for (let i = 0; i < 20_000; i++) {
      const bytes = Buffer.from(corpus[random(corpus.length)] as Buffer);
      for (let changes = 1 + random(2); changes > 0; changes--)
        bytes[1 + random(bytes.length - 1)] = random(3) === 0 ? random(256) : random(128);
      if (!crashes(bytes)) inputs.push(bytes);
    }
    const answers = decode(await beam.takes(encode(inputs))) as readonly boolean[];
    const wrong: string[] = [];
    inputs.forEach((bytes, index) => {
      const ours = codeOf(() => decode(bytes));
      const here = ours === undefined || ours === "ETF_TRAILING_BYTES";
      if (here !== answers[index] && !known(bytes, here, release))
        wrong.push(`${bytes.toString("hex")} here ${ours ?? "ok"}`);
    });
    expect(wrong).toEqual([]);
  });
});

/** Input that must not be sent to a BEAM, at any position in a term. */
function crashes(bytes: Buffer): boolean {
  return bytes.includes(112) || bytes.includes(113) || bytes.includes(Buffer.from([90, 0, 0]));
}

const EMPTY_BITS = Buffer.from([77, 0, 0, 0, 0, 0]);

/**
 * Where this codec and the BEAM differ on purpose: native records are new in OTP 29; BEAMs take two tags from
 * outside (73, 75: numbers in their own atom table) that only mean something inside of a node; and releases
 * before 27 take an empty bit string.
 */
function known(bytes: Buffer, here: boolean, release: number): boolean {
  if (!here) return bytes.includes(73) || bytes.includes(75) || (release < 27 && bytes.includes(EMPTY_BITS));
  return release < 29 && bytes.includes(67);
}

const BRIDGE = atom("bridge@127.0.0.1");
const TARGET: TermTarget = { node: atom("beam@127.0.0.1"), wide: true, records: false };
/** Gives all pids, ports and references the same node. */
const copier = new TermCopier({
  translate(identifier: RawIdentifier) {
    identifier.node = BRIDGE;
    identifier.creation = 4711;
  },
});

function copyOf(term: Term): Buffer {
  const bytes = encode(term);
  const writer = new TermWriter();
  writer.u8(131);
  copier.copy(bytes, 1, bytes.length, undefined, writer, TARGET);
  return writer.take();
}

async function batches(arbitrary: fc.Arbitrary<Term>, count: number, size: number): Promise<Term[][]> {
  const all = await fc.sample(arbitrary, { numRuns: count * size, seed: 4711 });
  return Array.from({ length: count }, (_, index) => all.slice(index * size, (index + 1) * size));
}
