import { afterEach, describe, expect, it } from "vitest";
import { Ends, BRIDGE as FAR_BRIDGE, startTwoBridges } from "../support/two-bridges.ts";
import { BRIDGE, startTwoClusters, type TwoClusters, until } from "../support/two-clusters.ts";
import { arriveAsSent, ORDERS_PROCESS, same } from "./orders-process.ts";

const MIB = 1024 * 1024;
const ORDERS = `{orders, ${BRIDGE}}`;
/** Why a call has failed, or its answer. */
const outcome = (call: string): string =>
  `(fun({'EXIT', {Why, _}}) -> Why; (Answer) -> Answer end)(catch ${call})`;

const ends = new Ends();
afterEach(() => ends.run());

describe("messages up to max_message_bytes", () => {
  let clusters: TwoClusters;
  const start = async (options: Parameters<typeof startTwoClusters>[0]): Promise<void> => {
    clusters = ends.add(await startTwoClusters(options), (one) => one.stop());
    for (const side of [clusters.a, clusters.b]) await side.eval(ORDERS_PROCESS);
  };
  const near = (code: string): Promise<string> => clusters.a.eval(code, { timeoutMs: 60_000 });
  const far = (code: string): Promise<string> => clusters.b.eval(code, { timeoutMs: 60_000 });

  it("arrive as they were sent, in both directions", async () => {
    await start({ otpA: 25, otpB: 29 });
    await arriveAsSent(near, ORDERS);
    await arriveAsSent(far, ORDERS);
    // nearly as long as may be
    expect(await near(same(ORDERS, `binary:copy(<<7>>, ${127 * MIB})`))).toBe("true");
  });

  it("arrive whatever their depth and sizes; one that is too deep is refused", async () => {
    await start({ otpA: 25, otpB: 27 });
    expect(await near(same(ORDERS, "1 bsl 4000000"))).toBe("true");
    const nested = (depth: number): string => `lists:foldl(fun(_, L) -> [L] end, [], lists:seq(1, ${depth}))`;
    expect(await near(same(ORDERS, nested(50_000)))).toBe("true");
    expect(await near(same(ORDERS, "lists:duplicate(4000000, [])"))).toBe("true");
    // The boundary does not search a request of more than five million terms.
    expect(
      await near(outcome(`gen_server:call(${ORDERS}, {look, lists:duplicate(6000000, [])}, infinity)`)),
    ).toBe("noproc");
    expect(await near(outcome(`gen_server:call(${ORDERS}, {look, ${nested(1_200_000)}}, infinity)`))).toBe(
      "system_limit",
    );
    expect(await near(same(ORDERS, "1"))).toBe("true");
    expect(await near("nodes(hidden)")).toBe(`[${BRIDGE}]`);
  });

  it("stay in order with other messages of their sender, in both directions at once", async () => {
    await start({ otpA: 25, otpB: 27 });
    const send = (first: number): string => `spawn(fun() -> [case N rem 10 of
        0 -> ${ORDERS} ! {N, binary:copy(<<1>>, 130 * 1024 + N * 97)};
        5 -> ${ORDERS} ! {N, binary:copy(<<1>>, ${MIB / 2})};
        _ -> ${ORDERS} ! N end || N <- lists:seq(${first}, ${first} + 199)] end)`;
    const all = `[${[1000, 2000, 3000].map(send).join(", ")}], ok`;
    await Promise.all([near(all), far(all)]);
    for (const side of [clusters.a, clusters.b]) {
      await until(
        async () => (await side.eval("gen_server:call(orders, size, infinity)")) === "600",
        "all of them are there",
        60_000,
      );
      const order =
        await side.eval(`Seen = [case One of {N, _} -> N; N -> N end || One <- gen_server:call(orders, seen, infinity)],
        [lists:seq(F, F + 199) =:= [N || N <- Seen, N >= F, N < F + 200] || F <- [1000, 2000, 3000]]`);
      expect(order).toBe("[true,true,true]");
    }
  });

  it("let calls of other nodes pass", async () => {
    await start({ otpA: 25, otpB: 25 });
    const other = await clusters.add("a", "a2");
    await clusters.bridge.node("a").connect(other.node);
    await clusters.b.eval("isthmus_probe:orders(others)");
    await clusters.bridge.reload({
      routes: ["orders", "others"].map((name) => ({ from: "a", to: "b", name, nodes: [clusters.b.node] })),
    });
    // short calls of another node, until the long messages have crossed
    await other.eval(`Self = self(), Caller = spawn(fun() -> (fun More(Count) ->
        3 = gen_server:call({others, ${BRIDGE}}, {add, 1, 2}, infinity),
        receive enough -> Self ! Count after 1 -> More(Count + 1) end end)(1) end), ok`);
    await near(
      `[gen_server:call(${ORDERS}, {look, binary:copy(<<1>>, ${100 * MIB})}, infinity) || _ <- lists:seq(1, 5)], ok`,
    );
    const seen = await other.eval("Caller ! enough, receive Seen -> Seen after 20000 -> nothing end");
    expect(Number(seen)).toBeGreaterThan(10);
  });

  it("end the call with noconnection when the receiving node is lost in the middle", async () => {
    await start({ otpA: 25, otpB: 25 });
    await near(
      `Self = self(), spawn(fun() -> Self ! {ended, catch [gen_server:call(${ORDERS}, {look, binary:copy(<<1>>, ${100 * MIB})}, infinity) || _ <- lists:seq(1, 100)]} end), ok`,
    );
    await until(
      () => (clusters.bridge.status().clusters.find(({ id }) => id === "a")?.forwarded ?? 0) > 2,
      "they are on their way",
    );
    await clusters.b.kill();
    expect(await near("receive {ended, {'EXIT', {Why, _}}} -> Why after 30000 -> nothing end")).toBe(
      `{nodedown,${BRIDGE}}`,
    );
    expect(await near("nodes(hidden)")).toBe(`[${BRIDGE}]`);
  });

  it("cross a trunk in both directions, though the wire is cut again and again", async () => {
    const two = await startTwoBridges(ends, { otpShop: 25, otpBilling: 29 });
    for (const { beam } of [two.shop, two.billing]) {
      await beam.eval("unregister(orders)");
      await beam.eval(ORDERS_PROCESS);
    }
    const orders = `{orders, ${FAR_BRIDGE}}`;
    for (const { beam } of [two.shop, two.billing])
      await arriveAsSent((code) => beam.eval(code, { timeoutMs: 60_000 }), orders);
    two.proxy.budget = () => MIB + Math.floor(Math.random() * 8 * MIB);
    two.proxy.cutAll();
    for (const { beam } of [two.shop, two.billing]) {
      const random = same(orders, `crypto:strong_rand_bytes(${60 * MIB})`);
      expect(await beam.eval(random, { timeoutMs: 120_000 })).toBe("true");
    }
    expect(two.proxy.cuts).toBeGreaterThan(10);
  });
});

