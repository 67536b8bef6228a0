// A server that a route names exactly gets requests that only resemble those of OTP's servers. None of them
// may do harm where that server turns out to be a peer, a supervisor or an Agent, and none may reach `rex`.
import { describe, expect, it } from "vitest";
import { elixirLibraries } from "../support/elixir-beam.ts";
import { requireOtp } from "../support/peers.ts";
import { type ArenaOptions, BRIDGE, CLOSED, eachArena, oldAndNew } from "./arena.ts";

const OWNED = "application, set_env, [kernel, owned, yes]";
const RUN = `{call, ${OWNED}, user}`;
const RESEMBLING = [
  '{send, user, <<"hi">>}',
  "{send, {auth, 42}, [1, 2]}",
  "{get_cookie, sid}",
  "{set_cookie, sid, owned}",
  "get_our_cookie",
  "{load_application, 42}",
  `{apply_once, {0, 0, {${OWNED}}}}`,
  `{registrar, {${OWNED}}}`,
];
const DANGEROUS = [
  `{send, rex, {'$gen_cast', {cast, ${OWNED}, user}}}`,
  `{send, {rex, node()}, {self(), ${RUN}}}`,
  "{send, init, {stop, stop}}",
  "{send, init, {}}",
  "{send, init, erlang:make_tuple(300, stop)}",
  `{cast, ${OWNED}}`,
  `{call, ${OWNED}}`,
  `{update, {${OWNED}}}`,
  `{apply, ${OWNED}}`,
];
const to = (name: string): string => `{${name}, ${BRIDGE}}`;
const NAMES = ["own_peer", "own_tree", "own_agent", "own_echo", "rex", "any_*"];

const start = (otp: ArenaOptions["otp"]): string => `whereis(own_peer) =:= undefined andalso begin
  code:add_path("${elixirLibraries(requireOtp(otp).erl)}/elixir/ebin"),
  {ok, Peer, _} = peer:start(#{connection => standard_io}), register(own_peer, Peer),
  [spawn(fun() -> register(Name, self()), (fun Echo() -> receive
    {'$gen_call', From, _} -> gen_server:reply(From, handled), Echo(); _ -> Echo() end end)() end)
    || Name <- [own_echo, any_echo]] end,
  whereis(own_tree) =:= undefined andalso unlink(element(2, supervisor:start_link({local, own_tree}, kernel, safe))),
  'Elixir.Agent':start(fun() -> 0 end, [{name, own_agent}]), ok`;

eachArena(oldAndNew({ ...CLOSED, names: NAMES }), (arena, { otp }) => {
  const prepare = () => arena().target.eval(start(otp), { timeoutMs: 60_000 });
  const call = (name: string, request: string) =>
    arena().attacker.eval(`catch gen_server:call(${to(name)}, ${request})`);
  const cast = (name: string, request: string) =>
    arena().attacker.eval(`gen_server:cast(${to(name)}, ${request})`);
  const expectPeerUnharmed = async (): Promise<void> => {
    await call("own_echo", "last");
    const inPeer = "peer:call(own_peer, rpc, call, [nonode@nohost, application, get_env, [kernel, owned]])";
    expect(await arena().target.eval(inPeer)).toBe("undefined");
  };

  describe("a request that only resembles one of OTP's", () => {
    it("reaches a server that its route names, but neither rex nor one behind a pattern", async () => {
      await prepare();
      for (const request of RESEMBLING) {
        expect(await call("own_echo", request), request).toBe("handled");
        for (const name of ["rex", "any_echo"])
          expect(await arena().refuses(() => call(name, request)), request).not.toBe("handled");
      }
    });

    // A supervisor and an Agent crash on these, as they do on any request that they do not know.
    it("runs nothing in a peer, a supervisor or an Agent", async () => {
      for (const request of RESEMBLING) {
        await prepare();
        if (request.startsWith("{send")) await cast("own_peer", request);
        for (const name of ["own_tree", "own_agent"])
          expect(await call(name, request), request).toMatch(/^\{'EXIT'/);
      }
      await expectPeerUnharmed();
    });
  });

  it("every other dangerous request stays denied", async () => {
    await prepare();
    for (const request of DANGEROUS)
      for (const name of ["own_peer", "own_agent"]) {
        await arena().refuses(() => cast(name, request));
        await arena().refuses(() => call(name, request));
      }
    await arena().refuses(() => call("own_tree", `{start_child, #{id => own, start => {${OWNED}}}}`));
    await expectPeerUnharmed();
  });
});
