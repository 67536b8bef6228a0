// Which attacks the boundary stops by itself, and which need the list of dangerous requests. SECURITY.md
// lists the latter.
import "./other-guards-off.ts";
import { phoenixPubSub } from "@isthmus/bridge";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters } from "../support/group-clusters.ts";
import { until } from "../support/until.ts";

const BRIDGE = "'bridge@127.0.0.1'";
const FROM = "{self(), make_ref()}";
const clusters = new Clusters();
let shop: Beam;
let billing: Beam;

beforeAll(async () => {
  [shop, billing] = await Promise.all([clusters.beam("shop"), clusters.beam("billing")]);
  await billing.eval(
    "isthmus_probe:orders(orders), isthmus_probe:collect(sink), isthmus_probe:collect(app_sink), isthmus_pubsub:start([sink])",
  );
  const way = { from: "shop", to: "billing", nodes: [billing.node] };
  await clusters.bridge(["shop", "billing"], {
    routes: [
      { ...way, name: "orders" },
      { ...way, name: "app_*" },
      { ...way, function: "isthmus_exported:*" } as never,
    ],
    groups: [phoenixPubSub({ from: "shop", to: "billing", name: "App.PubSub", topics: ["orders:*"] })],
  });
  await shop.eval(`isthmus_pubsub:start([]), [Sink] = erpc:call(${BRIDGE}, isthmus_exported, pids, [[sink]]), App = {app_sink, ${BRIDGE}},
    Broadcast = fun(Payload) -> isthmus_pubsub:broadcast(<<"orders:1">>, Payload) end`);
  await until(
    async () => (await shop.eval("length(isthmus_pubsub:others())")) === "1",
    "the PubSub is exported",
  );
});
afterAll(() => clusters.stop());

/**
 * How many messages an attack gets to `sink`, which stands for any unexported process, or to the exported
 * `app_sink`.
 */
async function arriving(attack: string): Promise<number> {
  await billing.eval("[isthmus_probe:forget(One) || One <- [sink, app_sink]]");
  await shop.eval(`${attack}, gen_server:cast(App, done), Broadcast(done)`);
  const all = "isthmus_probe:collected(sink) ++ isthmus_probe:collected(app_sink)";
  await expect.poll(() => billing.eval(`[done, {'$gen_cast', done}] -- (${all})`)).toBe("[]");
  return Number(await billing.eval(`length(${all})`)) - 2;
}

it.each([
  "Sink ! {self(), {send, init, {stop, stop}}}",
  "gen_server:cast(Sink, hello)",
  "exit(Sink, stop)",
  `App ! {system, ${FROM}, get_state}`,
  "App ! {'EXIT', self(), stop}",
  "App ! {code_server, forged}",
  "App ! {self(), tag, {add_handler, application, []}}",
  "App ! {io_request, self(), make_ref(), {put_chars, unicode, erlang, halt, []}}",
  "App ! {'$gen_call', {rex, '$gen_cast'}, hello}",
  `{orders, ${BRIDGE}} ! {'$gen_call', {Sink, make_ref()}, {echo, hello}}`,
  `{rex, ${BRIDGE}} ! {Sink, {call, isthmus_exported, echo, [hello], user}}`,
  "gen_server:cast(App, {cast, fun erlang:halt/1})",
  "gen_server:cast(App, fun() -> halt() end)",
  "Broadcast({nodedown, node()})",
  `Broadcast(#{'__struct__' => 'Elixir.Phoenix.Socket.Broadcast', topic => <<"admin">>})`,
  `Broadcast({system, ${FROM}, get_state})`,
  "Broadcast(#{'__struct__' => 'Elixir.Phoenix.Socket.Message'})",
  'isthmus_pubsub:broadcast(<<"orders:1">>, hello, missing)',
  'isthmus_pubsub:broadcast(<<"users_sessions:1">>, disconnect)',
])("the boundary alone stops %s", async (attack) => {
  expect(await arriving(attack)).toBe(0);
});

it.each([
  [
    "an exported supervisor, also one that a pattern matches",
    `App ! {'$gen_call', ${FROM}, {start_child, #{id => a, start => {os, cmd, ["id"]}}}}`,
  ],
  ["an exported Agent", "gen_server:cast(App, {cast, {os, cmd, []}})"],
  ["an event manager that subscribes to a topic", "Broadcast({self(), tag, {add_handler, application, []}})"],
])("only the list of dangerous requests stops the attack on %s", async (_title, attack) => {
  expect(await arriving(attack)).toBe(1);
});
