// The promise: a program may copy, extend or change the entries of a loaded file. Each entry then has the
// limits and nodes that its own keys say, and the functions of a list share the limits that they agree on.
import { startTestClusters } from "@isthmus/bridge/testing";
import { startPg } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { describe, expect, it, onTestFinished } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { parseConfig } from "../../src/config/config.ts";

const BETWEEN = { from: "shop", to: "billing" };
const OWN = { ...BETWEEN, nodes: ["billing1@billing"], function: "api:own/1" };
/** The bridge's clock stands still, so this rate allows one call in all. */
const ONE_CALL = "rate: { per_second: 1 }";
const LARGE = Buffer.alloc(2000);

/** The routes of a file with one list of the functions a, b and c. */
async function loaded(keys: string) {
  const text = `clusters:
  shop: { node: to_billing@h, cookie: a-long-cookie-of-shop }
  billing: { node: to_shop@h, cookie: a-long-cookie-of-billing }
routes:
  - { from: shop, to: billing, nodes: billing1@billing, function: [api:a/1, api:b/1, api:c/1], ${keys} }
`;
  return (await parseConfig(text, { file: "isthmus.yaml", env: {} })).routes;
}

async function start(options: object) {
  const names = { shop: ["shop1"], billing: ["billing1", "billing2"] };
  const clusters = await startTestClusters({ clusters: names, ...options });
  onTestFinished(() => clusters.close());
  return clusters;
}

/** Each function returns its node's name, unless its argument is 0, when it never returns. */
async function bridgeWith(routes) {
  const clusters = await start({ routes, clock: new FakeClock() });
  for (const node of ["billing1", "billing2"]) {
    const run = (argument) => (argument === 0 ? new Promise(() => undefined) : atom(node));
    clusters.node(node).processes.expose(Object.fromEntries(routes.map((one) => [one.function, run])));
  }
  const { erpc } = clusters.node("shop1").processes;
  return (name: string, argument: unknown = 1) =>
    erpc
      .call(clusters.bridgeNode, "api", name, [argument], { timeoutMs: 60_000 })
      .then(String, () => "refused");
}

const withB = (keys: object) => (routes) =>
  routes.map((route) => (route.function === "api:b/1" ? { ...route, ...keys } : route));

describe.each(
  Object.entries({
    "copied them": (routes) => JSON.parse(JSON.stringify(routes)),
    "put its own route first": (routes) => [OWN, ...routes],
    "put its own route among them": (routes) => routes.toSpliced(1, 0, OWN),
    "changed the balance of one": withB({ balance: "round_robin" }),
    "changed the size limit of one": withB({ maxBytes: 1000 }),
  }),
)("after a program has %s, the functions of a list share", (_how, change) => {
  it("one rate", async () => {
    const call = await bridgeWith(change(await loaded(ONE_CALL)));
    expect([await call("a"), await call("b"), await call("c")]).toEqual(["billing1", "refused", "refused"]);
  });

  it("one max_running", async () => {
    const call = await bridgeWith(change(await loaded("max_running: 1")));
    void call("a", 0);
    expect([await call("b"), await call("c")]).toEqual(["refused", "refused"]);
  });
});

describe("a route in front of a list", () => {
  it.each([
    ["own", "b"],
    ["b", "own"],
  ])("neither lifts nor gets its max_bytes, if %s is called before %s", async (...order) => {
    const call = await bridgeWith([OWN, ...(await loaded("max_bytes: 1000"))]);
    for (const name of order) expect(await call(name, LARGE)).toBe(name === "own" ? "billing1" : "refused");
  });

  it("neither lifts nor uses its rate", async () => {
    const call = await bridgeWith([OWN, ...(await loaded(ONE_CALL))]);
    for (const name of ["own", "own", "a", "own"]) expect(await call(name)).toBe("billing1");
    expect(await call("b")).toBe("refused");
  });

  it("neither lifts nor uses its max_running", async () => {
    const call = await bridgeWith([OWN, ...(await loaded("max_running: 1"))]);
    void call("own", 0);
    expect(await call("a")).toBe("billing1");
    void call("a", 0);
    expect([await call("b"), await call("own")]).toEqual(["refused", "billing1"]);
  });

  it("may take over one of its functions", async () => {
    const first = { ...OWN, function: "api:a/1", nodes: ["billing2@billing"], priority: 0 };
    const call = await bridgeWith([first, ...(await loaded("priority: 1"))]);
    expect([await call("a"), await call("b")]).toEqual(["billing2", "billing1"]);
  });
});

it("one function of a list can get other nodes and another size limit", async () => {
  const change = withB({ nodes: ["billing2@billing"], maxBytes: 5000 });
  const call = await bridgeWith(change(await loaded("max_bytes: 1000")));

  expect([await call("a"), await call("b"), await call("c")]).toEqual(["billing1", "billing2", "billing1"]);
  expect([await call("a", LARGE), await call("b", LARGE)]).toEqual(["refused", "billing2"]);
});

it("an added entry under groups does not replace the limits of another", async () => {
  // A file that two sites share gives an entry its position, because the entries of the other site are gone.
  const fromFile = { ...BETWEEN, groups: ["small"], maxBytes: 1000, position: 1 };
  const clusters = await start({ groups: [fromFile, { ...BETWEEN, groups: ["large"], maxBytes: 5000 }] });
  const [shop, billing] = [clusters.node("shop1"), clusters.node("billing1")];
  const [here, there] = [startPg(shop), startPg(billing)];

  const callMember = async (group: string) => {
    there.join(atom(group), billing.serve(group, { call: () => 7 }));
    await expect.poll(() => here.members(atom(group))).toHaveLength(1);
    return await shop.call(here.members(atom(group))[0], LARGE).catch(() => "refused");
  };
  expect([await callMember("small"), await callMember("large")]).toEqual(["refused", 7]);
});
