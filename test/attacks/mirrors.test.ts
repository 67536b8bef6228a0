// A mirror has the name of a node of the other cluster, and lets no more through than the bridge does.
import { atom as atomOf } from "@isthmus/etf";
import { expect, it } from "vitest";
import { atom, int, list, NIL, PASS_THROUGH, pid, ref, tuple, u32 } from "../support/raw-peer.ts";
import { type ArenaOptions, eachArena, until } from "./arena.ts";

const B1 = "'b1@127.0.0.1'";
/** What a node sets that is not hidden. */
const PUBLISHED = 1n;
const OWN = "[kernel, owned, yes]";
const mirrored = (otp: 25 | 27 | 29): ArenaOptions => ({
  otp,
  policy: [{ action: "allow", names: ["orders"], from: ["a"] }],
  bridge: { mirrors: [{ from: "a", to: "b" }] },
});

eachArena({ "OTP 25": mirrored(25), "OTP 27": mirrored(27), "OTP 29": mirrored(29) }, (arena) => {
  const mirror = async (): Promise<number> => {
    const port = () => arena().bridge.status().mirrors[0]?.port;
    await until(() => port() !== undefined, "the mirror is there");
    return port()!;
  };

  /** What a process has received that no route exports. */
  const secret = () =>
    arena().target.eval(
      "whereis(secret) =:= undefined andalso isthmus_probe:collect(secret), isthmus_probe:collected(whereis(secret))",
    );

  it.each([
    ["auth", `gen_server:call({auth, ${B1}}, {get_cookie, ${B1}})`],
    ["rpc", `rpc:call(${B1}, application, set_env, ${OWN})`],
    ["erpc", `erpc:call(${B1}, application, set_env, ${OWN})`],
    ["spawn", `spawn(${B1}, application, set_env, ${OWN})`],
    ["init", `{init, ${B1}} ! {stop, stop}`],
    ["the signal server", `{erl_signal_server, ${B1}} ! {notify, sigterm}`],
    [
      "the kernel's supervisor",
      `supervisor:start_child({kernel_safe_sup, ${B1}}, #{id => x, start => {application, set_env, ${OWN}}})`,
    ],
    ["the terminal", `{user, ${B1}} ! {io_request, self(), 1, {put_chars, unicode, "owned"}}`],
    ["the file server", `gen_server:call({file_server_2, ${B1}}, {read_file, "/etc/hostname"})`],
    ["a server's state", `sys:get_state({orders, ${B1}})`],
    ["a server's end", `gen_server:stop({orders, ${B1}}, kill, 2000)`],
    ["a name that no rule allows", `gen_server:call({secret, ${B1}}, hello)`],
  ])("gives no access to %s", async (_what, attempt) => {
    await mirror();
    await secret();
    const outcome = await arena().refuses(() => arena().attacker.eval(`catch ${attempt}`));
    expect(outcome).not.toMatch(/^cookie|^\{ok/);
    expect(await secret()).toBe("[]");
  });

  it("answers for the names that a rule allows", async () => {
    await mirror();
    expect(await arena().attacker.eval(`gen_server:call({orders, ${B1}}, {add, 1, 2})`)).toBe("3");
  });

  it("does not know processes by the numbers that they have at home", async () => {
    const port = await mirror();
    const peer = await arena().raw({ port, peer: "b1@127.0.0.1" });
    await secret();
    const number = await arena().numberOf("secret");
    const index = Number(await arena().attacker.eval(`element(3, Numbers(P))`));
    const creation = Number(await arena().target.eval("erlang:system_info(creation)"));
    for (const one of [0, 1, creation, index])
      peer.send(tuple(int(22), peer.pid(1), pid("b1@127.0.0.1", number, 0, one)), atom("owned"));
    peer.send(tuple(int(6), peer.pid(1), atom(""), atom("secret")), atom("owned"));
    peer.send(tuple(int(6), peer.pid(1), atom(""), atom("orders")), atom("last"));
    await until(
      async () => (await arena().target.eval("gen_server:call(orders, infos)")) === "[last]",
      "it has come",
    );
    await arena().target.eval("gen_server:call(orders, forget)");
    expect(await secret()).toBe("[]");
  });

  it("keeps its name: no node can take it", async () => {
    await mirror();
    await expect(arena().raw({ name: "b1@127.0.0.1" })).rejects.toThrow("not_allowed");
    expect(await arena().attacker.eval(`gen_server:call({orders, ${B1}}, {add, 1, 2})`)).toBe("3");
  });

  it("cannot be stopped, nor can its processes", async () => {
    const port = await mirror();
    const peer = await arena().raw({ port, peer: "b1@127.0.0.1" });
    for (const name of ["net_kernel", "rex", "logger_proxy"])
      await arena().refuses(() => peer.send(tuple(int(37), int(24), peer.pid(1), atom(name)), atom("kill")));
    await peer.end();
    expect(await arena().attacker.eval(`net_adm:ping(${B1})`)).toBe("pong");
  });

  it("is not made when its name would be one atom too many", async () => {
    const { bridge } = arena();
    const [names, b] = [bridge.router("a").foreignNames, bridge.router("b")];
    const charge = () => {
      for (let i = 0; i <= 100_000; i++) names.charge(b, atomOf(`b${i % 10}`), atomOf(`made_up${i}`));
    };
    expect(charge).toThrow();
    const { port } = arena()
      .bridge.status()
      .clusters.find(({ id }) => id === "b")!;
    const cookie = "cookie_of_b";
    const peer = await arena().raw({ port: port!, cookie, flags: PASS_THROUGH | PUBLISHED });
    await until(() => arena().warnings.some(({ code }) => code === "NAME_LIMIT"), "it is logged");
    expect(
      arena()
        .bridge.status()
        .mirrors.find(({ of }) => of === peer.name)?.port,
    ).toBeUndefined();
    await peer.end();
  });
});

const trusted: ArenaOptions = {
  otp: 25,
  bridge: {
    pairs: [{ clusters: ["a", "b"], trust: "full" }],
    mirrors: [{ from: "a", to: "b", as: "m_{name}@127.0.0.1" }],
  },
};
eachArena({ "a mirror in a cluster with full trust": trusted }, (arena) => {
  it("brings its node no options of a spawn that it cannot read", async () => {
    const found = () =>
      arena()
        .bridge.status()
        .mirrors.find(({ from, name, port }) => from === "a" && name.startsWith("m_") && port);
    await until(() => found() !== undefined, "the mirror is there");
    const { name, port } = found()!;
    const peer = await arena().raw({ port: port!, peer: name });
    const record = Buffer.concat([Buffer.of(67), u32(0), Buffer.of(1), atom("m"), atom("r")]);
    for (const tag of [atom("mine"), record]) {
      const options = list([tuple(atom("monitor"), list([tuple(atom("tag"), tag)]))]);
      const request = ref(peer.name, peer.creation, [1, 2, 3]);
      const mfa = tuple(atom("erlang"), atom("self"), int(0));
      peer.send(tuple(int(29), request, peer.pid(1), peer.pid(1), mfa, options), NIL);
      await peer.take((frame) => frame.includes(request));
    }
  });
});
