import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { isExportedToClients } from "../../../bridge/src/advice/exported-functions.ts";
import { VERDICT } from "../../../bridge/src/policy/decision.ts";
import { OPERATION } from "../../../bridge/src/policy/operation.ts";
import { Policy } from "../../../bridge/src/policy/policy.ts";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings, refusalOf } from "./support.ts";

listRisksAsWarnings();

const HEAD = `
clusters:
  shop: { node: to_billing@h, cookie: a-long-cookie-of-shop }
  billing: { node: to_shop@h, cookie: a-long-cookie-of-billing }
routes:
`;
/** The first function is on line 10. */
const route = (functions: string[], more = "") => `  - from: shop
    to: billing
    nodes: "billing*"
    function:
${functions.map((one) => `      - ${one}\n`).join("")}${more && `    ${more}\n`}`;

async function load(text: string) {
  let policy: Policy;
  const onPlan = (plan) => (policy = new Policy(plan, new FakeClock()));
  const { warnings } = await parseConfig(text, { file: "isthmus.yaml", env: {}, onPlan });
  return { policy, warnings: warnings.filter(({ key }) => !key.startsWith("clusters")) };
}

it("the functions of a list share one rate, and other routes have their own", async () => {
  const rate = "rate: { per_second: 2 }";
  const { policy } = await load(HEAD + route(["api:a/0", "api:b/0"], rate) + route(["api:c/0"], rate));
  const call = (name) =>
    policy
      .direction("shop", "billing")
      .rpc(`api:${name}/0`, "shop@h", "billing@h", OPERATION.CALL)
      .judge(1, 0);

  const { ALLOWED, TOO_MANY } = VERDICT;
  expect([..."abbac"].map(call)).toEqual([ALLOWED, ALLOWED, TOO_MANY, TOO_MANY, ALLOWED]);
  expect(policy.counts().map(({ rule }) => rule)).toEqual(["routes[0]", "routes[1]"]);
});

it.each([
  [route(["api:a/0", "erlang:apply/3"]), /:11:.*routes\[0\].function\[1\] would allow every function/],
  [route(["A.a/0", "Elixir.A:a/0"], "priority: 1"), /:11:.*function\[1\] is already in this list/],
  [
    route(["a:a/0", "a:b/0"]) + route(["a:c/0", "a:b/0"]),
    /:17:.*routes\[1\].function\[1\].*routes\[0\] already/,
  ],
  [
    route(["a:a/0"]) + route(["a:b/0", "a:a/0"], "weight: 1\n    max_bytes: 9"),
    /:16:.*has the same receiver/,
  ],
  [route(["api:a/0", "api:b/0"], "ready: a*"), /:12:.*routes\[0\].ready must be/],
  ["  - { from: shop, to: billing, function: [api:a/0, api:b/0] }", /routes\[0\] lacks the key nodes/],
  ["  - { from: shop, to: billing, node: b@h, function: [] }", /must not be an empty list/],
])("a mistake is reported once, at its line: %#", async (routes, expected) => {
  const message = await refusalOf(load(HEAD + routes));
  expect(message).toMatch(expected);
  expect(message.match(/isthmus.yaml:\d+/g)).toHaveLength(1);
});

it("refuses a list whose routes would be too large", async () => {
  const many = (prefix) => Array.from({ length: 1100 }, (_, i) => prefix + i);
  const text = HEAD + route(many("api:f"), `structs: [${many("S")}]`);
  expect(await refusalOf(load(text))).toContain("routes[0].function has too many entries");
});

describe("a rule for audit or trace", () => {
  const withRule = (keys) =>
    load(`${HEAD}${route(["Api.a/0", "Api.b/0"], "ready: Ready")}policy:
  - { action: allow, from: shop, to: billing, audit: true, ${keys} }`);

  it.each(["Elixir.Api:a/0", "Api.a", "Api.*"])("keeps the route of %s, and exports nothing", async (rpc) => {
    const { policy, warnings } = await withRule(`rpc: "${rpc}"`);
    const exportOf = (mfa) => policy.functionExport("shop", mfa, "shop@h", OPERATION.CALL);
    const decision = policy.direction("shop", "billing").rpc("Elixir.Api:a/0", "s@h", "b@h", OPERATION.CALL);

    expect(exportOf("Elixir.Api:a/0").targets).toMatchObject([{ ready: "Elixir.Ready" }]);
    expect([exportOf("Elixir.Api:a/1"), exportOf("Elixir.Api:c/0")]).toEqual([undefined, undefined]);
    expect(decision.audit).toBe(true);
    expect(warnings.filter(({ key }) => key.startsWith("routes"))).toEqual([]);
  });

  it.each(["operations: call", "max_bytes: 9", "rate: { per_second: 1 }"])(
    "must repeat the route's %s",
    async (key) => {
      const file = (more) =>
        `${HEAD}${route(["Api.a/0"], key)}policy: [{ action: allow, to: billing, rpc: Api.a/0, audit: true, ${more} }]`;
      expect(await refusalOf(load(file("")))).toContain(`policy[0] lacks the key ${key.split(":")[0]}`);
      expect((await load(file(key))).warnings).toEqual([]);
    },
  );

  it("gets a warning if its nodes override the route's ready", async () => {
    expect((await withRule("rpc: Api.b/0, nodes: b@h")).warnings).toMatchObject([{ key: "routes[0].ready" }]);
    expect((await withRule("rpc: Api.c/0, nodes: b@h")).warnings).toEqual([]);
  });

  it.each([
    ["rpc: Api.c/0", "policy[0] lacks the key nodes"],
    ["rpc: [Api.a/0, Api.b/1]", "policy[0].rpc[1] is not exported by any route"],
    ["rpc: Api.a/0, balance: least_busy", "policy[0].balance has no meaning without nodes"],
  ])("is refused with %s", async (keys, message) => {
    expect(await refusalOf(withRule(keys))).toContain(message);
  });
});

