import { atom } from "@isthmus/etf";
import { FOUND } from "@isthmus/etf/raw";
import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import type { PolicyRule } from "../../src/plan/options.ts";
import { RESERVED_NAMES } from "../../src/plan/reserved-names.ts";
import { decide, type Passed } from "../../src/policy/decide.ts";
import { VERDICT } from "../../src/policy/decision.ts";
import { OPERATIONS, type Operation } from "../../src/policy/operation.ts";
import { policyOf } from "./support.ts";

const ROUTES = [{ from: "shop", to: "billing", name: "orders" }];
const [SHOP1, SHOP2, BILLING1] = ["shop1@h", "shop2@h", "billing1@h"].map((text) => atom(text)) as [
  ReturnType<typeof atom>,
  ReturnType<typeof atom>,
  ReturnType<typeof atom>,
];

function setUp(rules: readonly PolicyRule[], routes = ROUTES) {
  const clock = new FakeClock();
  const policy = policyOf({ policy: rules, routes }, clock);
  const at = (operation: Operation) => OPERATIONS.indexOf(operation);
  return {
    clock,
    policy,
    name: (operation: Operation, name = "orders", sender = SHOP1) =>
      policy.direction("shop", "billing").name(atom(name), sender, BILLING1)[at(operation)]!,
    pid: (operation: Operation, from = "shop", to = "billing") =>
      policy.direction(from, to).pid(SHOP1, BILLING1)[at(operation)]!,
    allowed: (subject: "name" | "pid") =>
      OPERATIONS.filter((_one, i) => {
        const direction = policy.direction("shop", "billing");
        const decisions =
          subject === "name"
            ? direction.name(atom("orders"), SHOP1, BILLING1)
            : direction.pid(SHOP1, BILLING1);
        return decisions[i]!.allows;
      }),
  };
}

describe("a policy without rules", () => {
  it("allows what a route needs, and nothing else", () => {
    const { allowed, name } = setUp([]);
    expect(allowed("name")).toEqual(["call", "cast", "info", "reply", "monitor"]);
    expect(name("call").rule).toBe("routes[0]");
    expect(name("system").rule).toBe("default:deny");
    expect(name("call", "secrets").allows).toBe(false);
  });

  it("allows send, monitor and link by pid, both ways, between clusters with a route", () => {
    const { allowed, pid } = setUp([]);
    expect(allowed("pid")).toEqual(["call", "cast", "info", "reply", "monitor", "link"]);
    expect(pid("call", "billing", "shop").allows).toBe(true);
    expect(pid("call", "shop", "audit")).toMatchObject({ allows: false, rule: "default:deny" });
    expect(pid("exit")).toMatchObject({ allows: false, rule: "default:deny" });
  });
});

describe("a policy with mirrors", () => {
  const routes = [{ from: "shop", to: "billing", name: "orders", nodes: ["billing1@*"] }];
  const calls = (mirrors: readonly { from: string; to: string }[], node: string) =>
    policyOf({ routes, mirrors }).direction("shop", "billing").name(atom("orders"), SHOP1, atom(node))[
      OPERATIONS.indexOf("call")
    ]!.allows;

  it("allows the name of a route on the nodes of the route, and not on others that are mirrored", () => {
    const mirrors = [{ from: "shop", to: "billing" }];
    expect(calls(mirrors, "billing1@h")).toBe(true);
    expect(calls(mirrors, "billing2@h")).toBe(false);
    // without mirrors only the bridge chooses the node
    expect(calls([], "billing2@h")).toBe(true);
  });
});

