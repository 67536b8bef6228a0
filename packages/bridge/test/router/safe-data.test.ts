// What must not cross, or run, with a file that says nothing about it.
import { raise } from "@isthmus/core";
import { atom, parseTerm, type Term, TermMap, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { BRIDGE, failure, ORDERS, ROUTE, startTwoClusters, type TwoClusters } from "./two-clusters.ts";

const REFUSED = atom("refused");
const FUNCTION_REFUSED = tuple(atom("signal"), REFUSED);
const struct = (name: string, fields = "") => parseTerm(`#{'__struct__' => 'Elixir.${name}'${fields}}`);
const FILE_ERROR = struct("File.Error", ", '__exception__' => true");

/** Exports `run` as the function `api:run/1`, beside the server `orders`. */
async function start(run: (argument: Term) => Term | Promise<Term>, keys = {}, options = {}) {
  const route = { from: "shop", to: "billing", function: "api:run/1", nodes: ROUTE.nodes, ...keys };
  const two = await startTwoClusters({ routes: [ROUTE, route], ...options });
  two.billing1.processes.expose({ "api:run/1": run });
  return two;
}

const call = (two: TwoClusters, argument: Term = 0) =>
  two.shop1.processes.erpc.call(BRIDGE, "api", "run", [argument], { timeoutMs: 60_000 });

describe("an answer", () => {
  /** More atoms than the atom cache has room for, so that the last ones cross as text. */
  const manyAtoms = Array.from({ length: 300 }, (_, i) => atom(`a${i}`));
  const PLACES: Record<string, (term: Term) => Term> = {
    alone: (term) => term,
    "deep inside": (term) => tuple(atom("ok"), [new TermMap([[atom("lines"), [[term]]]])]),
    "as a key": (term) => new TermMap([[term, 1]]),
    "after many atoms": (term) => [manyAtoms, term],
    "after a large binary": (term) => [Buffer.alloc(100_000), term],
  };

  it.each([
    "File.Stream",
    "IO.Stream",
    "GenEvent.Stream",
    "File.Error",
    "File.CopyError",
    "File.LinkError",
    "File.RenameError",
  ])("with a %s is denied wherever that is", async (name) => {
    let result: Term = 0;
    await using two = await start(() => result, { structs: [name] });
    for (const [place, wrap] of Object.entries(PLACES)) {
      result = wrap(struct(name));
      expect(await failure(call(two)), place).toEqual(FUNCTION_REFUSED);
      expect(await failure(two.give(result)), place).toBe(REFUSED);
    }
    expect(two.clusters.denied[0]!.reason).toMatch(/has run\. Return plain data instead/);
  });

  it.each(["IO.Stream", ".IO.Stream"])("with a struct that is only called %s is denied", async (name) => {
    await using two = await start(() => 0);
    expect(await failure(two.give(parseTerm(`#{'__struct__' => '${name}'}`)))).toBe(REFUSED);
  });

  it("may mention such a struct without being one", async () => {
    await using two = await start(() => 0);
    for (const term of [
      Buffer.from("Elixir.File.Stream"),
      [atom("Elixir.File.Stream"), struct("Shop.Stream"), parseTerm("#{'__struct__' => 1}")],
    ])
      expect(await two.give(term)).toEqual(term);
  });

  it("crosses as a failure if the route lists its exception, but not with a stream inside", async () => {
    const withStream = struct(
      "File.Error",
      ", '__exception__' => true, path => #{'__struct__' => 'Elixir.File.Stream'}",
    );
    await using two = await start((n) => raise("error", n === 0 ? FILE_ERROR : withStream), {
      structs: ["File.Error"],
    });
    expect(await failure(call(two, 0))).toEqual(FILE_ERROR);
    expect(await failure(call(two, 1))).toEqual(FUNCTION_REFUSED);
  });
});

it("a request needs Ecto's metadata listed, and the advice names the risk", async () => {
  const order = struct("Shop.Order", ", '__meta__' => #{'__struct__' => 'Elixir.Ecto.Schema.Metadata'}");
  await using closed = await start(() => order, { structs: ["Shop.Order"] });
  expect(await failure(call(closed, order))).toBe(atom("undef"));
  expect(closed.clusters.denied[0]!.reason).toMatch(
    /add Ecto.Schema.Metadata to .* chooses the table and the tenant/,
  );
  expect(await call(closed)).toEqual(order);

  await using open = await start((one) => one, { structs: ["Shop.Order", "Ecto.Schema.Metadata"] });
  expect(await call(open, order)).toEqual(order);
});

it.each([
  ["an untrusted cluster", {}, { shop: {} }, 1024],
  ["an untrusted cluster with its own limit", { maxRunning: 1050 }, { shop: {} }, 1050],
  ["any other cluster", {}, {}, 1100],
])("of 1,100 slow calls from %s, only its share runs", async (_, keys, untrusted, expected) => {
  let release: (result: Term) => void;
  const result = new Promise<Term>((resolve) => {
    release = resolve;
  });
  await using two = await start(() => result, keys, { untrusted });
  const calls = Promise.allSettled(Array.from({ length: 1100 }, () => call(two)));
  const inFlight = () =>
    two.clusters.bridge.status().targets.find(({ kind }) => kind === "function").nodes[0].inFlight;
  await expect.poll(() => inFlight() + two.clusters.bridge.status().denied).toBe(1100);
  await two.shop1.call(ORDERS, 0);

  release(1);
  expect((await calls).filter(({ status }) => status === "fulfilled")).toHaveLength(expected);
});
