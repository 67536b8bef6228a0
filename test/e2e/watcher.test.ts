// What watching costs a real node, and that batched questions still notice every change.
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { eachOtp, type Otp } from "../support/peers.ts";
import { BRIDGE, startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";

const ROUTE = { from: "a", to: "b", nodes: ["b*"] } as const;
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}${i}`);
const [LOCAL, GLOBAL] = [numbered("local", 80), numbered("global", 18)];
const SERVER =
  "spawn(fun Loop() -> receive {'$gen_call', From, _} -> gen_server:reply(From, ok), Loop() end end)";
/** A registry that raises for every key but one. */
const REGISTRY = ["-module(picky).", "-export([whereis_name/1]).", "whereis_name(good) -> whereis(local0)."];

eachOtp("the watcher", watcher);

function watcher({ otp }: Otp): void {
  let two: TwoClusters;
  const stateOf = (name: string) =>
    two.bridge.status().targets.find((one) => one.name === name)!.nodes[0]!.state;
  const reach = (name: string, state: string) => until(() => stateOf(name) === state, `${name} is ${state}`);
  const missing = () => two.bridge.status().names.flatMap(({ name, nodes }) => (nodes.length ? [] : [name]));
  const packets = async (beam: Beam) =>
    Number(await beam.eval(`element(2, net_kernel:node_info(${BRIDGE}, in))`));
  const signalsPerSecond = async () => {
    const [since, before] = [performance.now(), await packets(two.b)];
    await sleep(2000);
    return (1000 * ((await packets(two.b)) - before)) / (performance.now() - since);
  };

  beforeAll(async () => {
    const routes = [
      ...LOCAL.map((name) => ({ ...ROUTE, name })),
      ...GLOBAL.map((as) => ({ ...ROUTE, name: `{global, ${as}}`, as })),
      ...["good", "bad"].map((as) => ({ ...ROUTE, name: `{via, picky, ${as}}`, as })),
    ];
    two = await startTwoClusters({ otpA: otp, otpB: otp, bridge: { routes } });
    await two.b.eval(`[register(Name, ${SERVER}) || Name <- [${LOCAL}]],
      [global:register_name(Name, ${SERVER}) || Name <- [${GLOBAL}]],
      code:load_binary(picky, "", element(3, compile:forms([
        element(2, erl_parse:parse_form(element(2, erl_scan:string(Text)))) || Text <- ${JSON.stringify(REGISTRY)}])))`);
  }, 120_000);
  afterAll(() => two?.stop());

  it("finds all names, although the registry raises for one of them", async () => {
    await expect.poll(missing, { timeout: 20_000 }).toEqual(["bad"]);
    expect(two.b.output).not.toMatch(/ERROR/);
  });

  it("sends a node at most 20 signals a second for 100 idle routes", async () => {
    // The missing name accounts for ten of them.
    expect(await signalsPerSecond()).toBeLessThanOrEqual(20);
    expect(missing()).toEqual(["bad"]);
  });

  it("notices a name that is unregistered, or moves, while its process lives", async () => {
    await two.b.eval(
      `unregister(local1), unregister(local2), register(local2, ${SERVER}), global:unregister_name(global1)`,
    );
    await reach("local1", "missing");
    await reach("global1", "missing");
    await two.b.eval(`register(local1, ${SERVER})`);
    await reach("local1", "up");
    // The bridge has moved its monitor to the new process.
    await expect
      .poll(() => two.b.eval("length(element(2, process_info(whereis(local2), monitored_by)))"))
      .toBe("1");
    expect(missing()).toEqual(["global1", "bad"]);
  });

  it("does not ping a caller after each answer", async () => {
    const before = await packets(two.a);
    await two.a.eval(
      `[begin ok = gen_server:call({local3, ${BRIDGE}}, x), timer:sleep(120) end || _ <- lists:seq(1, 20)]`,
    );
    expect((await packets(two.a)) - before).toBeLessThan(30);
  });
}