describe("rules", () => {
  it("decide in their order, before the routes", () => {
    const { name } = setUp([
      { action: "allow", from: ["shop"], names: ["orders"], operations: ["cast"] },
      { id: "quiet", action: "deny", to: ["billing"], names: ["ord*"], operations: ["cast", "info"] },
    ]);
    expect(name("cast")).toMatchObject({ allows: true, rule: "policy[0]" });
    expect(name("info")).toMatchObject({ allows: false, rule: "quiet" });
    expect(name("call")).toMatchObject({ allows: true, rule: "routes[0]" });
  });

  it("match clusters, nodes, names and operations", () => {
    const { name, policy } = setUp([
      { action: "deny", fromNodes: ["shop2@*"] },
      { action: "deny", from: ["audit"] },
      { action: "deny", toNodes: ["other*"] },
    ]);
    expect(name("call", "orders", SHOP1).allows).toBe(true);
    expect(name("call", "orders", SHOP2)).toMatchObject({ allows: false, rule: "policy[0]" });
    expect(policy.direction("shop", "billing").name(atom("orders"), SHOP1, atom("other@h"))[0]!.rule).toBe(
      "policy[2]",
    );
  });

  it("send stands for every kind of message", () => {
    const { allowed } = setUp([{ action: "deny", names: ["orders"], operations: ["send"] }]);
    expect(allowed("name")).toEqual(["monitor"]);
  });

  it("a deny without a subject denies everything", () => {
    const { allowed } = setUp([{ action: "deny", from: ["shop"] }]);
    expect([allowed("name"), allowed("pid")]).toEqual([[], []]);
  });

  it("allow what the defaults deny", () => {
    const { pid } = setUp([{ action: "allow", pid: true, operations: ["exit", "group_leader"] }]);
    expect([pid("exit").allows, pid("group_leader").allows, pid("system").allows]).toEqual([
      true,
      true,
      false,
    ]);
    expect(pid("link").rule).toBe("default:pids");
  });

  it("match OTP's processes only by their literal name", () => {
    const { name } = setUp([{ action: "allow", names: ["*"], to: ["billing"] }]);
    expect(name("call", "anything").allows).toBe(true);
    for (const reserved of RESERVED_NAMES) expect(name("call", reserved).allows, reserved).toBe(false);
    expect(setUp([{ action: "allow", names: ["logger"] }]).name("info", "logger").allows).toBe(true);
    expect(setUp([{ action: "deny", names: ["*"] }]).name("call", "rex").allows).toBe(false);
  });

  it("match functions by module, name and arity", () => {
    const { policy } = setUp([
      { action: "deny", rpc: ["orders:delete*"] },
      { action: "allow", to: ["billing"], rpc: ["orders:*"], nodes: ["billing1@h"] },
    ]);
    const rpc = (mfa: string, operation: Operation = "call") =>
      policy.functionExport("shop", mfa, "shop1@h", OPERATIONS.indexOf(operation))?.targets[0];
    expect(rpc("orders:lookup/1")).toMatchObject({ to: "billing", nodes: ["billing1@h"] });
    for (const refused of ["orders:delete_all/0", "os:cmd/1", "erlang:apply/3"])
      expect(rpc(refused)).toBeUndefined();
    expect(rpc("orders:lookup/1", "spawn")).toBeUndefined();
  });

  it("bound their cache, even when a peer invents node names", { tags: ["long"] }, () => {
    const { name } = setUp([{ action: "deny", fromNodes: ["evil*"] }]);
    for (let i = 0; i < 10_000; i++) {
      const sender = atom(i % 2 === 0 ? `evil${i}@h` : `shop${i}@h`);
      expect(name("call", "orders", sender).allows).toBe(i % 2 === 1);
    }
  });

  it("find one name among many, in their order", () => {
    const rules: PolicyRule[] = Array.from({ length: 10_000 }, (_one, i) => ({
      action: i % 2 === 0 ? "allow" : "deny",
      names: [`service_${i >> 1}`],
      operations: ["call"],
    }));
    rules.splice(6000, 0, { id: "pattern", action: "deny", names: ["service_*0"], operations: ["call"] });
    const { name } = setUp(rules);
    expect(name("call", "service_1500").rule).toBe("policy[3000]");
    expect(name("call", "service_3500").rule).toBe("pattern");
    expect(name("call", "service_3501").rule).toBe("policy[7003]");
    expect(name("call", "service_none").rule).toBe("default:deny");
  });

  it("are evaluated once per name", () => {
    const { policy } = setUp([]);
    const direction = policy.direction("shop", "billing");
    expect(direction.name(atom("orders"), SHOP1, BILLING1)).toBe(
      direction.name(atom("orders"), SHOP2, BILLING1),
    );
    expect(direction.pid(SHOP1, BILLING1)).toBe(direction.pid(SHOP2, BILLING1));
  });
});

