// A node of the attacker's cluster cannot touch what other nodes of it have with the other cluster.
import { expect, it } from "vitest";
import {
  atom,
  binary,
  elements,
  int,
  PASS_THROUGH,
  pid,
  type RawPeer,
  ref,
  tuple,
  u32,
} from "../support/raw-peer.ts";
import { type ArenaOptions, call, eachArena, ORDERS, until } from "./arena.ts";

const KINDS: Readonly<Record<string, ArenaOptions>> = {
  "OTP 25": { otp: 25 },
  "OTP 27": { otp: 27 },
  "OTP 29": { otp: 29 },
  "through a trunk": { trunk: true },
};

/** The same reference with another first word, which a BEAM counts up. */
function counted(reference: Buffer, by: number): Buffer {
  const next = Buffer.from(reference);
  const at = next.length - 4 * next.readUInt16BE(1);
  u32(next.readUInt32BE(at) + by).copy(next, at);
  return next;
}

eachArena(KINDS, (arena) => {
  const attacker = (code: string) => arena().attacker.eval(code);
  const target = (code: string) => arena().target.eval(code);

  /**
   * A process of another node of the attacker's cluster, and one of the target that it is linked to and
   * monitors. The holder makes a call, whose reply shows that its link and monitor have arrived.
   */
  const couple = async (): Promise<{ peer: RawPeer; holder: Buffer; held: Buffer; monitor: Buffer }> => {
    await attacker(`(fun() -> Held = gen_server:call(${ORDERS}, {spawn_worker}), Holder = isthmus_probe:linked(Held),
      M = isthmus_probe:run(Holder, fun() -> monitor(process, Held) end),
      2 = isthmus_probe:run(Holder, fun() -> gen_server:call(${ORDERS}, {add, 1, 1}) end),
      catch unregister(holder), register(holder, Holder),
      gen_server:cast(${ORDERS}, {note, {Holder, Held, M}}) end)()`);
    const peer = await arena().raw();
    let notes: Buffer[] = [];
    await until(async () => {
      notes = elements((await call(peer, tuple(atom("notes")))).answer);
      return notes.length > 0;
    }, "the pids have come");
    await target("gen_server:call(orders, forget)");
    const [holder, held, monitor] = elements(notes[0]!) as [Buffer, Buffer, Buffer];
    return { peer, holder, held, monitor };
  };

  it.each<[string, (holder: Buffer, held: Buffer, monitor: Buffer) => readonly [Buffer, Buffer?]]>([
    ["UNLINK", (holder, held) => [tuple(int(4), holder, held)]],
    ["UNLINK_ID", (holder, held) => [tuple(int(35), int(1), holder, held)]],
    ["UNLINK_ID_ACK", (holder, held) => [tuple(int(36), int(1), holder, held)]],
    ["DEMONITOR_P", (holder, held, monitor) => [tuple(int(20), holder, held, monitor)]],
    ["LINK", (holder, held) => [tuple(int(1), holder, held)]],
    ["MONITOR_P", (holder, held, monitor) => [tuple(int(19), holder, held, monitor)]],
    ["EXIT", (holder, held) => [tuple(int(3), holder, held, atom("boom"))]],
    ["PAYLOAD_EXIT", (holder, held) => [tuple(int(24), holder, held), atom("boom")]],
    ["PAYLOAD_EXIT2", (holder, held) => [tuple(int(26), holder, held), atom("kill")]],
    ["PAYLOAD_EXIT to its own node", (holder, held) => [tuple(int(24), held, holder), atom("boom")]],
    [
      "MONITOR_P_EXIT to its own node",
      (holder, held, monitor) => [tuple(int(28), held, holder, monitor), atom("boom")],
    ],
  ])("%s in the name of another node's process changes nothing for it", async (_name, make) => {
    const { peer, holder, held, monitor } = await couple();
    const [control, body] = make(holder, held, monitor);
    peer.send(control, body);
    peer.send(tuple(int(6), peer.pid(1), atom(""), atom("orders")), atom("later"));
    // the bridge has read it when it answers, or has closed the connection
    await Promise.race([peer.closed, call(peer, tuple(atom("add"), int(1), int(1))).catch(() => undefined)]);
    await peer.end();
    expect(await attacker("isthmus_probe:collected(whereis(holder))")).toBe("[]");
    const fates = await attacker(`(fun() -> Holder = whereis(holder),
      [Held] = [Pid || Pid <- element(2, process_info(Holder, links)), node(Pid) =/= node()], Held ! {stop, true_reason},
      lists:sort([element(tuple_size(M), M) || M <- isthmus_probe:collected(Holder, 2, 10000)]) end)()`);
    expect(fates).toBe("[true_reason,true_reason]");
  });

  it("monitors of others cannot be ended with references that are close to one that was seen", async () => {
    const peer = await arena().raw();
    const me = peer.pid(1);
    peer.send(tuple(int(6), me, atom(""), atom("orders")), tuple(atom("$gen_cast"), tuple(atom("note"), me)));
    await call(peer, tuple(atom("whoami")));
    // one process monitors the attacker, and then others, one after the other
    await target(`Watcher = isthmus_probe:collect(), [Raw] = gen_server:call(orders, notes), gen_server:call(orders, forget),
      Whereis = gen_server:call(${ORDERS}, {whereis, sink}),
      isthmus_probe:run(Watcher, fun() -> [monitor(process, Pid) || Pid <- [Raw | lists:duplicate(20, Whereis)]], ok end)`);
    const [, watcher, , seen] = elements(
      (
        await peer.take((frame) => frame[4] === 97 && frame[5] === 19 && !frame.includes("isthmus_barrier"))
      ).subarray(2),
    );
    for (let by = 1; by <= 500; by++)
      peer.send(tuple(int(28), me, watcher!, counted(seen!, by)), atom("forged"));
    await call(peer, tuple(atom("whoami")));
    expect(await target("isthmus_probe:collected(Watcher)")).toBe("[]");
    // that of its own works
    peer.send(tuple(int(28), me, watcher!, seen!), atom("gone"));
    expect(
      await target(
        "[{'DOWN', _, process, Raw, Reason}] = isthmus_probe:collected(Watcher, 1, 10000), Reason",
      ),
    ).toBe("gone");
    await target("exit(Watcher, kill)");
  });

  it("a peer that can do little, or says that it can do everything, harms no one", async () => {
    const flags = [
      0n,
      2n ** 64n - 1n,
      ...Array.from({ length: 64 }, (_, bit) => PASS_THROUGH ^ (1n << BigInt(bit))),
    ];
    let connected = 0;
    for (const [n, one] of flags.entries()) {
      const peer = await arena()
        .raw({ flags: one, creation: n < 4 ? n : 2 ** 32 - n, declinesLookup: true })
        .catch(() => undefined);
      if (peer === undefined) continue;
      connected++;
      const me = peer.pid(1);
      const worker = call(peer, tuple(atom("spawn_worker")), 1000).then(({ answer }) => {
        peer.send(tuple(int(1), me, answer));
        peer.send(tuple(int(19), me, answer, ref(peer.name, peer.creation, [9, 9, 9])));
        peer.send(tuple(int(22), me, answer), tuple(atom("stop"), atom("enough")));
      });
      await worker.catch(() => undefined);
      await peer.end();
    }
    expect(connected).toBeGreaterThan(10);
  });
});

