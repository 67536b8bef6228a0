import { describe, expect, it } from "vitest";
import { type BridgeOptions, checkOptions, type PolicyRule } from "../../src/index.ts";
import { CLUSTERS } from "./support.ts";

const TO_BILLING = { from: "shop", to: "billing", nodes: ["billing1@h"] };
const ORDERS = { ...TO_BILLING, name: "orders" };
const allowFunction = (text: string): PolicyRule => ({
  action: "allow",
  from: ["shop"],
  to: ["billing"],
  rpc: [text],
  nodes: ["billing1@h"],
});

/** A risk counts as a warning here, because its entry can accept it. */
const problemsOf = (options: Partial<BridgeOptions>): string[] =>
  checkOptions({ clusters: CLUSTERS, routes: [], ...options }).map(
    ({ name, path, message }) => `${name === undefined ? "error" : "warning"}: ${path.join(".")} ${message}`,
  );
const only = (text: string) => [expect.stringContaining(text)];

describe.each([
  ["a rule", (text: string) => problemsOf({ policy: [allowFunction(text)] })],
  ["a route", (text: string) => problemsOf({ routes: [{ ...TO_BILLING, function: text }] })],
])("a function in %s", (_kind, problems) => {
  it.each([
    ["GenServer.call/2", "reaches every process"],
    ["gen_server:call/2", "reaches every process"],
    [":erlang.send/2", "reaches every process"],
    ["Task.start/3", "runs any function that the caller names"],
    ["Agent.get/4", "runs any function that the caller names"],
    ["Registry.dispatch/3", "runs any function that the caller names"],
    ["Registry.lookup/2", "can return the pids of processes that you did not export"],
    ["Application.get_env/2", "including its secrets"],
    ["System.*", "runs any operating system command"],
    ["Enum.to_list/1", "is part of Elixir"],
    ["lists:*", "is part of OTP"],
    ["lists:sort", "is part of OTP"],
    ["ssh:daemon/2", "is part of OTP"],
  ])("gets a warning if it ships with OTP or Elixir: %s", (text, effect) => {
    expect(problems(text)).toEqual([expect.stringMatching(new RegExp(`^warning: .*${effect}`))]);
  });

  it.each([
    "Billing.Api.*",
    "Billing.Api.*/1",
    "Tasks.Queue.add/1",
    "orders:*",
    "erlang:node/0",
    "lists:sort/1",
    "math:*",
  ])("gets none if it is the application's own or harmless: %s", (text) =>
    expect(problems(text)).toEqual([]),
  );

  it.each(["erlang:apply/3", "Kernel.*", "rpc:call/4"])(
    "is refused if it can run any other function: %s",
    (text) => {
      expect(problems(text)).toEqual([expect.stringMatching(/^error: .* would allow every function/)]);
    },
  );
});

describe("a rule that an earlier one overrules", () => {
  const warnings = (...policy: PolicyRule[]) =>
    problemsOf({ routes: [ORDERS], policy }).filter((text) => text.includes("by this rule"));

  it.each<[PolicyRule, PolicyRule, string]>([
    [
      { action: "allow", from: ["shop"], names: ["ord*"] },
      { action: "deny", names: ["*ers", "orders"] },
      "1.names.1 is never denied",
    ],
    [
      { action: "allow", from: ["shop"], names: ["ord*"] },
      { action: "deny", from: ["shop"], names: ["orders*"], operations: ["cast"] },
      "1.names.0 is never denied",
    ],
    [
      allowFunction("Billing.Api.*"),
      { action: "deny", rpc: ["Billing.Api.drop/1"] },
      "1.rpc.0 is never denied",
    ],
    [
      { action: "allow", from: Object.keys(CLUSTERS), pid: true },
      { action: "deny", pid: true, operations: ["link"] },
      "1.pid is never denied",
    ],
    [{ action: "deny", rpc: ["orders:*"] }, allowFunction("orders:get/1"), "1.rpc.0 is never allowed"],
  ])("gets a warning: %j before %j", (first, second, text) => {
    expect(warnings(first, second)).toEqual(only(`${text} by this rule, because policy[0]`));
  });

  it.each<[PolicyRule, PolicyRule]>([
    [
      { action: "allow", names: ["orders"] },
      { action: "deny", names: ["ord*"] },
    ],
    [
      { action: "allow", names: ["orders"], operations: ["call"] },
      { action: "deny", names: ["orders"] },
    ],
    [
      { action: "allow", names: ["orders"], toNodes: ["b2@h"] },
      { action: "deny", names: ["orders"], operations: ["cast"] },
    ],
    [
      { action: "allow", names: ["orders"], mode: "log" },
      { action: "deny", names: ["orders"], operations: ["cast"] },
    ],
    [allowFunction("orders:get/1"), { action: "deny", rpc: ["orders:get"] }],
  ])("gets none if it still decides something: %j before %j", (first, second) => {
    expect(warnings(first, second).filter((text) => !text.includes("the server's pid"))).toEqual([]);
  });
});