describe("limits", () => {
  it("deny a message that is larger than max_bytes", () => {
    const { name } = setUp([{ action: "allow", names: ["orders"], maxBytes: 100 }]);
    expect([name("call").judge(100, 0), name("call").judge(101, 0)]).toEqual([
      VERDICT.ALLOWED,
      VERDICT.TOO_LARGE,
    ]);
  });

  it("allow each sending cluster a burst, and then a fixed rate", () => {
    const { name, clock, policy } = setUp([
      { action: "allow", names: ["orders"], rate: { perSecond: 10, burst: 3 } },
    ]);
    const judged = (count: number) => Array.from({ length: count }, () => name("call").judge(1, 0));
    expect(judged(4)).toEqual([VERDICT.ALLOWED, VERDICT.ALLOWED, VERDICT.ALLOWED, VERDICT.TOO_MANY]);
    // all signals that the rule allows share one token bucket
    expect(name("cast").judge(1, 0)).toBe(VERDICT.TOO_MANY);
    const other = policy.direction("audit", "billing").name(atom("orders"), SHOP1, BILLING1)[0]!;
    expect(other.judge(1, 0)).toBe(VERDICT.ALLOWED);
    clock.advance(100);
    expect(judged(2)).toEqual([VERDICT.ALLOWED, VERDICT.TOO_MANY]);
    clock.advance(3_600_000);
    expect(judged(4)).toEqual([VERDICT.ALLOWED, VERDICT.ALLOWED, VERDICT.ALLOWED, VERDICT.TOO_MANY]);
  });
});

describe("funs and trace tokens", () => {
  it("cross only where a rule allows them", () => {
    const funs = [0, FOUND.FUN, FOUND.FUN | FOUND.EVALUATED];
    const judged = (rule: Partial<PolicyRule>) => {
      const all = { action: "allow", to: ["billing"], ...rule } as PolicyRule;
      const { name, policy } = setUp([all]);
      const decision = rule.rpc
        ? policy.direction("shop", "billing").rpc("m:f/1", "shop1@h", "b@h", 0)!
        : name("call");
      return funs.map((found) => decision.judge(1, found));
    };
    const { ALLOWED, FUN } = VERDICT;
    expect(judged({ names: ["orders"] })).toEqual([ALLOWED, ALLOWED, FUN]);
    expect(judged({ names: ["orders"], funs: true })).toEqual([ALLOWED, ALLOWED, ALLOWED]);
    expect(judged({ rpc: ["m:f"], nodes: ["b@h"] })).toEqual([ALLOWED, FUN, FUN]);
    expect(judged({ rpc: ["m:f"], nodes: ["b@h"], funs: true })).toEqual([ALLOWED, ALLOWED, ALLOWED]);
    const { name } = setUp([{ action: "allow", names: ["orders"], operations: ["call"], trace: true }]);
    expect([name("call").trace, name("cast").trace]).toEqual([true, false]);
  });
});

