import type { PolicyRule } from "@isthmus/bridge";
import { raise } from "@isthmus/core";
import { atom, ExportFun, type Pid, parseTerm, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { BRIDGE, down, startTwoClusters, type TwoClusters } from "./two-clusters.ts";

const RULE: PolicyRule = {
  action: "allow",
  from: ["shop"],
  to: ["billing"],
  rpc: ["orders:lookup/1", "orders:fail/1", "orders:start/0"],
  nodes: ["billing1@billing", "billing2@billing"],
};

/** Functions in billing that the shop may call, plus one that it may not. */
async function start(rule: Partial<PolicyRule> = {}): Promise<TwoClusters> {
  const two = await startTwoClusters({ routes: [], policy: [{ ...RULE, ...rule }] });
  for (const node of [two.billing1, two.clusters.node("billing2")])
    node.processes.expose({
      "orders:lookup/1": (item) => tuple(atom(node.name), item!),
      "orders:lookup/2": () => atom("secret"),
      "orders:delete/1": () => atom("deleted"),
      "orders:fail/1": (how) => raise(String(how) as "throw", atom("failed")),
      "orders:start/0": () => node.spawn().pid,
    });
  return two;
}

const ON_BILLING1 = (item: number) => tuple(atom("billing1@billing"), item);
const UNDEF = { code: "RPC_FAILED", context: { class: "error", reason: atom("undef") } };

it("erpc and rpc run what a rule lists, and return its result", async () => {
  await using two = await start();
  const { erpc } = two.shop1.processes;
  expect(await erpc.call(BRIDGE, "orders", "lookup", [1])).toEqual(ON_BILLING1(1));
  expect(await erpc.rpc(BRIDGE, "orders", "lookup", [2])).toEqual(ON_BILLING1(2));
  const rex = tuple(atom("call"), atom("orders"), atom("lookup"), [3], two.shop1.processes.groupLeader);
  expect(await two.shop1.call({ name: "rex", node: BRIDGE }, rex)).toEqual(ON_BILLING1(3));
});

it.each([
  ["throw", "error", "nocatch"],
  ["error", "error", "failed"],
  ["exit", "exit", "failed"],
])("%s of the function reaches the caller as %s:%s", async (how, arrivesAs, reason) => {
  await using two = await start();
  const call = two.shop1.processes.erpc.call(BRIDGE, "orders", "fail", [Buffer.from(how)]);
  await expect(call).rejects.toMatchObject({ context: { class: arrivesAs, reason: atom(reason) } });
});

it("other functions do not exist: another name, arity or module, or a nested call", async () => {
  await using two = await start();
  const { erpc } = two.shop1.processes;
  await expect(erpc.call(BRIDGE, "orders", "delete", [1])).rejects.toMatchObject(UNDEF);
  await expect(erpc.call(BRIDGE, "orders", "lookup", [1, 2])).rejects.toMatchObject(UNDEF);
  await expect(erpc.call(BRIDGE, "os", "cmd", [parseTerm('"id"')])).rejects.toMatchObject(UNDEF);
  const inside = [atom("orders"), atom("delete"), [1]];
  await expect(erpc.call(BRIDGE, "erlang", "apply", inside)).rejects.toMatchObject(UNDEF);
  expect(two.clusters.denied).toContainEqual(
    expect.objectContaining({ cluster: "shop", target: "orders:delete/1" }),
  );
});

it("a denied call is logged as a call, even if there is no rule for functions", async () => {
  await using two = await startTwoClusters();
  const call = two.shop1.processes.erpc.call(BRIDGE, "Billing.Report", "run", []);
  await expect(call).rejects.toMatchObject(UNDEF);
  expect(two.clusters.denied).toMatchObject([{ operation: "call", target: "Elixir.Billing.Report:run/0" }]);
});

it("a rule applies to one direction", async () => {
  await using two = await start();
  two.shop1.processes.expose({ "orders:lookup/1": () => 1 });
  await expect(two.billing1.processes.erpc.call(BRIDGE, "orders", "lookup", [1])).rejects.toMatchObject(
    UNDEF,
  );
});

it("the next node runs the function when the first one disconnects", async () => {
  await using two = await start();
  await two.billing1.close();
  const lookup = () => two.shop1.processes.erpc.call(BRIDGE, "orders", "lookup", [1]).catch(() => 0);
  await expect.poll(lookup).toEqual(tuple(atom("billing2@billing"), 1));
});

it("a pid in a result answers its caller, and no more", async () => {
  await using two = await start();
  const pid = (await two.shop1.processes.erpc.call(BRIDGE, "orders", "start", [])) as Pid;
  expect(pid.node).toBe(atom(BRIDGE));
  two.shop1.send(pid, atom("hello"));
  await expect.poll(() => two.clusters.denied).toMatchObject([{ operation: "info", to: "billing" }]);
});

it("arguments with funs are denied unless the rule allows them", async () => {
  const fun = new ExportFun(atom("os"), atom("cmd"), 1);
  await using two = await start();
  const call = two.shop1.processes.erpc.call(BRIDGE, "orders", "lookup", [[fun]]);
  await expect(call).rejects.toMatchObject({ code: "RPC_FAILED" });
  await using other = await start({ funs: true });
  // The rule covers the arguments, and not the result.
  expect(await other.shop1.processes.erpc.call(BRIDGE, "orders", "lookup", [fun])).toEqual(
    tuple(atom("billing1@billing"), tuple(atom("removed_fun"), 1)),
  );
});

describe("spawn", () => {
  const spawn = (two: TwoClusters, options = {}) =>
    two.shop1.processes.spawnOn(BRIDGE, "orders", "fail", [Buffer.from("exit")], options);

  it("needs its own operation", async () => {
    await using two = await start();
    const parent = two.shop1.spawn();
    const { pid } = await spawn(two, { as: parent });
    expect((await down(parent, pid)).reason).not.toBe(atom("failed"));
    expect(two.clusters.denied).toMatchObject([{ operation: "spawn", target: "orders:fail/1" }]);
  });

  it("starts a process that is monitored and linked", async () => {
    await using two = await start({ operations: ["call", "cast", "spawn"] });
    const parent = two.shop1.spawn({ trapExit: true });
    const { pid, monitor } = await spawn(two, { as: parent, link: true, monitor: true });
    const ends = [await parent.receive(), await parent.receive()];
    expect(ends).toContainEqual(tuple(atom("EXIT"), pid, atom("failed")));
    expect(ends).toContainEqual(tuple(atom("DOWN"), monitor!, atom("process"), pid, atom("failed")));
    expect(two.relations).toBe(0);
  });
});

it("a function counts against max_relations until it ends, even if its caller has given up", async () => {
  await using two = await start({ rpc: ["orders:wait/0"], operations: ["spawn"] });
  let finish: () => void;
  const finished = new Promise<number>((resolve) => (finish = () => resolve(0)));
  two.billing1.processes.expose({ "orders:wait/0": () => finished });
  const caller = two.shop1.spawn();
  const options = { as: caller, monitor: true };
  const { monitor } = await two.shop1.processes.spawnOn(BRIDGE, "orders", "wait", [], options);
  caller.demonitor(monitor!);
  await two.read();
  expect(two.relations).toBe(1);
  finish();
  await expect.poll(() => two.relations).toBe(0);
});

it("a call of rex whose caller gives up while the node connects leaves no monitor", async () => {
  await using two = await start();
  const rex = { name: "rex", node: BRIDGE };
  const lookup = tuple(atom("call"), atom("orders"), atom("lookup"), [1], two.shop1.processes.groupLeader);
  const caller = two.shop1.spawn();
  two.clusters.bridge.node("billing").disconnect("billing1@billing");
  two.clusters.bridge.node("billing").disconnect("billing2@billing");
  const ref = caller.monitor(rex);
  caller.send(rex, tuple(atom("$gen_call"), tuple(caller.pid, ref), lookup));
  caller.demonitor(ref);
  await expect.poll(() => two.shop1.call(rex, lookup).catch(() => 0)).toEqual(ON_BILLING1(1));
  expect(two.relations).toBe(0);
});