describe.each(["two clusters of one bridge", "two sites"])(
  "messages beyond max_message_bytes between %s",
  (where) => {
    const dropped: Record<string, unknown>[] = [];
    const note = (fields: Record<string, unknown>, message: string): void => {
      if (message === "signal dropped") dropped.push(fields);
    };
    const options = {
      limits: { maxMessageBytes: 4 * MIB },
      logger: { debug: note, info: note, warn: note, error: note },
    };
    const start = async () => {
      if (where === "two sites") {
        const two = await startTwoBridges(ends, { north: options, south: options });
        return [two.shop.beam, two.billing.beam] as const;
      }
      const clusters = await startTwoClusters({ otpA: 25, otpB: 27, bridge: options });
      ends.add(clusters, (one) => one.stop());
      return [clusters.a, clusters.b] as const;
    };

    it("do not include smaller ones that arrive at once", async () => {
      const [a, b] = await start();
      await b.eval(`catch unregister(orders), register(orders, spawn(fun Loop() ->
        receive {'$gen_call', From, Bin} -> gen_server:reply(From, byte_size(Bin)), Loop() end end)), ok`);
      const call = outcome(`gen_server:call(${ORDERS}, Bin, infinity)`);
      const burst = `Bin = binary:copy(<<7>>, ${MIB}),
        Callers = [spawn_monitor(fun() -> exit(${call}) end) || _ <- lists:seq(1, 24)],
        Outcomes = [receive {'DOWN', Monitor, _, _, Outcome} -> Outcome end || {_, Monitor} <- Callers],
        list_to_tuple(lists:usort(Outcomes))`;
      expect(await a.eval(burst)).toBe(`{${MIB}}`);
    });

    it("are answered, the connection stays, and what follows arrives", async () => {
      dropped.length = 0;
      const [a, b] = await start();
      await b.eval(`catch unregister(orders), register(orders, spawn(fun() -> (fun Loop(N) -> receive
      {'$gen_call', From, {size, Bin}} -> gen_server:reply(From, byte_size(Bin)), Loop(N + 1);
      {'$gen_call', From, {make, Size}} -> gen_server:reply(From, binary:copy(<<1>>, Size)), Loop(N + 1);
      {'$gen_call', From, seen} -> gen_server:reply(From, N), Loop(N);
      stop -> exit(binary:copy(<<1>>, 5 * 1024 * 1024));
      _ -> Loop(N + 1) end end)(0) end)), ok`);
      const connected = await a.eval("nodes(hidden)");
      const call = (request: string): string => outcome(`gen_server:call(${ORDERS}, ${request}, infinity)`);
      const size = (bytes: number): Promise<string> => a.eval(call(`{size, binary:copy(<<7>>, ${bytes})}`));
      expect(await size(3 * MIB)).toBe(String(3 * MIB));
      expect(await size(5 * MIB)).toBe("system_limit");
      expect(await size(1000)).toBe("1000");
      expect(dropped).toContainEqual(
        expect.objectContaining({ target: "orders", reason: "larger than max_message_bytes" }),
      );
      // so are answers
      const make = (bytes: number): Promise<string> =>
        a.eval(
          `(fun(Bin) when is_binary(Bin) -> byte_size(Bin); (Other) -> Other end)(${call(`{make, ${bytes}}`)})`,
        );
      expect(await make(5 * MIB)).toBe("system_limit");
      expect(await make(2 * MIB)).toBe(String(2 * MIB));
      // one that nothing waits for is lost, and nothing else is
      const seen = Number(await a.eval(`gen_server:call(${ORDERS}, seen)`));
      await a.eval(`${ORDERS} ! {x, binary:copy(<<1>>, ${6 * MIB})}, ok`);
      await a.eval(`[${ORDERS} ! {x, N} || N <- lists:seq(1, 10)], ok`);
      await until(
        async () => (await a.eval(`gen_server:call(${ORDERS}, seen)`)) === String(seen + 10),
        "the ten short ones are there",
      );
      // the end of a process comes without its reason
      expect(
        await a.eval(`M = monitor(process, ${ORDERS}), ${ORDERS} ! stop,
        receive {'DOWN', M, _, _, R} -> R after 20000 -> late end`),
      ).toBe("system_limit");
      expect(await a.eval("nodes(hidden)")).toBe(connected);
    });
  },
);
