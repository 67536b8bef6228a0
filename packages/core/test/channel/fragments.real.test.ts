import { FLAG, HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, type Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { afterAll, beforeAll, expect, it } from "vitest";
import { eachOtp } from "../../../../test/support/peers.ts";
import type { Signal } from "../../src/channel/signal.ts";
import type { SignalRouter } from "../../src/node/options.ts";
import { BEAM, type BeamPair, JS, startBeamPair } from "../calls/beam-pair.ts";

const MEGABYTE = 1024 * 1024;

eachOtp("long messages in fragments without an atom cache", ({ otp }) => {
  let pair: BeamPair;
  /** The sizes of the messages that were too large. */
  const tooLong: number[] = [];
  const router: SignalRouter = {
    route: (_connection, signal: Signal) => {
      if (signal.missingBytes > 0) tooLong.push(signal.bodyEnd - signal.bodyStart + signal.missingBytes);
      return false;
    },
    up: () => undefined,
    down: () => undefined,
    writable: () => undefined,
  };

  beforeAll(async () => {
    pair = await startBeamPair(otp, {
      flags: HIDDEN_PASS_THROUGH | FLAG.FRAGMENTS,
      limits: { maxFrameBytes: 16 * MEGABYTE, oversized: "skip" },
      router,
    });
    await pair.node.connect(BEAM);
  });
  afterAll(() => pair?.stop());

  const connection = () => pair.node.connection(atom(BEAM))!;
  const send = (from: string, megabytes: number) =>
    `spawn(fun() -> {sink, '${JS}'} ! {${from}, binary:copy(<<7>>, ${megabytes} * 1048576)} end)`;

  it("from a BEAM let the messages of its other processes pass", async () => {
    const got: string[] = [];
    const sink = pair.node.spawn({
      name: "sink",
      onMessage: (message) => {
        const [from, data] = (message as Tuple).elements as [Term, Uint8Array];
        expect(Buffer.alloc(data.length, 7).equals(data)).toBe(true);
        got.push(`${from} ${data.length / MEGABYTE}`);
      },
    });
    // The BEAM's send queue fills up, which makes its senders take turns.
    connection().pause();
    await pair.beam.eval(
      `${send("1", 15)}, timer:sleep(500), ${send("2", 14)}, timer:sleep(100), ${send("3", 0)}`,
    );
    connection().resume();
    await expect.poll(() => got.length).toBe(3);
    expect(got.at(-1)).not.toBe("3 0");
    expect([...got].sort()).toEqual(["1 15", "2 14", "3 0"]);
    sink.exit();
  });

  it("from our node let the messages of other processes pass, but not those of the same process", async () => {
    const [one, two] = [pair.node.spawn(), pair.node.spawn()];
    await pair.beam.eval(`register(sink, spawn(fun Loop() -> receive
      {From, N, Data} -> persistent_term:put(got, persistent_term:get(got, []) ++ [{N, byte_size(Data), erlang:md5(Data)}]),
        From ! done, Loop() end end)), ok`);
    const to = { name: "sink", node: BEAM };
    const message = (from: { pid: Pid }, n: number, size: number) =>
      tuple(from.pid, n, Buffer.alloc(size, n));
    one.send(to, message(one, 1, 10 * MEGABYTE));
    two.send(to, message(two, 2, 5 * MEGABYTE));
    one.send(to, message(one, 3, 10));
    const three = pair.node.spawn();
    three.send(to, message(three, 4, 10));
    for (const process of [three, two, one, one])
      expect(await process.receive({ timeoutMs: 20_000 })).toBe(atom("done"));
    const sum = (n: number, size: number) => `{${n},${size},erlang:md5(binary:copy(<<${n}>>, ${size}))}`;
    const expected = [sum(4, 10), sum(2, 5 * MEGABYTE), sum(1, 10 * MEGABYTE), sum(3, 10)];
    expect(await pair.beam.eval(`persistent_term:get(got) =:= [${expected.join(", ")}]`)).toBe("true");
    for (const process of [one, two, three]) process.exit();
  });

  it("are reported with their first bytes when they are too large, and the connection stays open", async () => {
    await pair.beam.eval(`${send("1", 20)}, ${send("2", 17)}`);
    await expect.poll(() => [...tooLong].sort()).toEqual([17 * MEGABYTE + 9, 20 * MEGABYTE + 9]);
    expect(await pair.beam.eval(`net_adm:ping('${JS}')`)).toBe("pong");
    expect(connection().closeReason).toBeUndefined();
  });
});
