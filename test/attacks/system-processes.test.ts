// The pid of one of OTP's own servers gives another cluster nothing, in whichever way it gets there.
import { expect, it } from "vitest";
import { atom, elements, int, list, ref, split, tuple } from "../support/raw-peer.ts";
import { type Arena, BRIDGE, eachArena, ORDERS, oldAndNew } from "./arena.ts";

const functions = ["isthmus_exported:*"];
const SERVERS = "[rex, init, code_server, net_kernel, auth, application_controller, logger, kernel_sup]";
const exported = (name: string, args: string): string =>
  `erpc:call(${BRIDGE}, isthmus_exported, ${name}, [${args}])`;

/** Runs `attack`, and returns the registered names of those `servers` that received the atom `marker`. */
async function reached(arena: Arena, servers: string, attack: () => Promise<unknown>): Promise<string> {
  const { attacker, target } = arena;
  const trace = (isOn: boolean): string =>
    `[erlang:trace(whereis(Name), ${isOn}, ['receive', {tracer, whereis(sink)}]) || Name <- ${servers}]`;
  await target.eval(trace(true));
  await attack();
  await attacker.eval(`gen_server:call(${ORDERS}, {add, 1, 2})`);
  await target.eval(
    `${trace(false)}, (fun(R) -> receive {trace_delivered, all, R} -> ok end end)(erlang:trace_delivered(all))`,
  );
  const names = await target.eval(
    "[element(2, process_info(Pid, registered_name)) || {trace, Pid, 'receive', marker} <- isthmus_probe:collected(sink)]",
  );
  await target.eval("isthmus_probe:forget(sink)");
  return names;
}

eachArena(oldAndNew({ functions }), (arena) => {
  const attacker = (code: string) => arena().attacker.eval(code);
  const target = (code: string) => arena().target.eval(code);

  it("in a result, it reaches only the application's process", async () => {
    await target("register(own, spawn(isthmus_exported, wait, []))");
    const attack = () => attacker(`[Pid ! marker || Pid <- ${exported("pids", `[own | ${SERVERS}]`)}]`);
    expect(await reached(arena(), `[own | ${SERVERS}]`, attack)).toBe("[own]");
    expect(await attacker(`lists:usort(lists:map(Fate, ${exported("pids", SERVERS)}))`)).toBe("[noproc]");
    expect(arena().warnings).toContainEqual(
      expect.objectContaining({ target: expect.stringContaining("OTP's process rex of") }),
    );
  });

  it("as the reply address of a call, it gets no answer", async () => {
    await attacker(
      `[Rex] = ${exported("pids", "[rex]")}, Run = {call, application, set_env, [kernel, owned, yes], Rex}, ok`,
    );
    const echo = "{call, isthmus_exported, echo, [Run], self()}";
    for (const message of [
      `{rex, ${BRIDGE}} ! {Rex, ${echo}}`,
      `{rex, ${BRIDGE}} ! {'$gen_call', {Rex, make_ref()}, ${echo}}`,
      `${ORDERS} ! {'$gen_call', {Rex, make_ref()}, {echo, Run}}`,
    ])
      await arena().refuses(() => attacker(`${message}, ok`));
  });

  it("as the sender of a signal, from a server that has just started, it reaches nothing", async () => {
    expect(await target("whereis(timer_server)")).toBe("undefined");
    const peer = await arena().raw();
    const request = tuple(
      atom("call"),
      atom("isthmus_exported"),
      atom("later"),
      list([peer.pid(1)]),
      peer.pid(1),
    );
    const from = tuple(peer.pid(1), ref(peer.name, peer.creation, [7, 7, 7]));
    peer.send(tuple(int(6), peer.pid(1), atom(""), atom("rex")), tuple(atom("$gen_call"), from, request));
    const sender = elements(split(await peer.take((frame) => frame.includes("tick"))).control)[1]!;
    const attack = () =>
      arena().refuses(() => peer.send(tuple(int(22), peer.pid(1), sender), atom("marker")));
    expect(await reached(arena(), "[timer_server]", attack)).toBe("[]");
    await peer.end();
  });

  it("a server whose pid is lower than pids that have been used before is found too", async () => {
    // A node reuses the slots of its process table, so the order of pids says nothing. Here an old process
    // gets the name.
    await target("register(old, spawn(isthmus_exported, wait, []))");
    await attacker(`[Old] = ${exported("pids", "[old]")}, Fate(gen_server:call(${ORDERS}, {spawn_worker}))`);
    await target(
      "(fun(Pid) -> unregister(old), register(mnesia_tm, Pid), timer:sleep(500) end)(whereis(old))",
    );
    const attack = () => arena().refuses(() => attacker("Old ! marker"));
    expect(await reached(arena(), "[mnesia_tm]", attack)).toBe("[]");
  });

  it("in an exit reason, it reaches nothing", async () => {
    const attack = () =>
      attacker(
        `[Pid ! marker || {'EXIT', {exception, {timeout, Pid}}} <- [catch ${exported("exit_with", "rex")}]]`,
      );
    expect(await reached(arena(), "[rex]", () => arena().refuses(attack))).toBe("[]");
  });

  it("a group leader, a log event and a trace token do not cross", async () => {
    await attacker(
      "isthmus_probe:forget(sink), erlang:trace(whereis(logger_proxy), true, ['receive', {tracer, whereis(sink)}])",
    );
    expect(await attacker(`Fate(${exported("leader", "")})`)).toBe("noproc");
    await attacker(exported("log", ""));
    expect(
      await attacker(`${exported("traced", "self()")}, receive traced -> seq_trace:get_token() end`),
    ).toBe("[]");
    await attacker("erlang:trace(whereis(logger_proxy), false, ['receive'])");
    expect(await attacker("isthmus_probe:collected(sink)")).toBe("[]");
  });
});

const io = { action: "allow", pid: true, operations: ["io", "send"], trace: true } as const;
eachArena(oldAndNew({ functions, policy: [io] }), (arena) => {
  const attacker = (code: string) => arena().attacker.eval(code);

  it("a rule with io allows io requests to it, and nothing else", async () => {
    await attacker(`[User] = ${exported("pids", "[standard_error]")}`);
    expect(await attacker('io:format(User, "", [])')).toBe("ok");
    expect(await reached(arena(), "[standard_error]", () => attacker("User ! marker"))).toBe("[]");
  });

  it("in a trace token, it reaches nothing", async () => {
    const attack = () =>
      attacker(`${exported("traced", "self()")}, receive traced -> ok end,
        (fun({label, Pid}) -> seq_trace:set_token([]), Pid ! marker end)(seq_trace:get_token(label))`);
    expect(await reached(arena(), "[rex]", () => arena().refuses(attack))).toBe("[]");
  });
});

const opened = {
  "a rule with spawn": { functions, policy: [{ action: "allow", pid: true, operations: ["info", "spawn"] }] },
  "a route that names it": { functions, names: ["rex"] },
} as const;
eachArena(opened, (arena) => {
  it("opens it", async () => {
    const attack = () => arena().attacker.eval("hd(Rex) ! marker");
    await arena().target.eval(`{sink, ${BRIDGE}} ! whereis(rex)`);
    await arena().attacker.eval("Rex = isthmus_probe:collected(sink, 1, 60000)");
    expect(await reached(arena(), "[rex]", attack)).toBe("[rex]");
  });
});
