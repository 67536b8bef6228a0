// Three clusters at one bridge. What one of them was given works there, and nowhere else.
import type { Bridge, BridgeOptions } from "@isthmus/bridge";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { OPEN_PIDS, startAdapted, withPlainMessages } from "../support/open-pids.ts";
import { Ends } from "../support/two-bridges.ts";
import { BRIDGE, ORDERS, TOOLS, until } from "./arena.ts";

/** All use `orders` of `b`, as `orders`; `a` and `c` have each other's. */
const route = (from: string, to: string, as = "orders") => ({
  from,
  to,
  name: "orders",
  as,
  nodes: [`${to}1@127.0.0.1`],
});
/** Opens pids in both directions between the clusters that a route joins. */
const pidRule = ({ from, to }) => ({ ...OPEN_PIDS, from: [from, to], to: [from, to] });
const WITHOUT_C_TO_B = [
  route("a", "b"),
  route("b", "a"),
  route("c", "a", "orders_of_a"),
  route("a", "c", "orders_of_c"),
];

describe.each<[string, BridgeOptions["pairs"]]>([
  ["clusters that do not trust each other", []],
  ["two that trust each other, and a third one", [{ clusters: ["a", "b"], trust: "full" }]],
])("%s", (_title, pairs) => {
  const ends = new Ends();
  const nodes = new Map<string, Beam>();
  let bridge: Bridge;
  const at = (node: string, code: string) => nodes.get(node)!.eval(code);

  beforeAll(async () => {
    const clusters: Record<string, BridgeOptions["clusters"][string]> = {};
    const start = async (id: string, names: readonly string[]): Promise<void> => {
      const epmd = ends.add(await startEpmd(), (one) => one.stop());
      const cookie = `cookie_of_${id}`;
      for (const name of names) {
        const beam = await startBeam({ name: `${name}@127.0.0.1`, cookie, epmdPort: epmd.port, otp: 27 });
        nodes.set(
          name,
          ends.add(beam, (one) => one.stop()),
        );
        await beam.eval("isthmus_probe:orders(orders)");
      }
      clusters[id] = {
        node: "bridge@127.0.0.1",
        cookie,
        listen: { host: "127.0.0.1" },
        epmd: { host: "127.0.0.1", port: epmd.port },
        hosts: names.map((name) => `${name}@127.0.0.1`),
      };
    };
    await Promise.all([start("a", ["a1", "a2"]), start("b", ["b1"]), start("c", ["c1"])]);
    const routes = [...WITHOUT_C_TO_B, route("c", "b")];
    const options: BridgeOptions = { clusters, routes, policy: routes.map(pidRule), pairs: pairs! };
    bridge = ends.add(await startAdapted(options, withPlainMessages), (one) => one.close());
    const connected = () => bridge.status().clusters.every(({ connected }) => connected.length > 0);
    await until(connected, "the bridge is connected");
    for (const node of ["a1", "c1"]) {
      await at(node, TOOLS);
      await at(node, `{Server, _} = gen_server:call(${ORDERS}, whoami)`);
    }
  });
  afterAll(() => ends.run());

  it("a process may be passed on within a cluster", async () => {
    const sum = () =>
      at(
        "a1",
        `pong = net_adm:ping('a2@127.0.0.1'), rpc:call('a2@127.0.0.1', gen_server, call, [Server, {add, 1, 2}])`,
      );
    // with full trust b1 has a mirror, which connects to a2 by itself
    await expect.poll(sum).toBe("3");
  });

  it("the numbers of a process that one cluster was given are worth nothing in another", async () => {
    // both know the same process
    const numbers = await at("a1", "Numbers(Server)");
    expect(await at("c1", "Fate(Server)")).toBe("alive");
    expect(await at("c1", `Fate(Change(Server, fun(_) -> ${numbers} end))`)).toBe("noproc");
    const stolen = `Fate(Change(Server, fun({_, _, Creation}) -> {Id, Serial, _} = ${numbers}, {Id, Serial, Creation} end))`;
    expect(await at("c1", stolen)).toBe("noproc");
  });

  it("a process that is passed on to a third cluster works there only as far as a route joins the two", async () => {
    const pass = async () => {
      await at("a1", `gen_server:cast({orders_of_c, ${BRIDGE}}, {note, Server})`);
      await until(async () => (await at("c1", "gen_server:call(orders, notes)")) !== "[]", "it has come");
      return at(
        "c1",
        `(fun() -> [Passed] = gen_server:call(orders, notes), gen_server:call(orders, forget),
      case catch gen_server:call(Passed, {add, 1, 2}) of {'EXIT', {Why, _}} -> Why; Sum -> Sum end end)()`,
      );
    };
    expect(await pass()).toBe("3");
    await bridge.reload({ routes: WITHOUT_C_TO_B, policy: WITHOUT_C_TO_B.map(pidRule) });
    expect(await pass()).toBe("noproc");
  });

  it("a third cluster runs no functions", async () => {
    const outcome = await at("c1", `catch erpc:call(${BRIDGE}, application, set_env, [kernel, owned, yes])`);
    expect(outcome).toMatch(/undef/);
    expect(await at("c1", `rpc:call(${BRIDGE}, erlang, node, [])`)).toMatch(/badrpc/);
    expect(await at("b1", "application:get_env(kernel, owned)")).toBe("undefined");
  });
});
