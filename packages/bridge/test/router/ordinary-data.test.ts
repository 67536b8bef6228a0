// Data that only resembles a crash or an attack crosses, except from and to an untrusted cluster.
import { atom, ExportFun, parseTerm, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { down, failure, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const ATOMS = ["give", "shutdown", "won", "alice", "delete_child"];
const ENDS = [
  ["neither cluster", {}],
  ["the caller", { shop: { atoms: ATOMS } }],
  ["the server", { billing: { atoms: ATOMS } }],
] as const;

describe.each(ENDS)("if %s is untrusted", (which, untrusted) => {
  const crosses = which === "neither cluster";

  it(`a deliberate exit reason ${crosses ? "keeps" : "loses"} its record`, async () => {
    await using two = await startTwoClusters({ untrusted });
    const ended = down(two.shop1.spawn(), ORDERS);
    await two.settled();
    const reason = parseTerm("{shutdown, {won, alice, [3]}}");
    two.orders.exit(reason);
    expect((await ended).reason).toEqual(crosses ? reason : parseTerm("{shutdown, []}"));
  });

  it(`a cast in the shape of a supervisor's call ${crosses ? "arrives" : "is denied"}`, async () => {
    const routes = [{ ...ROUTE, operations: ["call", "cast"] }] as const;
    await using two = await startTwoClusters({ untrusted, routes });
    const casts: Term[] = [];
    two.orders.exit();
    two.billing1.serve("orders", { call: () => 0, cast: (cast) => void casts.push(cast) });
    const [request, other] = [parseTerm("{delete_child, 7}"), parseTerm("{won, 7}")];

    for (const cast of [request, other]) two.shop1.cast(ORDERS, cast);
    await two.settled();
    expect(casts).toEqual(crosses ? [request, other] : [other]);
    expect(await failure(two.shop1.call(ORDERS, request))).toBe(atom("noproc"));
  });

  it("a removed fun can be passed back", async () => {
    await using two = await startTwoClusters({ untrusted });
    const removed = await two.give<Term>(new ExportFun(atom("os"), atom("cmd"), 1));
    expect(removed).toEqual(tuple(atom("removed_fun"), 1));
    for (const request of [removed, [removed], parseTerm("#{{removed_fun, 1, 300} => 1}")])
      expect(await two.shop1.call(ORDERS, request)).toEqual(request);
  });
});

it.each([
  "removed_fun",
  "[removed_fun]",
  "{removed_fun, ok}",
  "{removed_fun, 1, []}",
  "{removed_fun, 1, 2, 3}",
])("an untrusted cluster cannot send %s", async (text) => {
  await using two = await startTwoClusters({ untrusted: { shop: {} } });
  expect(await failure(two.shop1.call(ORDERS, parseTerm(text)))).toBe(atom("noproc"));
});