describe("a route", () => {
  it("is reported as blocked only if the rules deny it on all of its nodes", () => {
    const denying = (node: string) =>
      problemsOf({ routes: [ORDERS], policy: [{ action: "deny", toNodes: [node] }] });
    expect(denying("billing2@h")).toEqual([]);
    expect(denying("billing*")).toEqual(only("routes.0 allows nothing: policy[0] denies it"));
  });

  it("may share its name or function with another only by weight or priority", () => {
    for (const [first, second] of [
      [ORDERS, { ...ORDERS, name: ":orders" }],
      [
        { ...TO_BILLING, function: "Api.get/1" },
        { ...TO_BILLING, function: "Elixir.Api:get/1" },
      ],
    ] as const) {
      expect(problemsOf({ routes: [first, second] })).toEqual(
        only("a second time: routes[0] already exports it"),
      );
      expect(problemsOf({ routes: [first, { ...second, priority: 1 }] })).toEqual([]);
      expect(problemsOf({ routes: [{ ...first, weight: 9 }, second] })).toEqual([]);
    }
  });

  it("gets a warning if an earlier route matches all of its functions", () => {
    const [all, one] = ["Api.*", "Api.get/1"].map((text) => ({ ...TO_BILLING, function: text }));
    expect(problemsOf({ routes: [all!, one!] })).toEqual(
      only("routes.1.function is never used, because routes[0]"),
    );
    expect(problemsOf({ routes: [one!, all!] })).toEqual([]);
  });

  it.each<[object, string]>([
    [{ name: undefined }, "error: routes.0 lacks the key name or function"],
    [{ function: "Api.get/1" }, "error: routes.0.function cannot be combined with name"],
    [{ name: undefined, function: "Api.get/1", as: "x" }, "error: routes.0.as applies only to names"],
    [
      { name: undefined, function: "Billing.*.get/1" },
      "error: routes.0.function must be module:function/arity",
    ],
    [{ weight: 0.5 }, "error: routes.0.weight must be a whole number"],
    [{ priority: -1 }, "error: routes.0.priority must be a whole number"],
    [{ ready: "MyApp.*" }, "error: routes.0.ready must be one locally registered name"],
    [{ name: "{:global, :led*}", as: "ledger" }, "error: routes.0.name must not contain a *"],
    [{ name: "{:global, :ledger}" }, "error: routes.0.name is a tuple, but the route lacks the key 'as'"],
    [{ name: "{:global, ledger}", as: "ledger" }, "error: routes.0.name is not a valid {:global, name}"],
    [{ name: "{:local, :ledger}", as: "ledger" }, "error: routes.0.name is a tuple, but not {:global, name}"],
  ])("is checked: %j", (change, text) => {
    expect(problemsOf({ routes: [{ ...ORDERS, ...change }] })).toEqual(only(text));
  });
});

