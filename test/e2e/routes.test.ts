// Routes to `global`, to Elixir's Registry and to functions, and nodes that are frozen or only busy, with
// real nodes.
import { execFileSync } from "node:child_process";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { eachOtp, type Otp } from "../support/peers.ts";
import { BRIDGE, startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";

const ROUTE = { from: "a", to: "b", nodes: ["b1@127.0.0.1", "b2@127.0.0.1"] } as const;
/** Answers every call with its node's name. */
const SERVE =
  "(fun Loop() -> receive {'$gen_call', From, _} -> gen_server:reply(From, node()), Loop() end end)()";

// only the release that the installed Elixir is compiled for
eachOtp("routes", routes, [25]);

function routes({ otp }: Otp): void {
  let two: TwoClusters;
  let b2: Beam;

  const nodesOf = (name: string) => two.bridge.status().targets.find((one) => one.name === name)!.nodes;
  const reach = (name: string, ...states: string[]) =>
    until(
      () => nodesOf(name).every(({ state }, i) => state === states[i]),
      `${name} is ${states.join(", ")}`,
    );
  const call = (name: string) => two.a.eval(`gen_server:call({${name}, ${BRIDGE}}, where)`);
  const quoted = ({ node }: Beam) => `'${node}'`;

  beforeAll(async () => {
    two = await startTwoClusters({
      otpA: otp,
      otpB: otp,
      bridge: {
        routes: [
          { ...ROUTE, name: "orders" },
          { ...ROUTE, name: "{:global, :ledger}", as: "ledger" },
          { ...ROUTE, name: '{:via, Registry, {Billing.Registry, "rates"}}', as: "rates" },
          { ...ROUTE, function: "erlang:node/0" },
          { ...ROUTE, function: "erlang:whereis/1", ready: "endpoint" },
        ],
      },
    });
    b2 = await two.add("b", "b2");
    await b2.eval(`pong = net_adm:ping(${quoted(two.b)}), global:sync()`);
  }, 120_000);
  afterAll(() => two?.stop());

  it("follows a global name when its process ends, and when it moves while the process lives", async () => {
    await expect(call("ledger")).rejects.toThrow("noproc");
    const register = (beam: Beam) =>
      beam.eval(`global:re_register_name(ledger, spawn(fun() -> ${SERVE} end))`);
    await register(b2);
    await reach("ledger", "missing", "up");
    expect(await call("ledger")).toBe(quoted(b2));
    await two.a.eval(`register(watcher, spawn(fun() -> Ref = monitor(process, {ledger, ${BRIDGE}}),
    receive {'DOWN', Ref, process, What, Why} -> persistent_term:put(down, {What, Why}) end end))`);
    await until(() => two.bridge.status().relations === 1, "the name is monitored");
    // This call follows the monitor on the bridge's connection, so the exit cannot overtake the monitor.
    expect(await call("ledger")).toBe(quoted(b2));
    await b2.eval("exit(global:whereis_name(ledger), shutdown)");
    await expect
      .poll(() => two.a.eval("persistent_term:get(down, none)"))
      .toBe(`{{ledger,${BRIDGE}},shutdown}`);
    await register(two.b);
    await reach("ledger", "up", "missing");
    expect(await call("ledger")).toBe(quoted(two.b));
    await register(b2);
    await reach("ledger", "missing", "up");
    expect(await call("ledger")).toBe(quoted(b2));
  });

  it("finds a process in a Registry that starts later, on one node only", async () => {
    const ebin = execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir))"], { encoding: "utf8" });
    await b2.eval(`code:add_path("${ebin}/ebin"), spawn(fun() ->
    {ok, _} = 'Elixir.Registry':start_link([{keys, unique}, {name, 'Elixir.Billing.Registry'}]),
    {ok, _} = 'Elixir.Registry':register('Elixir.Billing.Registry', <<"rates">>, nil), ${SERVE} end)`);
    await reach("rates", "missing", "up");
    expect(await call("rates")).toBe(quoted(b2));
    expect(two.b.output).not.toMatch(/ERROR|undef/);
  });

  it("calls a function where the ready name is, and the pid that it returns", async () => {
    const lookUp = `gen_server:call(erpc:call(${BRIDGE}, erlang, whereis, [endpoint]), where)`;
    await expect(two.a.eval(lookUp)).rejects.toThrow("noconnection");
    await b2.eval(`register(endpoint, spawn(fun() -> ${SERVE} end))`);
    await reach("erlang:whereis/1", "not ready", "up");
    expect(await two.a.eval(lookUp)).toBe(quoted(b2));
    expect(nodesOf("erlang:whereis/1")[1]).toMatchObject({ answered: 1, inFlight: 0 });
  });

  it("avoids a frozen node, and returns to it when it thaws", async () => {
    for (const beam of [two.b, b2]) await beam.eval(`register(orders, spawn(fun() -> ${SERVE} end))`);
    await reach("orders", "up", "up");
    const both = `{gen_server:call({orders, ${BRIDGE}}, where), erpc:call(${BRIDGE}, erlang, node, [])}`;
    await two.b.pause();
    try {
      await reach("orders", "silent", "up");
      expect(await two.a.eval(both)).toBe(`{${quoted(b2)},${quoted(b2)}}`);
    } finally {
      two.b.resume();
    }
    await reach("orders", "up", "up");
    expect(await call("orders")).toBe(quoted(two.b));
  });
}
