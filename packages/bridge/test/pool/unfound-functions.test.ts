import { atom, inspectTerm, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { bridgeGroup, inPool } from "../../src/pool/list-terms.ts";
import { offer } from "../../src/pool/services.ts";
import { unfoundOffers, unlistedFunctions } from "../../src/pool/unfound-functions.ts";

const functionGroup = (module, name, arity = 1) =>
  tuple(atom("isthmus"), atom("function"), atom(module), atom(name), arity);
const TYPO = functionGroup("Elixir.Billing.Api", "chrage");
const CHARGE = functionGroup("Elixir.Billing.Api", "charge");
const REFUND = functionGroup("Elixir.Billing.Api", "refund");
const ours = (group) => inPool("default", group);

/** The functions that a bridge with a typo finds among a node's groups, and does not export itself. */
function unlisted(groups, typo = TYPO) {
  const [{ unfound }] = unfoundOffers([offer(typo, { isUnfound: true }), offer(REFUND, {})]);
  return unlistedFunctions("default", groups, unfound).map(({ name }) => name);
}

it("only a function that was not found gets a second offer, in the group that other releases read", () => {
  const offers = unfoundOffers([offer(TYPO, { isUnfound: true, cost: 2, duty: "serve" }), offer(REFUND, {})]);
  expect(offers).toMatchObject([{ cost: 2, duty: "serve", isPublic: false }]);
  expect(inspectTerm(offers[0].group, { compact: true })).toBe(
    "{isthmus,unfound,{isthmus,function,'Elixir.Billing.Api',chrage,1}}",
  );
});

it("the functions of other bridges are named as in a route", () => {
  const groups = [TYPO, REFUND, CHARGE, functionGroup("orders", "place", 2)].map(ours);
  expect(unlisted(groups)).toEqual(["Billing.Api.charge/1", "orders:place/2"]);
});

it.each([
  ["a function of another pool", inPool("other", CHARGE)],
  ["the group that callers read", CHARGE],
  ["a group that is no tuple", atom("orders")],
  ["a server", ours(atom("orders"))],
  ["another kind of group", ours(bridgeGroup("reach", atom("billing"), atom("pg"), 1))],
  ["a module that is no atom", ours(tuple(atom("isthmus"), atom("function"), 1, atom("charge"), 1))],
  ["a function for other callers", ours(bridgeGroup("hosted", 7, CHARGE))],
])("%s does not count", (_, group) => {
  expect(unlisted([group])).toEqual([]);
});

it("in the serving cluster, only the functions for the same callers count", () => {
  const groups = [bridgeGroup("hosted", 7, CHARGE), bridgeGroup("hosted", 8, REFUND), CHARGE].map(ours);
  expect(unlisted(groups, bridgeGroup("hosted", 7, TYPO))).toEqual(["Billing.Api.charge/1"]);
});

it("a node cannot have more than twenty functions compared", () => {
  const groups = Array.from({ length: 30 }, (_, arity) => ours(functionGroup("made", "up", arity)));
  expect(unlisted(groups)).toHaveLength(20);
});
