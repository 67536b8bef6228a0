import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { availableRows, inTurn, needsOtp, type OtpRelease } from "../support/peers.ts";
import { startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";

const B1 = "'b1@127.0.0.1'";

const startTrusting = (otpA: OtpRelease, otpB: OtpRelease): Promise<TwoClusters> =>
  startTwoClusters({ otpA, otpB, routes: [], bridge: { pairs: [{ clusters: ["a", "b"], trust: "full" }] } });

const mirrorIsUp = ({ a }: TwoClusters): Promise<void> =>
  until(async () => (await a.eval(`net_adm:ping(${B1})`)) === "pong", "b1 has its mirror");

it("under full trust, the priority messages of OTP 28 and newer come first", async (context) => {
  needsOtp(context, 29);
  const clusters = await startTrusting(29, 29);
  context.onTestFinished(() => clusters.stop());
  await mirrorIsUp(clusters);
  const code = `S = self(), Q = spawn(${B1}, fun() -> S ! {alias, alias([priority])}, receive go -> ok end, receive A -> S ! {first, A} end end),
    receive {alias, L} -> ok end, [Q ! {ordinary, I} || I <- lists:seq(1, 5)], erlang:send(L, urgent, [priority]), timer:sleep(200), Q ! go,
    receive {first, F} -> F after 5000 -> lost end`;
  expect(await clusters.a.eval(code)).toBe("urgent");
});

/** All that distribution can do, asked of the mirror of b1: what it is between two nodes of one cluster. */
describe.each(
  availableRows(
    inTurn([
      [25, 25],
      [29, 29],
    ]),
  ),
)("between clusters that trust each other fully: OTP %i and %i", (otpA, otpB) => {
  let clusters: TwoClusters;
  let b: Beam;
  /** Kills b1 and starts it again. Its applications start when the bridge has answered. */
  const restart = async (...args: string[]): Promise<void> => {
    await b.kill();
    const sync = ["-kernel", "sync_nodes_optional", "['bridge@127.0.0.1']", "sync_nodes_timeout", "20000"];
    b = await clusters.add("b", "b1", [...sync, ...args]);
  };
  beforeAll(async () => {
    clusters = await startTrusting(otpA, otpB);
    ({ b } = clusters);
    await mirrorIsUp(clusters);
  });
  afterAll(() => clusters?.stop());

  it.each([
    ["a closure in erpc", `X = 40, erpc:call(${B1}, fun() -> {node(), X + 2} end)`, `{${B1},42}`],
    [
      "a closure in spawn",
      `S = self(), spawn(${B1}, fun() -> S ! {here, node()} end), receive {here, N} -> N after 5000 -> lost end`,
      B1,
    ],
    [
      "a pid in a binary",
      `P0 = binary_to_term(erpc:call(${B1}, fun() -> term_to_binary(whereis(init)) end)), {node(P0), P0 =:= rpc:call(${B1}, erlang, whereis, [init])}`,
      `{${B1},true}`,
    ],
    ["rpc", `rpc:call(${B1}, erlang, node, [])`, B1],
    [
      "options of a spawn",
      `{P, R} = spawn_opt(${B1}, fun() -> exit(process_info(self(), priority)) end, [monitor, {priority, high}]), receive {'DOWN', R, process, P, Why} -> Why after 5000 -> lost end`,
      "{priority,high}",
    ],
    ["sys", `sys:get_state({application_controller, ${B1}}), known`, "known"],
    [
      "exit/2",
      `Q = spawn(${B1}, timer, sleep, [infinity]), M = monitor(process, Q), exit(Q, kill), receive {'DOWN', M, _, _, How} -> How after 5000 -> lost end`,
      "killed",
    ],
  ])("%s crosses", async (_what, code, expected) => {
    expect(await clusters.a.eval(code)).toBe(expected);
  });

  it("a link ends both processes", async () => {
    // The call makes sure that the monitor arrives before the new process's link and exit signal.
    const code = `W = spawn(${B1}, timer, sleep, [infinity]), M3 = monitor(process, W), erpc:call(${B1}, erlang, node, []),
      spawn(fun() -> link(W), exit(boom) end), receive {'DOWN', M3, _, _, R3} -> R3 after 5000 -> lost end`;
    expect(await clusters.a.eval(code)).toBe("boom");
  });

  it("a node that waits for the bridge reaches the others with its first signal, and is known by its name", async () => {
    await clusters.a.eval("register(first, self())");
    for (let time = 0; time < 3; time++) {
      await restart("-eval", "{first, 'a1@127.0.0.1'} ! {first, self()}");
      expect(
        await clusters.a.eval(`receive {first, F${time}} -> node(F${time}) after 5000 -> lost end`),
      ).toBe(B1);
    }
  });

  it("Mnesia loads its tables again after a node was killed", async () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-mnesia-"));
    const mnesia = ["-mnesia", "dir", JSON.stringify(folder)];
    try {
      await restart(...mnesia);
      expect(await b.eval("mnesia:start()")).toBe("ok");
      const made = `ok = mnesia:start(), {ok, _} = mnesia:change_config(extra_db_nodes, [${B1}]),
        {atomic, ok} = mnesia:change_table_copy_type(schema, ${B1}, disc_copies),
        {atomic, ok} = mnesia:create_table(t, [{ram_copies, [node()]}, {disc_copies, [${B1}]}]), mnesia:dirty_write({t, 1, before})`;
      expect(await clusters.a.eval(made)).toBe("ok");
      await b.kill();
      await clusters.a.eval("mnesia:dirty_write({t, 1, meanwhile})");
      await restart(...mnesia);
      expect(
        await b.eval("mnesia:start(), mnesia:wait_for_tables([t], 20000), mnesia:dirty_read(t, 1)"),
      ).toBe("[{t,1,meanwhile}]");
    } finally {
      await b.kill();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