describe("two clusters that trust each other", () => {
  const pairs = [{ clusters: ["shop", "next"], trust: "full" } as const];
  const policy = policyOf({ policy: [{ action: "deny" }], pairs });

  it("may send each other any signal, regardless of the rules", () => {
    for (const [from, to] of [
      ["shop", "next"],
      ["next", "shop"],
    ] as const) {
      const direction = policy.direction(from, to);
      expect(direction.trusted).toBe(true);
      for (const decisions of [direction.name(atom("rex"), SHOP1, SHOP2), direction.pid(SHOP1, SHOP2)])
        for (const decision of decisions) {
          expect(decision).toMatchObject({ allows: true, trace: true });
          expect(decision.judge(1e9, FOUND.FUN | FOUND.EVALUATED)).toBe(VERDICT.ALLOWED);
        }
      expect(policy.direction(from, to).rpc("os:cmd/1", "a@h", "b@h", 0)?.allows).toBe(true);
      expect(policy.group(from, to, "orders", "b@h").allows).toBe(true);
    }
  });

  it("give no access to a third cluster", () => {
    for (const [from, to] of [
      ["shop", "billing"],
      ["billing", "shop"],
      ["next", "billing"],
    ] as const) {
      const direction = policy.direction(from, to);
      expect(direction.trusted).toBe(false);
      expect(direction.pid(SHOP1, SHOP2).every(({ allows }) => !allows)).toBe(true);
    }
  });
});

describe("explain", () => {
  const question = {
    from: "shop",
    to: "billing",
    subject: "name",
    target: "orders",
  } as const;

  it("names the rule that decides, and why earlier rules do not match", () => {
    const { policy } = setUp([
      { action: "deny", from: ["audit"] },
      { id: "casts", action: "deny", names: ["orders"], operations: ["cast"] },
      { action: "allow", pid: true },
    ]);
    const explain = (operation: Operation) => {
      const passed: Passed[] = [];
      const { rule } = decide(policy.plan, { ...question, operation: OPERATIONS.indexOf(operation) }, passed);
      return { decides: rule, passed };
    };
    expect(explain("call")).toMatchObject({
      decides: { allows: true, id: "routes[0]" },
      passed: [
        { rule: "policy[0]", why: "other clusters" },
        { rule: "casts", why: "other operations" },
        { rule: "policy[2]", why: "not about names" },
      ],
    });
    expect(explain("cast")).toMatchObject({ decides: { allows: false, id: "casts" } });
    expect(explain("system")).toMatchObject({
      decides: { allows: false, id: "default:deny" },
    });
  });
});

describe("functions on a node that is mirrored", () => {
  const rpcAt = (rules: readonly PolicyRule[], mfa: string, node = "billing1@h", sender = "shop1@h") =>
    setUp(rules).policy.direction("shop", "billing").rpc(mfa, sender, node, OPERATIONS.indexOf("call"))?.rule;

  it("need a rule that lists them, for that node if the rule names nodes", () => {
    const rule: PolicyRule = { id: "ours", action: "allow", rpc: ["orders:look/1"], nodes: ["billing1@h"] };
    expect(rpcAt([], "orders:look/1")).toBeUndefined();
    expect(rpcAt([rule], "orders:look/1")).toBe("ours");
    expect(rpcAt([rule], "orders:drop/1")).toBeUndefined();
    expect(rpcAt([rule], "orders:look/1", "billing2@h")).toBeUndefined();
    expect(rpcAt([{ ...rule, nodes: ["billing*"] }], "orders:look/1", "billing2@h")).toBe("ours");
    const { nodes: _nodes, ...anywhere } = rule;
    expect(rpcAt([anywhere], "orders:look/1", "billing2@h")).toBe("ours");
    expect(rpcAt([{ ...anywhere, to: ["other"] }], "orders:look/1")).toBeUndefined();
    expect(rpcAt([{ ...anywhere, fromNodes: ["shop2@h"] }], "orders:look/1")).toBeUndefined();
  });

  it("the first rule that matches decides, also a deny", () => {
    const rules: PolicyRule[] = [
      { action: "deny", toNodes: ["billing2@h"] },
      { id: "ours", action: "allow", rpc: ["orders:look/1"] },
    ];
    expect(rpcAt(rules, "orders:look/1")).toBe("ours");
    expect(rpcAt(rules, "orders:look/1", "billing2@h")).toBeUndefined();
    // a rule that allows all signals to pids does not allow functions
    expect(rpcAt([{ action: "allow", pid: true }], "orders:look/1")).toBeUndefined();
  });
});