const MIRRORED: ArenaOptions = {
  otp: 25,
  bridge: { mirrors: [{ from: "b", to: "a", nodes: ["raw*"] }] },
};
eachArena({ "a node": { otp: 25 }, "a node with a mirror": MIRRORED }, (arena, { bridge }) => {
  const connect = async (flags = PASS_THROUGH): Promise<RawPeer> => {
    const peer = await arena().raw({ flags });
    const isMirrored = () =>
      arena()
        .bridge.status()
        .mirrors.some(({ port, of }) => port !== undefined && of === peer.name);
    if (bridge !== undefined && flags === PASS_THROUGH) await until(isMirrored, "it has its mirror");
    return peer;
  };

  it.each([
    ["does not read", PASS_THROUGH],
    ["does not read and says that it is a bridge", PASS_THROUGH | (1n << 61n)],
  ])("that %s gets no answers, and all others do", async (_what, flags) => {
    const peer = await connect(flags);
    peer.socket.pause();
    const request = tuple(atom("echo"), binary(Buffer.alloc(1 << 20)));
    for (let i = 0; i < 60; i++) {
      const from = tuple(peer.pid(1), ref(peer.name, peer.creation, [i, 0, 0]));
      const control = tuple(int(6), peer.pid(1), atom(""), atom("orders"));
      peer.send(control, tuple(atom("$gen_call"), from, request));
    }
    for (let i = 0; i < 10; i++)
      expect(await arena().attacker.eval(`gen_server:call(${ORDERS}, {add, 1, ${i}}, 60000)`)).toBe(
        `${i + 1}`,
      );
    // they did not have to wait until it was disconnected
    const { connected } = arena()
      .bridge.status()
      .clusters.find(({ id }) => id === "a")!;
    expect(connected.map(({ node }) => node)).toContain(peer.name);
    await peer.end();
  });

  it("that does not know its creation yet can monitor, link and send", async () => {
    const peer = await connect();
    const { answer: worker } = await call(peer, tuple(atom("spawn_worker")));
    const me = pid(peer.name, 1, 0, 0);
    const monitor = ref(peer.name, peer.creation, [1, 2, 3]);
    peer.send(tuple(int(1), me, worker));
    peer.send(tuple(int(19), me, worker, monitor));
    peer.send(tuple(int(22), me, worker), tuple(atom("stop"), atom("enough")));
    await peer.take((frame) => frame.includes(monitor) && frame.includes("enough"));
    await peer.end();
  });
});
