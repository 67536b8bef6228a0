// A link informs who made it. It is no way to stop a process of the other cluster.
import { describe, expect, it } from "vitest";
import { atom, int, type RawPeer, ref, tuple } from "../support/raw-peer.ts";
import { type Arena, type ArenaOptions, call, eachArena, ORDERS, until } from "./arena.ts";

const attacker = (arena: Arena, code: string) => arena.attacker.eval(code);

/** Processes of the target that only wait. */
const workers = (arena: Arena) =>
  arena.target.eval(`length([W || W <- processes(),
    process_info(W, current_function) =:= {current_function, {isthmus_orders, worker, 0}}])`);

const KINDS: Readonly<Record<string, ArenaOptions>> = {
  "OTP 25": { otp: 25 },
  "OTP 27": { otp: 27 },
  "OTP 29": { otp: 29 },
  "through a trunk": { trunk: true },
};

eachArena(KINDS, (arena) => {
  it("the process that made a link learns when the other one ends, and why", async () => {
    // The linked process stops the worker itself. A message from another process could overtake the link.
    const reason = await attacker(
      arena(),
      `W1 = gen_server:call(${ORDERS}, {spawn_worker}), L1 = isthmus_probe:linked(W1),
       isthmus_probe:run(L1, fun() -> W1 ! {stop, {true_reason, 1}} end),
       [{'EXIT', W1, Why}] = isthmus_probe:collected(L1, 1, 10000), Why`,
    );
    expect(reason).toBe("{true_reason,1}");
  });

  it("its own end does not end the other process, and sends it nothing", async () => {
    const before = await workers(arena());
    // `mutual` has linked itself, too, and shows when the exit signals have come
    await arena().target.eval(
      "Quiet = isthmus_probe:collect(quiet), isthmus_probe:run(Quiet, fun() -> process_flag(trap_exit, true) end)",
    );
    await arena().target.eval("Mutual = isthmus_probe:collect(mutual), ok");
    await attacker(
      arena(),
      `Whereis = fun(Name) -> gen_server:call(${ORDERS}, {whereis, Name}) end,
       L2 = isthmus_probe:collect(), W2 = gen_server:call(${ORDERS}, {spawn_worker}),
       isthmus_probe:run(L2, fun() -> [link(W) || W <- [W2, Whereis(quiet), Whereis(mutual)]] end),
       Whereis(mutual) ! {link, L2}`,
    );
    await arena().target.eval(`[{link, L2}] = isthmus_probe:collected(Mutual, 1, 10000),
      isthmus_probe:run(Mutual, fun() -> link(L2) end)`);
    await attacker(arena(), `gen_server:call(${ORDERS}, {add, 1, 1}), exit(L2, boom)`);
    await until(
      async () => (await arena().target.eval("is_process_alive(Mutual)")) === "false",
      "its partner has ended",
    );
    await attacker(arena(), `gen_server:call(${ORDERS}, {add, 1, 1})`);
    expect(Number(await workers(arena()))).toBe(Number(before) + 1);
    expect(await arena().target.eval("isthmus_probe:collected(Quiet)")).toBe("[]");
    await arena().target.eval("exit(Quiet, kill), ok");
  });

  describe("a raw peer", () => {
    /** A worker, and the process `orders`, as this peer knows them. */
    const connect = async (): Promise<{ peer: RawPeer; worker: Buffer; orders: Buffer }> => {
      const peer = await arena().raw();
      const { answer, from } = await call(peer, tuple(atom("spawn_worker")));
      return { peer, worker: answer, orders: from };
    };

    it("that links to a process and hangs up does not end it", async () => {
      const { peer, worker } = await connect();
      const before = await workers(arena());
      peer.send(tuple(int(1), peer.pid(1), worker));
      await call(peer, tuple(atom("whoami")));
      await peer.end();
      const later = await connect();
      expect(Number(await workers(arena()))).toBe(Number(before) + 1);
      await later.peer.end();
    });

    it.each<[string, (me: Buffer, to: Buffer, link: boolean) => [Buffer, Buffer?]]>([
      ["EXIT", (me, to) => [tuple(int(3), me, to, atom("boom"))]],
      ["PAYLOAD_EXIT", (me, to) => [tuple(int(24), me, to), atom("boom")]],
      ["EXIT2", (me, to) => [tuple(int(8), me, to, atom("kill"))]],
      ["PAYLOAD_EXIT2", (me, to) => [tuple(int(26), me, to), atom("kill")]],
      ["GROUP_LEADER", (me, to) => [tuple(int(7), me, to)]],
      ["MONITOR_P_EXIT", (me, to) => [tuple(int(21), me, to, ref("x@y", 1, [1, 2, 3]), atom("boom"))]],
    ])("%s does nothing to a process, with a link and without", async (_name, make) => {
      const { peer, worker, orders } = await connect();
      const before = await workers(arena());
      const me = peer.pid(1);
      peer.send(...make(me, worker, false));
      peer.send(...make(me, orders, false));
      peer.send(tuple(int(1), me, worker));
      peer.send(tuple(int(1), me, orders));
      peer.send(...make(me, worker, true));
      peer.send(...make(me, orders, true));
      await call(peer, tuple(atom("whoami")));
      expect(await workers(arena())).toBe(before);
      await peer.end();
    });
  });
});
