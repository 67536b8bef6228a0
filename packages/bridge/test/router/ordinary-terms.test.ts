// The promise: a term arrives equal or is denied. Only funs, crashes and the entries of stack traces are
// changed. The generated terms are made of the words and shapes that the boundary looks for.
import { startPhoenixPubSub } from "@isthmus/core";
import { Atom, atom, ExportFun, inspectTerm, type Term, TermMap, Tuple, tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { phoenixPubSub } from "../../src/index.ts";
import { BRIDGE, down, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const ERROR_INFO = atom("error_info");
const FUN = new ExportFun(atom("orders"), atom("check"), 2);
const WORDS = "ok error won alice nil error_info module shutdown badge_expired delete_child load_application";

const word = fc.constantFrom(...WORDS.split(" ").map((text) => atom(text)));
const scalar = fc.oneof(word, fc.integer({ min: 0, max: 600 }), fc.constant(Buffer.from("text")));

/** @param leaf what stands at the bottom of a term */
function terms(leaf: fc.Arbitrary<Term>): fc.Arbitrary<Term> {
  return fc.letrec<{ term: Term; fields: Term }>((tie) => {
    const key = fc.oneof(word, fc.constant(ERROR_INFO));
    const pairs = fc.uniqueArray(fc.tuple(key, tie("term")), { maxLength: 3, selector: ([name]) => name });
    return {
      fields: fc.oneof(
        pairs.map((all) => new TermMap(all)),
        pairs.map((all) => all.map((pair) => tuple(...pair))),
        fc.array(tie("term"), { maxLength: 3 }),
      ),
      term: fc.oneof(
        { maxDepth: 3, depthSize: "large" },
        leaf,
        tie("fields"),
        fc.tuple(word, tie("term")).map((parts) => tuple(...parts)),
        fc.tuple(word, scalar, tie("fields")).map((parts) => tuple(...parts)),
        fc.tuple(word, scalar, tie("term"), tie("fields")).map((parts) => tuple(...parts)),
      ),
    };
  }).term;
}

function within(term: Term): Term[] {
  const parts = Array.isArray(term) ? term : term instanceof Tuple ? term.elements : [];
  return [term, ...(term instanceof TermMap ? [...term.values()] : parts).flatMap(within)];
}

/** Whether a term is `{Module, Function, ArityOrArguments, _}`. */
function startsLikeEntry(term: Term, maxArity = 255): term is Tuple {
  if (!(term instanceof Tuple) || term.size !== 4) return false;
  const [module, name, arity] = term.elements;
  const isArity = Array.isArray(arity) || (["number", "bigint"].includes(typeof arity) && arity <= maxArity);
  return module instanceof Atom && name instanceof Atom && isArity;
}

/** Whether a tuple ends in an `error_info` with a map, by which a logger could be made to call a function. */
function mayNameCode(term: Term): boolean {
  const last = term instanceof Tuple && term.size > 2 ? term.elements.at(-1) : undefined;
  if (last instanceof TermMap) {
    const value = last.get(ERROR_INFO);
    return value instanceof TermMap && value.has(atom("module"));
  }
  const isItem = (item: Term): boolean =>
    item instanceof Tuple && item.elements[0] === ERROR_INFO && item.elements[1] instanceof TermMap;
  return Array.isArray(last) && last.some(isItem);
}

const shown = (term: Term): string => inspectTerm(term);
const withoutFuns = (text: string): string => text.replaceAll(shown(FUN), "{removed_fun, 2}");

/** @param cross returns undefined if the term was denied */
async function check(
  generated: fc.Arbitrary<Term>,
  cross: (term: Term) => Promise<Term | undefined>,
  isCrash: (term: Term) => boolean = () => false,
): Promise<void> {
  let unchanged = 0;
  const property = fc.property(generated, async (term) => {
    const risky = within(term).filter(mayNameCode);
    const arrived = await cross(term);
    if (arrived === undefined) expect(risky, shown(term)).not.toEqual([]);
    else if (!risky.some((one) => startsLikeEntry(one)) && !isCrash(term)) {
      expect(shown(arrived)).toBe(withoutFuns(shown(term)));
      unchanged++;
    }
  });
  await fc.assert(property, { numRuns: 300 });
  expect(unchanged).toBeGreaterThan(150);
}

const plain = terms(scalar);
const withFuns = terms(fc.oneof(scalar, fc.constant(FUN)));
const denied = (): undefined => undefined;

it("as a function's argument, and as its result", async () => {
  const route = { from: "shop", to: "billing", function: "orders:swap/1", nodes: ROUTE.nodes };
  await using two = await startTwoClusters({ routes: [route] });
  let held: Term = 0;
  const swap = (given: Term): Term => {
    const result = held;
    held = given;
    return result;
  };
  two.billing1.processes.expose({ "orders:swap/1": swap });
  const call = (given: Term, result: Term) => {
    held = result;
    return two.shop1.processes.erpc.call(BRIDGE, "orders", "swap", [given]);
  };

  await check(plain, (term) => call(term, 0).then(() => held, denied));
  await check(withFuns, (term) => call(0, term).catch(denied));
});

it("as a cast, and as a server's answer", async () => {
  await using two = await startTwoClusters();
  await check(withFuns, (term) => two.give(term).catch(denied));

  const casts: Term[] = [];
  two.orders.exit();
  two.billing1.serve("orders", { call: () => 0, cast: (cast) => void casts.push(cast) });
  const sender = two.shop1.spawn();
  await check(plain, async (term) => {
    sender.send(ORDERS, tuple(atom("$gen_cast"), term));
    await two.settled();
    return casts.pop();
  });
});

it("as a broadcast", async () => {
  const groups = [phoenixPubSub({ from: "shop", to: "billing", name: "App", topics: ["news"] })];
  await using two = await startTwoClusters({ groups });
  const [here, there] = [two.shop1, two.billing1].map((node) => startPhoenixPubSub(node, { name: "App" }));
  const payloads: Term[] = [];
  there!.subscribe("news", ({ message }) => void payloads.push(message));
  await expect.poll(() => here!.nodes()).toHaveLength(1);

  await check(plain, async (term) => {
    here!.broadcast("news", term);
    await two.settled();
    return payloads.pop();
  });
});

it("as an exit reason", async () => {
  await using two = await startTwoClusters();
  two.orders.exit();
  const reasons = fc.oneof(
    withFuns.map((term) => tuple(atom("shutdown"), term)),
    fc.tuple(word, scalar).map((parts) => tuple(...parts)),
  );
  const hasEntry = (term: Term) =>
    within(term).some((part) => startsLikeEntry(part, Infinity) && Array.isArray(part.elements[3]));

  const exit = async (term: Term): Promise<Term | undefined> => {
    const server = two.billing1.serve("orders", { call: () => 0 });
    const ended = down(two.shop1.spawn(), ORDERS);
    await two.settled();
    server.exit(term);
    const { reason } = await ended;
    return reason === atom("refused") ? undefined : reason;
  };
  await check(reasons, exit, hasEntry);
});
