// Which rule decides a signal, and why each earlier one does not, asked of `decide` directly.
import { describe, expect, it } from "vitest";
import type { BridgeOptions } from "../../src/plan/options.ts";
import { compilePlan } from "../../src/plan/plan.ts";
import {
  decide,
  functionExports,
  grantingRules,
  grantsAt,
  isOnlyByPattern,
  rulesForNodes,
  servingExport,
} from "../../src/policy/decide.ts";
import { OPERATION } from "../../src/policy/operation.ts";
import { CLUSTERS } from "./support.ts";

const WAY = { from: "shop", to: "billing" };
const ROUTE = { ...WAY, name: "orders", nodes: ["b1@h"] };
const NAME = { ...WAY, subject: "name", target: "orders" };
const DENIED = "default:deny";

const planOf = (policy: object[], options: Partial<BridgeOptions> = {}) =>
  compilePlan({ clusters: CLUSTERS, routes: [], policy, ...options });
const allow = (id: string, rule: object) => ({ id, action: "allow", ...rule });
const deny = (id: string, rule: object) => ({ id, action: "deny", ...rule });
const orders = (...operations: string[]) => ({ names: ["orders"], operations });
const exported = (id: string, rule: object = {}) =>
  allow(id, { from: ["shop"], to: ["billing"], rpc: ["m:f/1"], nodes: ["b1@h"], ...rule });
const question = (operation: string, more: object = {}) => ({
  ...NAME,
  operation: OPERATION[operation.toUpperCase()],
  ...more,
});

/** The deciding rule's id. It must be the same with a trace, which does not use the index. */
function ruleFor(plan, operation: string, more: object = {}): string {
  const { id } = decide(plan, question(operation, more)).rule;
  expect(decide(plan, question(operation, more), []).rule.id).toBe(id);
  return id;
}

it("says why each earlier rule has not decided", () => {
  const rules = {
    "other clusters": deny("a", { from: ["audit"] }),
    "not about names": deny("b", { pid: true }),
    "only for stock": deny("c", { names: ["stock"] }),
    "other operations": deny("d", orders("cast")),
    "other sending nodes": deny("e", { fromNodes: ["s2@h"] }),
    "other receiving nodes": deny("f", { toNodes: ["b2@h"] }),
    "it has mode: log, and would deny this signal if it were enforced": deny("g", { mode: "log" }),
  };
  const plan = planOf([...Object.values(rules), allow("last", orders("info"))]);
  const trace = [];
  const { rule, tried } = decide(plan, question("info", { fromNode: "s1@h", toNode: "b1@h" }), trace);
  expect(trace).toEqual(Object.entries(rules).map(([why, { id }]) => ({ rule: id, why })));
  expect([rule.id, tried.map(({ id }) => id)]).toEqual(["last", ["g"]]);
  expect(ruleFor(plan, "info", { fromNode: "s2@h" })).toBe("e");
  expect(ruleFor(plan, "info", { toNode: "b2@h" })).toBe("f");
});

it("a node that is not given is called *", () => {
  const plan = planOf([
    deny("one", { fromNodes: ["*@h"] }),
    deny("any", { fromNodes: ["*"], toNodes: ["*"] }),
  ]);
  expect(ruleFor(plan, "info")).toBe("any");
});

it("can be asked what one allow rule would do without the others, and deny rules still apply", () => {
  const plan = planOf([
    deny("no", orders("cast")),
    allow("first", orders("info")),
    allow("second", orders("cast", "info")),
  ]);
  const trace = [];
  expect(decide(plan, question("info", { onlyAllowedBy: 2 }), trace).rule.id).toBe("second");
  expect(trace[1]).toEqual({ rule: "first", why: "another rule" });
  expect(ruleFor(plan, "cast", { onlyAllowedBy: 2 })).toBe("no");
});

it("a via route opens its name at the bridge's own node, and not at mirrors", () => {
  const plan = planOf([], { routes: [{ ...ROUTE, name: "{global, orders}", as: "orders" }] });
  const trace = [];
  expect(ruleFor(plan, "call")).toBe("routes[0]");
  expect(decide(plan, question("call", { isAtMirror: true }), trace).rule.id).toBe(DENIED);
  expect(trace[0].why).toBe("it applies only at the bridge's own node, not at mirrors");
  expect(ruleFor(planOf([], { routes: [ROUTE] }), "call", { isAtMirror: true })).toBe("routes[0]");
});

