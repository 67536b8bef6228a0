import { type Atom, atom, BitString, Float, ImproperList, type Term, TermMap, tuple } from "@isthmus/etf";
import { afterAll, beforeAll, expect, it } from "vitest";
import { eachOtp } from "../../../../test/support/peers.ts";
import { formatText } from "../../src/calls/io-format.ts";
import { BEAM, type BeamPair, startBeamPair } from "./beam-pair.ts";

const chars = (text: string): number[] => Array.from(text, (char) => char.codePointAt(0) as number);

const nested = (depth: number): Term =>
  Array.from({ length: depth }).reduce<Term>((inner) => [inner, 120], []);
const DEEP = nested(1500);
const KEYS = new TermMap(Array.from({ length: 40 }, (_, n) => [n, n]));
const ORDERED: [string, Term[]][] = [
  ["~kp", [KEYS]],
  ["~Kw", [atom("reversed"), KEYS]],
];

it("prints a list of 100 000 appends", () => {
  expect(formatText("~s", [nested(100_000)])).toBe("x".repeat(100_000));
  expect(formatText("~p", [nested(100_000)])).toHaveLength(600_002);
});

/** Generates random terms and formats, which are the same in each run. */
class Random {
  #seed: number;

  /** Since OTP 26. */
  readonly hasOrder: boolean;

  constructor(seed: number, hasOrder: boolean) {
    this.hasOrder = hasOrder;
    this.#seed = seed;
  }

  below(n: number): number {
    this.#seed = (this.#seed + 0x6d2b79f5) | 0;
    let t = Math.imul(this.#seed ^ (this.#seed >>> 15), 1 | this.#seed);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return Math.floor((((t ^ (t >>> 14)) >>> 0) / 2 ** 32) * n);
  }

  one<T>(list: readonly T[]): T {
    return list[this.below(list.length)] as T;
  }

  many<T>(most: number, make: () => T): T[] {
    return Array.from({ length: this.below(most) }, make);
  }

  atom(): Atom {
    return atom(this.one(["a", "ok", "undefined", "some_longer_atom_name", "x y", "Ünï", "жук"]));
  }

  float(): Float {
    return new Float(
      Number(`${this.one(["", "-"])}${this.below(10 ** this.below(7))}e${this.below(45) - 20}`),
    );
  }

  term(depth: number): Term {
    const inner = (): Term => this.term(depth - 1);
    const leaves: readonly (() => Term)[] = [
      () => this.atom(),
      () => this.below(2e9) - 1e9,
      () => this.float(),
      () => Buffer.from(this.one(["", "hello world", "Zoë", "tab\there"])),
      () => chars("some text é").slice(0, this.below(12)),
      // Never generate a printable string here, because what counts as printable beyond Latin-1 depends on
      // the BEAM's `+pc` flag.
      () => Buffer.from([0, ...this.many(40, () => this.below(256))]),
      () => new BitString(Buffer.from([this.below(256), 128]), 1 + this.below(7)),
    ];
    const containers: readonly (() => Term)[] = [
      () => this.many(12, inner),
      () => tuple(...this.many(6, inner)),
      () => tuple(this.atom(), ...this.many(6, inner)),
      () => new TermMap(["a", "b", "c", "d"].slice(0, this.below(5)).map((key) => [atom(key), inner()])),
      () => new ImproperList([inner(), inner()], this.atom()),
    ];
    return this.one(depth > 0 ? [...leaves, ...containers, ...containers] : leaves)();
  }

  /** A format and its arguments. */
  call(): [string, Term[]] {
    const term = this.term(this.below(5));
    switch (this.below(5)) {
      case 2:
        return this.one<[string, Term[]]>([
          [this.one(["~f", "~.2f", "~.30f", "~e", "~.25e", "~g"]), [this.float()]],
          [this.one(["~3~~c", "~tc", "~c~"]), [1078]],
          [this.one(["~s", "~ts"]), [this.one([[1078], Buffer.of(233), DEEP])]],
          ...(this.hasOrder ? ORDERED : []),
        ]);
      case 0:
        return [this.one(["~P", "~W", "~tP", "~0P", "~30P", "~tW"]), [term, this.below(12)]];
      case 1: {
        const field = this.one(["", "7", "-9", "12.4", ".5", "6.2.0", "-12.3.*"]);
        const control = this.one(["s", "b", "B", "#", "f", "e", "g", "w", "c"]);
        const value =
          control === "s"
            ? this.one([chars("text"), Buffer.from("a longer text"), atom("ok")])
            : "feg".includes(control)
              ? new Float((this.below(2e6) - 1e6 + 0.5) / 10 ** this.below(9))
              : control === "c"
                ? 65 + this.below(50)
                : this.below(1e5) - 100;
        return [`~${field}${control}`, field.endsWith("*") ? [46, value] : [value]];
      }
      default:
        return [
          this.one(["~p", "~tp", "~0p", "~0tp", "~w", "~40p", "~20tp", "~lp", "a: ~p", "\n\t~tp|"]),
          [term],
        ];
    }
  }
}

eachOtp("io:format at our group leader", ({ otp, release }) => {
  let pair: BeamPair;
  beforeAll(async () => {
    pair = await startBeamPair(otp);
  });
  afterAll(() => pair?.stop());

  it("prints the same as io_lib:format for the same format and terms", async () => {
    const { erpc } = pair.node.processes;
    const random = new Random(7, release > 25);
    for (let i = 0; i < 500; i++) {
      const [format, args] = random.call();
      // the BEAM returns maps in its own order
      const sent = (await erpc.call(BEAM, "erlang", "hd", [[args]])) as Term[];
      const wanted = await erpc.call(BEAM, "io_lib", "format", [chars(format), args]).then(
        (text) => erpc.call(BEAM, "unicode", "characters_to_binary", [text]).then(String),
        () => "badarg",
      );
      let printed = "badarg";
      try {
        printed = formatText(format, sent);
      } catch {
        // compared
      }
      expect({ format, sent, printed }).toEqual({ format, sent, printed: wanted });
    }
  });
});
