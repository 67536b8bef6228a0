// Each function is a process in the other cluster, so it counts against `max_relations` for as long as it
// runs.
import { expect, it } from "vitest";
import { BRIDGE, eachArena, ORDERS, oldAndNew } from "./arena.ts";

const options = { functions: ["isthmus_exported:*"], bridge: { limits: { maxRelations: 40 } } };
const WAITING =
  "[One || One <- processes(), process_info(One, current_function) =:= {current_function, {isthmus_exported, wait, 0}}]";

const { "OTP 25": old, "OTP 29, two sites": twoSites } = oldAndNew(options);

eachArena({ "OTP 25": old!, "OTP 29, two sites": twoSites! }, (arena) => {
  it("casts wait below the limit, and all of them run in the end", async () => {
    const { attacker, target } = arena();
    const running = async () => Number(await target.eval(`length(${WAITING})`));
    await attacker.eval(`[erpc:cast(${BRIDGE}, isthmus_exported, wait, []) || _ <- lists:seq(1, 100)], ok`);
    await expect.poll(running).toBeGreaterThan(0);
    expect(await attacker.eval(`gen_server:call(${ORDERS}, {add, 1, 2})`)).toBe("3");

    let [ended, most] = [0, 0];
    const endSome = async () => {
      const stop = `begin Ref = monitor(process, Each), Each ! stop, receive {'DOWN', Ref, _, _, _} -> ok end end`;
      const count = Number(await target.eval(`length([${stop} || Each <- ${WAITING}])`));
      most = Math.max(most, count);
      ended += count;
      return ended;
    };
    await expect.poll(endSome, { timeout: 60_000 }).toBe(100);
    expect(most).toBeLessThanOrEqual(20);
  });

  it.each([
    ["calls that time out", `catch erpc:call(${BRIDGE}, isthmus_exported, wait, [], 5)`],
    ["calls of rex that time out", `rpc:block_call(${BRIDGE}, isthmus_exported, wait, [], 5)`],
    [
      "callers that die",
      `Caller = spawn(erpc, call, [${BRIDGE}, isthmus_exported, wait, []]), timer:sleep(5), exit(Caller, kill)`,
    ],
  ])("%s stop at the limit, and are forgotten when they end", async (_title, code) => {
    const { attacker, target, bridge } = arena();
    const usage = () => bridge.status().clusters.map(({ limits }) => limits.relations);
    const before = usage();
    // The last call ends once the bridge has read all the others. A late one would start a function after
    // the cleanup.
    await arena().refuses(() =>
      attacker.eval(`[(fun() -> ${code} end)() || _ <- lists:seq(1, 100)],
        catch gen_server:call(${ORDERS}, {add, 1, 2}), ok`),
    );
    await expect.poll(async () => Number(await target.eval(`length(${WAITING})`))).toBeGreaterThan(0);
    expect(Number(await target.eval(`length(${WAITING})`))).toBeLessThanOrEqual(40);
    const isForgotten = async () => {
      await target.eval(`[Each ! stop || Each <- ${WAITING}], ok`);
      return usage().every((used, i) => used <= before[i]!);
    };
    await expect.poll(isForgotten, { timeout: 20_000 }).toBe(true);
  });
});