describe("a rule against monitors", () => {
  const [NO, YES] = [deny("no", { operations: ["monitor"] }), allow("yes", orders("call", "cast"))];

  it("denies calls to a process, but neither casts nor function calls", () => {
    const plan = planOf([NO, YES, exported("function")]);
    expect([ruleFor(plan, "call"), ruleFor(plan, "cast")]).toEqual(["no", "yes"]);
    expect(ruleFor(plan, "call", { subject: "rpc", target: "m:f/1", toNode: "b1@h" })).toBe("function");
  });

  it("does not deny calls once an enforced rule has allowed the monitor", () => {
    const trace = [];
    const plan = planOf([allow("monitor", orders("monitor")), NO, YES]);
    expect(decide(plan, question("call"), trace).rule.id).toBe("yes");
    expect(trace[0]).toEqual({ rule: "monitor", why: "other operations" });
    expect(ruleFor(planOf([allow("tried", { ...orders("monitor"), mode: "log" }), NO, YES]), "call")).toBe(
      "no",
    );
  });
});

describe("the pid of one of OTP's own processes", () => {
  const REX = { subject: "pid", target: "rex" };
  const pids = (...operations: string[]) => allow("pids", { pid: true, operations });
  const byName = (...operations: string[]) => allow("name", { names: ["rex"], operations });
  const ALL = pids("call", "cast", "link");

  it("is not covered by a rule for pids, unless that rule allows spawn", () => {
    const trace = [];
    expect(decide(planOf([ALL]), question("cast", REX), trace).rule.id).toBe(DENIED);
    expect(trace).toEqual([{ rule: "pids", why: "not for OTP's own processes" }]);
    expect(ruleFor(planOf([ALL]), "cast", { ...REX, target: "" })).toBe("pids");
    expect(ruleFor(planOf([pids("cast", "spawn")]), "cast", REX)).toBe("pids");
    expect(ruleFor(planOf([deny("no", { pid: true, operations: ["cast"] })]), "cast", REX)).toBe("no");
  });

  it("is open for what the sender may do by name, where a link counts as a monitor", () => {
    const rules = (name: object) =>
      ["cast", "call", "link"].map((operation) => ruleFor(planOf([name, ALL]), operation, REX));
    expect(rules(byName("cast"))).toEqual(["pids", DENIED, DENIED]);
    expect(rules(byName("monitor"))).toEqual([DENIED, DENIED, "pids"]);
  });

  it("is not opened by a via route that is exported under its name", () => {
    const routes = [{ ...ROUTE, name: "{global, orders}", as: "timer_server" }];
    expect(ruleFor(planOf([ALL], { routes }), "cast", { ...REX, target: "timer_server" })).toBe(DENIED);
  });

  it("takes io requests and their monitors if a rule allows io", () => {
    const rules = (rule: object) =>
      ["io", "monitor", "cast", "link"].map((operation) => ruleFor(planOf([rule]), operation, REX));
    expect(rules(pids("io", "monitor", "cast", "link"))).toEqual(["pids", "pids", DENIED, DENIED]);
    expect(rules(pids("monitor"))).toEqual([DENIED, DENIED, DENIED, DENIED]);
  });
});

it("lists the rules for single nodes that could change a verdict, up to a given rule", () => {
  const onNode = (id: string, rule: object) => deny(id, { toNodes: ["b1@h"], ...rule });
  const plan = planOf([
    onNode("cast", { operations: ["cast"] }),
    onNode("monitor", { operations: ["monitor"] }),
    deny("everywhere", { operations: ["info"] }),
    onNode("all", {}),
    onNode("later", {}),
  ]);
  const listed = (operation: string, more = {}, last = plan.rules.written[3]) =>
    Array.from(
      rulesForNodes(plan, question(operation, more), () => last),
      ({ id }) => id,
    ).join(" ");
  expect([listed("call"), listed("cast"), listed("info")]).toEqual(["monitor all", "cast all", "all"]);
  expect(listed("call", { subject: "rpc", target: "m:f/1" })).toBe("all");
  expect(listed("info", {}, plan.rules.written[4])).toBe("all later");
});

