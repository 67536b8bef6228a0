import { lookupPort, register } from "@isthmus/epmd-client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Ends, startTwoBridges, type TwoBridges } from "../support/two-bridges.ts";
import { until } from "../support/two-clusters.ts";

const BILLING1 = "'billing1@127.0.0.1'";

/** A process of billing1 that comes twice: in a binary, which the bridges cannot translate, and as itself. */
const IN_BINARY = `Pid = binary_to_term(rpc:call(${BILLING1}, erlang, apply, [fun() -> term_to_binary(whereis(orders)) end, []])),
  {gen_server:call(Pid, {add, 1, 2}), Pid =:= rpc:call(${BILLING1}, erlang, whereis, [orders])}`;

describe.each([false, true])("between two sites that trust each other fully, visible: %s", (visible) => {
  const ends = new Ends();
  let two: TwoBridges;
  const near = (code: string) => two.shop.beam.eval(code);

  beforeAll(async () => {
    const pairs = [{ clusters: ["shop", "billing"], trust: "full", visible }] as const;
    two = await startTwoBridges(ends, { north: { pairs, routes: [] }, south: { pairs, routes: [] } });
    await two.joined();
    await until(async () => (await near(`net_adm:ping(${BILLING1})`)) === "pong", "billing1 has a mirror");
  });
  afterAll(() => ends.run());

  it.each([
    ["a call by name", `gen_server:call({orders, ${BILLING1}}, {add, 1, 2})`, "3"],
    ["rpc", `rpc:call(${BILLING1}, erlang, node, [])`, BILLING1],
    ["a closure in erpc", `X = 40, erpc:call(${BILLING1}, fun() -> {node(), X + 2} end)`, `{${BILLING1},42}`],
    ["a pid", `node(rpc:call(${BILLING1}, erlang, whereis, [orders]))`, BILLING1],
    ["a pid in a binary", IN_BINARY, "{3,true}"],
    [
      "a monitor by name",
      `M = monitor(process, {missing, ${BILLING1}}), receive {'DOWN', M, _, Who, Why} -> {Who, Why} after 5000 -> lost end`,
      `{{missing,${BILLING1}},noproc}`,
    ],
    [
      "the end of a process",
      `{P, R} = spawn_monitor(${BILLING1}, fun() -> exit(done) end), receive {'DOWN', R, _, P, End} -> End after 5000 -> lost end`,
      "done",
    ],
  ])("%s reaches the node itself", async (_what, code, expected) => {
    expect(await near(code)).toBe(expected);
  });

  it("the node is visible if it should be", async () => {
    expect(await near("nodes()")).toBe(visible ? `[${BILLING1}]` : "[]");
  });

  it("a direct connection with the node is reported", async () => {
    const { shop, billing } = two;
    await two.north.close();
    // The mirrors have the names of the real nodes, so a direct connection can fail until both are gone.
    await expect.poll(() => near("nodes(connected)")).not.toContain("billing1@");
    await expect.poll(() => billing.beam.eval("nodes(connected)")).not.toContain("shop1@");
    // shop1 finds billing1, and has its cookie
    const { port = 0 } = (await lookupPort("billing1", { port: billing.epmd.port })) ?? {};
    const found = await register({ name: "billing1", port, epmd: { port: shop.epmd.port } });
    await near(`erlang:set_cookie(${BILLING1}, cookie_of_billing)`);
    expect(await near(`net_adm:ping(${BILLING1})`)).toBe("pong");
    await two.startNorth();
    const direct = { cluster: "shop", node: "shop1@127.0.0.1", to: "billing", peer: "billing1@127.0.0.1" };
    await expect.poll(() => two.north.status().directConnections, { timeout: 30_000 }).toEqual([direct]);
    await found.close();
    await near(`erlang:set_cookie(${BILLING1}, cookie_of_shop), erlang:disconnect_node(${BILLING1})`);
    await expect.poll(() => two.north.status().directConnections, { timeout: 30_000 }).toEqual([]);
    await expect.poll(() => near(`net_adm:ping(${BILLING1})`), { timeout: 60_000 }).toBe("pong");
  });

  it("a node that is lost there is lost here", async () => {
    await near(`monitor_node(${BILLING1}, true)`);
    await two.billing.beam.kill();
    expect(await near("receive {nodedown, Node} -> Node after 20000 -> none end")).toBe(BILLING1);
  });
});
