// The promise: with or without the copier's quick pass, every input gives the same bytes, header, errors,
// counted atoms, public fields of the copier and verdict. The verdict without it comes from the strict check
// of 0.9.0.
import { isDeepStrictEqual } from "node:util";
import { atom, TermWriter } from "@isthmus/etf";
import { KnownNames, TermCopier } from "@isthmus/etf/raw";
import { expect } from "vitest";
import { QUICK_PASS_BYTES } from "../../../etf/src/raw/quick-pass.ts";
import { modulePatterns } from "../../src/plan/grants.ts";
import { CanonicalTerm } from "../../src/policy/canonical-term.ts";
import { judgeContent } from "../../src/policy/content.ts";
import { judgeAsReleased } from "./released-content.ts";
import { HEADER, StructTerms } from "./struct-terms.ts";

const ATOM_REFS = HEADER.map((text) => atom(text));
const LISTED = modulePatterns(["Shop.*"]);
const [RECEIVER, BRIDGE] = [atom("b@h"), atom("bridge@h")];
/** The term starts here, so that positions in the input and the output differ. */
const START = 3;
/** A large term in small steps would otherwise take most of the test's time. */
const MAX_INTERRUPTIONS = 30;

type Scene = ReturnType<typeof sceneOf>;

function sceneOf(terms: StructTerms) {
  terms.at = START;
  terms.message();
  if (terms.once(10)) terms.mutate(START);
  const end = terms.once(10) ? START + terms.below(terms.at - START + 1) : terms.at;
  // The bytes of the next frame follow.
  terms.map(3);

  return {
    bytes: terms.bytes,
    end,
    /** The work of one step, or 0 for a copy in one piece. */
    units: terms.once(3) ? 1 + terms.below(terms.pick([10, 300, 5000])) : 0,
    target: { node: RECEIVER, wide: true, records: terms.once(2), atomCache: !terms.once(12) },
    budget: terms.pick([undefined, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, terms.below(30)]),
    maxDepth: terms.once(10) ? 1 + terms.below(24) : undefined,
    /** Whether other copies run between two steps and inside the callbacks. */
    isInterrupted: terms.once(4),
    allowed: { structs: terms.once(10) ? undefined : LISTED, funs: terms.once(2) },
  };
}

const [other, otherOut] = [new TermCopier({ translate() {} }), new TermWriter()];
/** `{{Map}}`, with plain entries whose atoms have other numbers than in the scenes. */
const OTHER_TERM = Buffer.from([
  104,
  1,
  104,
  1,
  116,
  0,
  0,
  0,
  50,
  ...HEADER.slice(0, 50).flatMap((_, i) => [82, i, 97, i]),
]);
const OTHER_REFS = ATOM_REFS.slice(20, 70).toReversed();

function interrupt(): void {
  const { confirmed } = QUICK_PASS_BYTES;
  otherOut.truncate(0);
  const target = {
    node: RECEIVER,
    wide: true,
    records: true,
    atomCache: true,
    names: new KnownNames(() => {}),
  };
  other.copy(OTHER_TERM, 0, OTHER_TERM.length, OTHER_REFS, otherOut, target);
  QUICK_PASS_BYTES.confirmed = confirmed;
}

/** Copies and judges scenes, with the quick readers or without them. */
class Subject {
  readonly #isQuick: boolean;
  readonly #copiers = new Map<number | undefined, TermCopier>();
  readonly #out = new TermWriter();
  readonly #reader = new CanonicalTerm();
  #scene!: Scene;
  #interruptions = 0;

  constructor(isQuick: boolean) {
    this.#isQuick = isQuick;
  }

  outcomeOf(scene: Scene) {
    const out = this.#out;
    const copier = this.#copierFor(scene.maxDepth);
    let counted = 0;
    const names = new KnownNames(() => {
      this.#maybeInterrupt();
      if (++counted > scene.budget!) throw new Error("The budget is used up.");
    });

    this.#scene = scene;
    this.#interruptions = 0;
    const error = this.#copy(copier, scene.budget === undefined ? undefined : names);
    const { found, hasErrorInfo, hasImproperList, inner } = copier;
    const header = out.atomReferences?.atoms.slice(0, out.atomReferences.length).map((one) => one?.id);
    const fields = { counted, found, hasErrorInfo, hasImproperList, inner: { ...inner }, header };
    if (error !== undefined)
      return { ...fields, kind: error.code ?? "budget", error: error.message, length: out.length };

    const reader = this.#reader.start(out);
    const denial = (this.#isQuick ? judgeContent : judgeAsReleased)(reader, out, scene.allowed);
    const readUntil = denial === undefined ? reader.mark : undefined;
    return {
      ...fields,
      kind: denial?.what ?? "allowed",
      denial,
      readUntil,
      isAttached: out.attached,
      copy: out.take(),
    };
  }

  #copy(copier: TermCopier, names: KnownNames | undefined): (Error & { code?: string }) | undefined {
    const { bytes, end, units } = this.#scene;
    const target = { ...this.#scene.target, names, quickPass: this.#isQuick };
    this.#out.truncate(0);
    try {
      if (units === 0) copier.copy(bytes, START, end, ATOM_REFS, this.#out, target);
      else if (!copier.start(bytes, START, end, ATOM_REFS, this.#out, target, units))
        do this.#maybeInterrupt();
        while (!copier.resume(units));
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  #maybeInterrupt(): void {
    if (this.#isQuick && this.#scene.isInterrupted && this.#interruptions++ < MAX_INTERRUPTIONS) interrupt();
  }

  /** A copier is used again and again, as in the bridge. */
  #copierFor(maxDepth: number | undefined): TermCopier {
    const translate = (identifier): void => {
      this.#maybeInterrupt();
      identifier.node = BRIDGE;
    };
    if (!this.#copiers.has(maxDepth))
      this.#copiers.set(maxDepth, new TermCopier({ translate }, { maxDepth }));
    return this.#copiers.get(maxDepth)!;
  }
}

/** Checks the promise for `count` random terms. */
export function expectSameOutcomes(seed: number, count: number): void {
  const [terms, quick, general] = [new StructTerms(), new Subject(true), new Subject(false)];
  const kinds = new Map<string, number>();
  let confirmed = 0;

  for (let i = 0; i < count; i++) {
    terms.seed(seed, i);
    const scene = sceneOf(terms);
    const before = QUICK_PASS_BYTES.confirmed;
    const expected = general.outcomeOf(scene);
    if (QUICK_PASS_BYTES.confirmed !== before) expect.fail("The switch has not turned the quick pass off.");

    const outcome = quick.outcomeOf(scene);
    if (!isDeepStrictEqual(outcome, expected)) expect(outcome, `term ${i} of seed ${seed}`).toEqual(expected);
    if (QUICK_PASS_BYTES.confirmed > before) confirmed++;
    kinds.set(outcome.kind, (kinds.get(outcome.kind) ?? 0) + 1);
  }

  // A quick pass that always gave up would keep the promise too.
  expect(confirmed).toBeGreaterThan(count / 4);
  for (const kind of [
    "allowed",
    "names",
    "fun",
    "budget",
    "ETF_DUPLICATE_KEY",
    "ETF_TRUNCATED",
    "ETF_DEPTH_LIMIT",
  ])
    expect(kinds.get(kind), kind).toBeGreaterThan(count / 200);
}
