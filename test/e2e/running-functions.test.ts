// Every way in which a real node can start a function counts against the route's max_running.
import { afterAll, beforeAll, expect, it } from "vitest";
import { eachOtp, type Otp } from "../support/peers.ts";
import { BRIDGE, startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";

const MIRROR = "'b1_mirror@127.0.0.1'";
const HANG = "timer, sleep, [infinity]";
/** Each way, and whether a caller still waits afterwards. */
const WAYS = [
  ["a call", `spawn(fun() -> catch erpc:call(${BRIDGE}, ${HANG}) end)`, true],
  ["a cast", `erpc:cast(${BRIDGE}, ${HANG})`, false],
  ["an abandoned call", `catch erpc:call(${BRIDGE}, ${HANG}, 100)`, false],
  ["a call to rex", `spawn(fun() -> rpc:block_call(${BRIDGE}, ${HANG}) end)`, true],
  ["a cast to rex", `rpc:eval_everywhere([${BRIDGE}], ${HANG})`, false],
  [
    "an abandoned call to rex",
    `catch gen_server:call({rex, ${BRIDGE}}, {call, ${HANG}, self()}, 1000)`,
    false,
  ],
  ["a cast at a mirror", `erpc:cast(${MIRROR}, ${HANG})`, false],
] as const;

eachOtp("max_running", ({ otp }: Otp) => {
  let two: TwoClusters;
  const call = () => two.a.eval(`try erpc:call(${BRIDGE}, timer, sleep, [0]) catch _:{erpc, Why} -> Why end`);
  const SLEEPERS = `[P || P <- processes(), process_info(P, current_function) == {current_function, {timer, sleep, 1}}]`;
  const STARTED = `${SLEEPERS} -- persistent_term:get(sleepers)`;
  const withoutCaller = () => two.bridge.status().traffic[0].withoutCaller ?? 0;

  beforeAll(async () => {
    const routes = [
      { from: "a", to: "b", function: "timer:sleep/1", nodes: ["b1@127.0.0.1"], maxRunning: 1 },
    ];
    const mirrors = [{ from: "a", to: "b", as: "{name}_mirror@127.0.0.1" }];
    two = await startTwoClusters({ otpA: otp, otpB: otp, bridge: { routes, mirrors } });
    await until(async () => (await two.a.eval(`net_adm:ping(${MIRROR})`)) === "pong", "the mirror runs");
    await two.b.eval(`persistent_term:put(sleepers, ${SLEEPERS})`);
  });
  afterAll(() => two?.stop());

  it.each(WAYS)("counts %s until its function ends", async (_, start, isAwaited) => {
    await two.a.eval(start);
    await expect.poll(() => two.b.eval(`length(${STARTED})`)).toBe("1");
    await expect.poll(withoutCaller).toBe(isAwaited ? 0 : 1);
    expect(await call()).toBe("system_limit");

    await two.b.eval(`[exit(P, kill) || P <- ${STARTED}]`);
    await expect.poll(() => two.bridge.status().relations).toBe(0);
    expect([await call(), withoutCaller()]).toEqual(["ok", 0]);
  });

  it("never refuses a caller that makes one call after the other", async () => {
    const calls = `[rpc:F(${BRIDGE}, timer, sleep, [0]) || _ <- lists:seq(1, 100), F <- [call, block_call]]`;
    expect(await two.a.eval(`lists:usort(${calls})`)).toBe("[ok]");
  });
});