describe("a deny rule whose name matches no route", () => {
  it("gets a warning if it uses the exported name of a renamed route", () => {
    const policy = [{ action: "deny", names: ["far_orders"] }] as const;
    expect(problemsOf({ routes: [{ ...ORDERS, as: "far_orders" }], policy })).toEqual(
      only("rules match the name that the process has in billing. Did you mean orders?"),
    );
  });

  it("gets a suggestion among thousands of routes", () => {
    const routes = Array.from({ length: 3000 }, (_one, i) => ({ ...ORDERS, name: `Tenant${i}.Orders` }));
    const policy = [{ action: "deny", names: ["Tenant2718.Odrers", "Tenant5.Admin"] }] as const;
    expect(problemsOf({ routes, policy })).toEqual([
      ...only("Did you mean Tenant2718.Orders?"),
      ...only("Correct it, or remove it."),
    ]);
  });
});

it("a node condition for a cluster of another site gets a warning", () => {
  const clusters = { shop: CLUSTERS.shop, billing: { site: "south" } };
  const trunk = { site: "north", listen: { host: "127.0.0.1", port: 0 }, sites: { south: {} } };
  const policy = [{ action: "deny", to: ["billing"], toNodes: ["billing2@h"] }] as const;
  expect(problemsOf({ clusters, trunk, policy })).toEqual(only("policy.0.toNodes never matches in billing"));
});

it.each<[Partial<BridgeOptions>, string]>([
  [{ pairs: [{ clusters: ["shop", "billing"], trust: "full" }] }, "pairs.0.trust"],
  [{ groups: [{ from: "shop", to: "billing", groups: ["a"], presence: true }] }, "groups.0.presence"],
  [{ mirrors: [{ from: "shop", to: "billing", as: "{name}@{host}" }] }, "mirrors.0.as"],
  [{ takeover: { secret: "x".repeat(16), store: { state: undefined } } }, "takeover"],
])("a pool refuses what needs a single bridge: %j", (options, path) => {
  expect(problemsOf({ ...options, pool: {} })).toEqual(only(`error: ${path} cannot be used in a pool`));
  expect(problemsOf(options).filter((text) => text.startsWith("error"))).toEqual([]);
});

describe("a rule that restricts a name but not the server's pid", () => {
  const between = { from: ["shop"], to: ["billing"] };
  const noCasts: PolicyRule = { action: "deny", ...between, names: ["orders"], operations: ["cast"] };
  const small: PolicyRule = { action: "allow", ...between, names: ["orders"], maxBytes: 100 };
  const pids = (rule: Partial<PolicyRule>): PolicyRule => ({
    action: "deny",
    ...between,
    pid: true,
    ...rule,
  });
  // The rule that opens pids has a warning of its own.
  const problems = (...policy: PolicyRule[]) =>
    problemsOf({ routes: [ORDERS], policy: [...policy, pids({ action: "allow" })] }).filter((text) =>
      text.includes("policy.0."),
    );

  it("gets none while pids are closed", () => {
    expect(problemsOf({ routes: [ORDERS], policy: [noCasts, small] })).toEqual([]);
  });

  it("gets a warning that names the missing rule", () => {
    expect(problems(noCasts)).toEqual(only("pid: true, operations: [cast] }"));
    expect(problems(small)).toEqual(only("operations: [call, cast, info] }"));
    expect(problems({ ...small, maxBytes: undefined, rate: { perSecond: 1, burst: 1 } } as never)).toEqual(
      only("does not apply"),
    );
    expect(problems(small, pids({ action: "allow", maxBytes: 101 }))).toEqual(only("does not apply"));
  });

  it("gets none once pids are restricted as well", () => {
    expect(problems(noCasts, pids({ operations: ["cast"] }))).toEqual([]);
    expect(problems(small, pids({ action: "allow", maxBytes: 100 }))).toEqual([]);
    expect(problems({ action: "allow", ...between, names: ["orders"], audit: true })).toEqual([]);
  });
});
