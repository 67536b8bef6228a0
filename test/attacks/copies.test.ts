// What the policy judges is what the receiver gets, also when its node is known or connected only later.
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { needsOtp, requireOtp } from "../support/peers.ts";
import { atom, int, list, type RawPeer, ref, tuple, u32 } from "../support/raw-peer.ts";
import { type Arena, startArena, until } from "./arena.ts";

/** A native record of OTP 29, which is a tuple for older releases. */
const record = (name: string, ...values: Buffer[]): Buffer =>
  Buffer.concat([
    Buffer.of(67),
    u32(values.length),
    Buffer.of(0),
    atom("m"),
    atom(name),
    ...values.map((_, i) => atom(`f${i}`)),
    ...values,
  ]);

let arena: Arena;
let peer: RawPeer;
beforeAll(async () => {
  const rpc = ["erlang:length/1"];
  const policy = [{ action: "allow", from: ["a"], to: ["b"], rpc, nodes: ["b1@127.0.0.1"] }] as const;
  arena = await startArena({ otp: 27, policy });
  peer = await arena.raw();
});
afterAll(() => arena?.stop());
beforeEach((context) => {
  // Any release will do that has no native records.
  if (requireOtp(27).release >= 29) needsOtp(context, 27);
});

let calls = 0;
const callLength = (items: readonly Buffer[]): void => {
  const from = tuple(peer.pid(1), ref(peer.name, peer.creation, [++calls, 0, 0]));
  const request = tuple(atom("call"), atom("erlang"), atom("length"), list([list([...items])]), peer.pid(1));
  peer.send(tuple(int(6), peer.pid(1), atom(""), atom("rex")), tuple(atom("$gen_call"), from, request));
};

it("a record does not become a system message while the receiver's node reconnects", async () => {
  const from = tuple(peer.pid(1), ref(peer.name, peer.creation, [1, 2, 3]));
  const attack = (): void =>
    peer.send(
      tuple(int(6), peer.pid(1), atom(""), atom("orders")),
      record("system", from, tuple(atom("terminate"), atom("owned"))),
    );
  const before = arena.refused();
  for (let round = 0; round < 3; round++) {
    await arena.target.eval("erlang:disconnect_node('bridge@127.0.0.1')");
    const seen = arena.refused();
    await until(() => {
      attack();
      return arena.refused() > seen + 50;
    }, "records are refused");
  }
  expect(arena.refused()).toBeGreaterThan(before + 150);
  expect(await arena.target.eval("timer:sleep(100), is_pid(whereis(orders))")).toBe("true");
});

it("arguments of an allowed function bring no record to an older release, and no more atoms than the budget", async () => {
  await arena.target.eval("net_kernel:monitor_nodes(true, [{node_type, all}])");
  const atoms = async (): Promise<number> =>
    Number(await arena.target.eval("erlang:system_info(atom_count)"));
  const before = await atoms();
  await arena.refuses(() => callLength([record("r", int(1))]));
  for (let part = 0; part < 15; part++)
    await arena.refuses(async () => {
      for (let call = 0; call < 20; call++)
        callLength(Array.from({ length: 1000 }, (_, i) => atom(`x${part}_${call}_${i}`)));
      // the first ones are within the budget
      if (part < 2) callLength([record("r", int(1))]);
    });
  expect((await atoms()) - before).toBeLessThan(110_000);
  expect(await arena.target.eval("receive {nodedown, _, _} = M -> M after 0 -> connected end")).toBe(
    "connected",
  );
});
