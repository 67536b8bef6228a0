// A function from another cluster never runs inside `rex`, and `rex` never answers it, because its pid would
// open the node.
import { expect, it } from "vitest";
import { atom, elements, int, NIL, ref, split, tuple } from "../support/raw-peer.ts";
import { BRIDGE, eachArena, ORDERS, oldAndNew } from "./arena.ts";

eachArena(oldAndNew({ functions: ["isthmus_exported:*", "erlang:abs/1"] }), (arena) => {
  const attacker = (code: string) => arena().attacker.eval(code);
  const target = (code: string) => arena().target.eval(code);

  it("block_call runs in a process of its own, whose links survive it", async () => {
    await attacker(`Self = rpc:block_call(${BRIDGE}, isthmus_exported, whoami, []),
      Linked = rpc:block_call(${BRIDGE}, isthmus_exported, linked, []), ok`);
    await expect.poll(() => attacker("Fate(Self)")).toBe("noproc");
    expect(await attacker("Fate(Linked)")).toBe("alive");
    await attacker("Linked ! stop");
  });

  it.each([
    "isthmus_exported, echo, [{a, <<1:800000>>, [1.5]}]",
    "isthmus_exported, raise, [exit, left]",
    "isthmus_exported, killed, []",
  ])("answers as rex does: %s", async (call) => {
    const ask = (node: string) =>
      `erlang:phash2(gen_server:call({rex, ${node}}, {call, ${call}, group_leader()}))`;
    expect(await attacker(ask(BRIDGE))).toBe(await target(ask("node()")));
  });

  it.each([
    ["isthmus_exported, raise, [throw, thrown]", "nocatch"],
    ["isthmus_exported, raise, [throw, {'EXIT', thrown}]", "nocatch"],
    ["isthmus_exported, raise, [error, failed]", "failed"],
    ["isthmus_exported, missing, [1]", "undef"],
    ["erlang, abs, [a]", "badarg"],
  ])("answers in the form of rex, but only with the kind of a failure: %s", async (call, kind) => {
    const answer = await attacker(`gen_server:call({rex, ${BRIDGE}}, {call, ${call}, group_leader()})`);
    expect(answer).toBe(`{badrpc,{'EXIT',{${kind},[]}}}`);
  });

  it.each([
    ["block_call", "whoami"],
    ["call", "killed"],
  ])("the sender of the answer to %s of %s is not rex", async (verb, name) => {
    const peer = await arena().raw();
    const tag = ref(peer.name, peer.creation, [7, 7, 7]);
    const request = tuple(atom(verb), atom("isthmus_exported"), atom(name), NIL, peer.pid(1));
    peer.send(
      tuple(int(6), peer.pid(1), atom(""), atom("rex")),
      tuple(atom("$gen_call"), tuple(peer.pid(1), tag), request),
    );
    const sender = elements(split(await peer.take((frame) => frame.includes(tag))).control)[1]!;
    // Sent home, the proxy turns back into the real pid.
    peer.send(tuple(int(6), peer.pid(1), atom(""), atom("sink")), sender);
    const seen = "[{is_pid(One), One =:= whereis(rex)} || One <- isthmus_probe:collected(sink, 1, 60000)]";
    expect(await target(seen)).toBe("[{true,false}]");
    await target("isthmus_probe:forget(sink)");
    await peer.end();
  });

  it("a request that would make rex relay a message to itself is denied by its shape too", async () => {
    await attacker(`P ! {self(), {send, topic, hello}}, gen_server:call(${ORDERS}, {add, 1, 2})`);
    const before = arena().refused();
    await arena().refuses(() => attacker("P ! {self(), {send, rex, {call, erlang, halt, [], user}}}"));
    await arena().refuses(() => attacker("P ! {self(), {send, {init, b1}, stop}}"));
    expect(arena().refused()).toBe(before + 2);
  });
});
