// A PubSub hands a broadcast's payload to its subscribers unchanged, so the payload is judged like a message
// to them.
import { expect, it } from "vitest";
import { type Arena, BRIDGE, eachArena, oldAndNew, SINK } from "./arena.ts";

const FROM = "{self(), make_ref()}";
const struct = (name: string, fields: string) =>
  `#{'__struct__' => 'Elixir.Phoenix.Socket.${name}', ${fields}}`;

/**
 * Broadcasts each payload and then `done`.
 * @returns how many of the payloads reached the subscriber `sink`
 */
async function arriving({ attacker, target }: Arena, payloads: readonly string[]): Promise<number> {
  await target.eval("isthmus_probe:forget(sink)");
  await attacker.eval(
    `[isthmus_pubsub:broadcast(<<"orders:eu">>, One) || One <- [${payloads.join()}, done]]`,
  );
  await expect.poll(() => target.eval("lists:member(done, isthmus_probe:collected(sink))")).toBe("true");
  return Number(await target.eval("length(isthmus_probe:collected(sink))")) - 1;
}

eachArena(oldAndNew({ pubSub: { topics: ["orders:*"], structs: ["Phoenix.Socket.*"] } }), (arena) => {
  it.each([
    `{system, ${FROM}, get_state}`,
    `{system, ${FROM}, {replace_state, fun application:stop/1}}`,
    "{system, nobody, {terminate, normal}}",
    `{'$gen_call', ${FROM}, {stop, normal}}`,
    "{'$gen_cast', {stop, normal}}",
    "{'$gen_cast', {cast, fun erlang:halt/1}}",
    `{self(), ${FROM}, {call, handler, stop}}`,
    "{heart, {a, b}, {add_handler, application, []}}",
    "{'EXIT', self(), kill}",
    "{'DOWN', make_ref(), process, self(), kill}",
    "{nodedown, 'b2@127.0.0.1'}",
    "{make_ref(), result}",
    "{io_request, self(), tag, {put_chars, unicode, erlang, halt, []}}",
    struct("Message", 'topic => <<"orders:eu">>, event => <<"pay">>'),
    struct("Reply", 'topic => <<"orders:eu">>'),
    struct("Broadcast", 'topic => <<"admin:1">>'),
    struct("Broadcast", "topic => 'orders:eu'"),
    struct("Broadcast", "event => none"),
    `maps:merge(maps:from_keys(lists:seq(1, 100), x), ${struct("Message", "event => pay")})`,
  ])("%s does not cross", async (payload) => {
    expect(await arena().refuses(() => arriving(arena(), [payload]))).toBe(0);
  });

  it("payloads that only resemble a request to one of OTP's own servers cross", async () => {
    const payloads = [
      "{heart, 7}",
      "{init, #{}}",
      "{rex, barked}",
      "{code_call, a, b}",
      "{job, {apply, lists, sum, [[1]]}}",
      "{job, {send, user, hello}}",
      "{self(), {order, 1}, created}",
      struct("Broadcast", 'topic => <<"orders:eu">>, payload => #{}'),
      struct("Broadcast", 'topic => <<"orders:us">>, payload => #{}'),
      `#{inner => ${struct("Message", "event => pay")}}`,
    ];
    expect(await arriving(arena(), payloads)).toBe(payloads.length);
  });
});

eachArena(
  oldAndNew({ pubSub: { topics: ["orders:*"], operations: ["cast"], dispatchers: ["Phoenix.*"] } }),
  (arena) => {
    it("a pattern of dispatchers allows the modules that match it", async () => {
      const { attacker, target } = arena();
      await attacker.eval(
        `[isthmus_pubsub:broadcast(<<"orders:eu">>, One, One) || One <- [os, 'Elixir.Phoenix.Other']]`,
      );
      await expect.poll(() => target.eval("isthmus_probe:collected(sink)")).toBe("['Elixir.Phoenix.Other']");
    });

    it("operations allows more, and nothing else", async () => {
      expect(await arriving(arena(), ["{'$gen_cast', hello}", "plain"])).toBe(2);
      expect(
        await arriving(arena(), [`{system, ${FROM}, get_state}`, struct("Message", "event => pay")]),
      ).toBe(0);
    });
  },
);

eachArena(oldAndNew({ names: ["Elixir.App.*"] }), (arena) => {
  it("a worker that only a route's pattern exports gets no broadcast", async () => {
    const { attacker, target } = arena();
    await target.eval("isthmus_pubsub:start([sink])");
    await attacker.eval(`[{'Elixir.App.PubSub.Adapter', ${BRIDGE}} ! {forward_to_local, <<"t">>, One, m}
      || One <- [{system, ${FROM}, get_state}, ${struct("Message", "event => pay")}, hello]]`);
    await arena().refuses(() =>
      attacker.eval(`{'Elixir.App.PubSub.Adapter', ${BRIDGE}} ! {forward_to_local, <<"t">>, hello, m}`),
    );
    await attacker.eval(`${SINK} ! done`);
    await expect.poll(() => target.eval("isthmus_probe:collected(sink)")).toBe("[done]");
  });
});

eachArena(
  { "with presence": { otp: 25, pubSub: { topics: [], presence: true, structs: ["Phoenix.*"] } } },
  (arena) => {
    it("a tracker gets no request, and a tracked channel gets no input", async () => {
      const { attacker, target } = arena();
      await attacker.eval(`isthmus_pubsub:broadcast(<<"phx_presence:x">>, {system, ${FROM}, get_state}),
      ${SINK} ! ${struct("Message", "event => pay")}, isthmus_pubsub:broadcast(<<"phx_presence:x">>, done)`);
      await expect.poll(() => target.eval("isthmus_probe:collected(sink)")).toBe("[done]");
    });
  },
);
