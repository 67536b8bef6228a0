// A BEAM is protected even if its handshake does not look like one, here because it has turned the atom cache
// off.
import { expect, it } from "vitest";
import { BRIDGE, eachArena, oldAndNew } from "./arena.ts";

eachArena(oldAndNew({ functions: ["isthmus_exported:*"] }), (arena) => {
  it("rex neither runs a function nor relays a message on a node without an atom cache", async () => {
    const { attacker, target, rejoin } = arena();
    await target.eval("isthmus_carrier:reject_atom_cache()");
    await rejoin();
    await attacker.eval(`Self = rpc:block_call(${BRIDGE}, isthmus_exported, whoami, []),
      [Rex] = erpc:call(${BRIDGE}, isthmus_exported, pids, [[rex]]), ok`);
    expect(await attacker.eval("Self =:= Rex")).toBe("false");
    await arena().refuses(() => attacker.eval("Rex ! {self(), {send, sink, relayed}}"));
    expect(await target.eval("isthmus_probe:collected(sink)")).toBe("[]");
  });
});