describe("a list and its single routes", () => {
  const WRITTEN = ["a:f/1", "a:f/2", "a:g/1", "a:g", "a:f*", "b:f/1", "b:g/1", "b:*", "c:f/1", "c:g/2"];
  const CALLED = ["a", "b", "c"].flatMap((module) =>
    ["f/1", "f/2", "g/1", "g/2", "ff/1"].map((name) => `${module}:${name}`),
  );
  const IDS = ["shop", "billing", "stock"];
  const anyRoute = fc.record(
    {
      between: fc.constantFrom(["shop", "billing"], ["shop", "stock"], ["stock", "shop"]),
      function: fc.shuffledSubarray(WRITTEN, { minLength: 1, maxLength: 3 }),
      nodes: fc.constantFrom("n1@h", "n*"),
      priority: fc.nat(2),
      operations: fc.constantFrom("call", "cast"),
      structs: fc.constantFrom("A", "B"),
      max_bytes: fc.constantFrom(10, 1000),
      funs: fc.boolean(),
    },
    { requiredKeys: ["between", "function", "nodes"] },
  );
  const anySetting = fc.record({
    untrusted: fc.boolean(),
    site: fc.constantFrom(undefined, "north", "south"),
    denied: fc.constantFrom(...WRITTEN),
  });

  function fileOf(routes, { untrusted, site, denied }) {
    const cluster = (id, there) => ({
      node: `to_${id}@h`,
      cookie: `a-long-cookie-of-${id}`,
      ...(site && there),
    });
    const secret = "a-long-secret-that-both-sites-know";
    const sites = { north: { secret, connect: "ws://north:1" }, south: { secret, connect: "ws://south:1" } };
    return JSON.stringify({
      clusters: {
        shop: cluster("shop", { site: "north", joins: "billing" }),
        billing: cluster("billing", { site: "south", joins: "shop" }),
        stock: { ...cluster("stock", { site: "north", joins: "billing" }), untrusted },
      },
      trunk: site && { site, sites, listen: { host: "127.0.0.1", port: 1 } },
      routes: routes.map(({ between: [from, to], ...keys }) => ({ from, to, ...keys })),
      policy: [{ action: "deny", rpc: denied, to_nodes: "n1@h" }],
    });
  }

  /** All that the bridge decides about each call, or undefined if it refuses the file. */
  async function decisions(text: string) {
    const loading = load(text);
    if ((await refusalOf(loading)) !== "") return undefined;

    const { policy } = await loading;
    const about = (from, mfa, operation) =>
      policy.functionExport(from, mfa, "caller@h", operation)?.targets.map(({ id: _, ...target }) => {
        const direction = policy.direction(from, target.to);
        const verdict = direction.rpc(mfa, "caller@h", "n1@h", operation)?.judge(100, 0);
        const grants = direction.grants("rpc", mfa, "caller@h", "n1@h", false);
        return [target, verdict, JSON.stringify(grants).replace(/routes\[\d+]/g, "")];
      });
    return CALLED.map((mfa) => {
      const [module, name, arity] = mfa.split(/[:/]/);
      return [
        isExportedToClients(policy.plan, module, name, Number(arity)),
        IDS.map((from) => [OPERATION.CALL, OPERATION.CAST].map((operation) => about(from, mfa, operation))),
      ];
    });
  }

  it("allow the same calls", { tags: ["long"] }, async () => {
    const accepted = new Set();
    const anyRoutes = fc.array(anyRoute, { minLength: 1, maxLength: 3 });
    const property = fc.property(anyRoutes, anySetting, async (routes, setting) => {
      const singles = routes.flatMap((one) => one.function.map((name) => ({ ...one, function: name })));
      const ofLists = await decisions(fileOf(routes, setting));
      expect(ofLists).toEqual(await decisions(fileOf(singles, setting)));
      if (ofLists !== undefined) accepted.add(`${setting.site} ${setting.untrusted}`);
    });

    await fc.assert(property, { numRuns: 200 });
    expect(accepted.size).toBe(6);
  });
});