it.each([
  [[], false],
  [[{ names: ["ord*"] }], true],
  [[{ names: ["ord*", "stock"] }], true],
  [[{ names: ["ord*", "orders"] }], false],
  [[{ names: ["ord*"] }, { names: ["orders"] }], false],
  [[{ names: ["ord*"], operations: ["spawn"] }], false],
])("with the rules %j, it is %s that only patterns allow a name", (rules, expected) => {
  const plan = planOf(rules.map((rule, i) => allow(`r${i}`, rule)));
  expect(isOnlyByPattern(plan, "shop", "billing", "orders")).toBe(expected);
});

it("a name with a star in it is not allowed exactly by the pattern that is spelled the same", () => {
  expect(isOnlyByPattern(planOf([allow("a", { names: ["ord*"] })]), "shop", "billing", "ord*")).toBe(true);
});

it("grants come from the rules and routes whose nodes match", () => {
  const rules = [
    allow("from", { ...orders("cast"), fromNodes: ["s1@h"] }),
    allow("to", { ...orders("cast"), toNodes: ["b1@h"] }),
  ];
  const granting = grantingRules(
    planOf(rules, { routes: [{ ...ROUTE, name: "{global, orders}", as: "orders" }] }),
    NAME,
  );
  const ids = (...args) =>
    grantsAt(granting, ...args)
      .map(({ id }) => id)
      .join(" ");
  expect(granting.map(({ grant }) => grant.isRule)).toEqual([true, true, false]);
  expect([ids("s1@h", "b1@h", false), ids("s1@h", "b2@h", true), ids("s2@h", "b1@h", true)]).toEqual([
    "from to routes[0]",
    "from",
    "to",
  ]);
});

describe("the export that serves a function", () => {
  const route = (name: string, ...nodes: string[]) => ({ ...WAY, function: name, nodes });
  const nodesOf = (one) => one?.targets.flatMap(({ nodes }) => nodes).join(" ");
  const serving = (plan, target = "m:f/1", from = "shop") =>
    nodesOf(servingExport(plan, { from, target, operation: OPERATION.CALL }));

  it("is one of the matching rules, or the first matching route", () => {
    const rules = [exported("a"), exported("arity", { rpc: ["m:f/2"] }), exported("b", { nodes: ["b2@h"] })];
    const routes = [route("m:f", "b3@h"), route("m:*", "b4@h")];
    const all = (plan, from = "shop") => functionExports(plan, from, "m:f/1").map(nodesOf);
    expect(all(planOf(rules, { routes }))).toEqual(["b1@h", "b2@h", "b3@h"]);
    expect(all(planOf(rules))).toEqual(["b1@h", "b2@h"]);
    expect(all(planOf([], { routes }))).toEqual(["b3@h"]);
    expect(all(planOf(rules), "nobody")).toEqual([]);
  });

  it("is the first that allows the call on any of its nodes", () => {
    const notOn = (...toNodes: string[]) => deny("no", { toNodes });
    const rules = [exported("a", { nodes: ["b1@h", "b2@h"] }), exported("b", { nodes: ["b3@h"] })];
    expect(serving(planOf([notOn("b1@h"), ...rules]))).toBe("b1@h b2@h");
    expect(serving(planOf([notOn("b1@h", "b2@h"), ...rules]))).toBe("b3@h");
    expect(serving(planOf([notOn("*"), ...rules]))).toBeUndefined();
    const routes = [route("m:f", "b1@h"), route("m:f", "b2@h")];
    expect(serving(planOf([notOn("b1@h")], { routes }))).toBe("b1@h b2@h");
  });

  it("is not a rule for other operations, even if a later rule allows the call on its nodes", () => {
    const rules = [exported("a", { operations: ["cast"] }), exported("b", { nodes: ["b1@h", "b2@h"] })];
    expect(serving(planOf(rules))).toBe("b1@h b2@h");
  });
});

it("finds the rules for particular nodes when there are enough of them to be indexed", () => {
  const ids = Array.from({ length: 100 }, (_, i) => `b${i}`);
  const plan = planOf(ids.map((id) => deny(id, { names: ["orders"], toNodes: [`${id}@h`] })));
  const found = rulesForNodes(plan, question("cast"), () => plan.rules.written.at(-1));
  expect(Array.from(found, ({ id }) => id)).toEqual(ids);
});
