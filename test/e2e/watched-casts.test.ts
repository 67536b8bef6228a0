// The bridge learns how each cast ends on a real node, and its caller learns nothing.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { eachOtp, type Otp } from "../support/peers.ts";
import { BRIDGE, startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";

const MIRROR = "'b1_mirror@127.0.0.1'";
const FUNCTIONS = ["abs/1", "exit/1", "throw/1", "error/1"].map((name) => `erlang:${name}`);
/** The boundary would deny an exception as an argument, so a function of its own raises one. */
const CARDS = `
  Forms = [element(2, erl_parse:parse_form(element(2, erl_scan:string(Text)))) || Text <- [
    "-module(cards).",
    "decline() -> error(#{'__struct__' => 'Elixir.Declined', '__exception__' => true, card => secret})."]],
  {ok, cards, Code} = compile:forms(Forms, [export_all]),
  code:load_binary(cards, "cards", Code)`;
const WAYS = [
  ["erpc", (call: string) => `erpc:cast(${BRIDGE}, ${call})`],
  ["rex", (call: string) => `rpc:eval_everywhere([${BRIDGE}], ${call})`],
  ["a mirror", (call: string) => `erpc:cast(${MIRROR}, ${call})`],
] as const;

eachOtp("casts", ({ otp }: Otp) => {
  let two: TwoClusters;
  const counts = () => {
    const all = two.bridge.status().traffic.flatMap(({ casts }) => casts ?? []);
    const total = (field: string) => all.reduce((sum, casts) => sum + casts[field], 0);
    return { running: total("running"), finished: total("finished"), crashed: total("crashed") };
  };
  const causes = () => two.bridge.status().causes.filter(({ kind }) => kind === "failed");

  beforeAll(async () => {
    const route = { from: "a", to: "b", nodes: ["b1@127.0.0.1"] };
    const routes = [...FUNCTIONS, "timer:sleep/1", "cards:decline/0"].map((name) => ({
      ...route,
      function: name,
    }));
    const mirrors = [{ from: "a", to: "b", as: "{name}_mirror@127.0.0.1" }];
    two = await startTwoClusters({ otpA: otp, otpB: otp, bridge: { routes, mirrors } });
    await until(async () => (await two.a.eval(`net_adm:ping(${MIRROR})`)) === "pong", "the mirror runs");
    await two.b.eval(CARDS);
    await two.b.eval("logger:set_primary_config(level, none)");
  });
  afterAll(() => two?.stop());

  describe.each(WAYS)("through %s", (_, cast) => {
    it.each([
      ["erlang, abs, [1]", undefined],
      ["erlang, exit, [{shutdown, done}]", undefined],
      ["erlang, abs, [secret]", "error badarg"],
      ["erlang, throw, [{oops, secret}]", "error nocatch"],
      ["erlang, exit, [{broken, secret}]", "exit broken"],
      ["cards, decline, []", "error Declined"],
      ["erlang, error, [{large, binary:copy(<<0>>, 500000)}]", "error large"],
    ])("%s ends with %s", async (call, reason) => {
      const before = counts();
      await two.a.eval(cast(call));

      const outcome = reason === undefined ? "finished" : "crashed";
      await expect.poll(counts).toEqual({ ...before, [outcome]: before[outcome] + 1 });
      if (reason !== undefined) expect(causes().map((cause) => cause.reason)).toContain(reason);
      expect(JSON.stringify(causes())).not.toContain("secret");
      expect(two.bridge.status().relations).toBe(0);
    });
  });

  it("tells nothing even to a caller that asks for a monitor and a link", async () => {
    const before = counts().crashed;
    await two.a.eval(
      `spawn_request(${BRIDGE}, erpc, execute_cast, [erlang, abs, [x]], [monitor, link, {reply, no}])`,
    );
    await expect.poll(() => counts().crashed).toBe(before + 1);

    expect(await two.a.eval(`erpc:call(${BRIDGE}, erlang, abs, [-1])`)).toBe("1");
    expect(await two.a.eval("process_info(self(), messages)")).toBe("{messages,[]}");
  });

  it("counts a crash against the casts that still run, and not against the calls", async () => {
    const cast = (ms: string, times: number) =>
      two.a.eval(`[erpc:cast(${BRIDGE}, timer, sleep, [${ms}]) || _ <- lists:seq(1, ${times})], ok`);
    const cause = () => causes().find(({ targets }) => targets.includes("timer:sleep/1"));
    await cast("infinity", 200);
    await cast("never", 8);
    await expect.poll(cause).toMatchObject({ count: 8, isFrequent: false, outages: [] });

    await two.a.eval(`[erpc:call(${BRIDGE}, timer, sleep, [0]) || _ <- lists:seq(1, 1000)], ok`);
    await cast("never", 300);
    await expect.poll(cause).toMatchObject({ count: 308, outages: ["timer:sleep/1"] });
  });

  it("counts a cast neither way if its node disconnects", async () => {
    const before = counts();
    expect(before.running).toBe(200);
    await two.b.kill();
    await expect.poll(counts).toEqual({ ...before, running: 0 });
    expect(two.bridge.status().relations).toBe(0);
  });
});
