// The promise: no field of an Ecto row reaches an untrusted cluster, unless an entry lists the row's schema.
import { type Bridge, phoenixPubSub } from "@isthmus/bridge";
import { webSocket } from "@isthmus/trunk";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { StreamScene } from "../streams/scene.ts";
import type { Beam } from "../support/beam.ts";
import { elixir } from "../support/elixir-beam.ts";
import { freePort } from "../support/epmd.ts";
import { SECRET } from "../support/sites.ts";
import { until } from "../support/until.ts";

const BILLING = `
defmodule Invoice, do: defstruct([:user, __meta__: :loaded, note: "listed"])
defmodule User, do: defstruct(__meta__: :loaded, hash: "the-hash")
defmodule Declined, do: defexception([:about, message: "declined"])
defmodule Rows do
  use GenServer
  def value("listed"), do: [struct(Invoice)]
  def value("unlisted"), do: {:ok, [%{user: struct(User)}]}
  def value("nested"), do: struct(Invoice, user: struct(User))
  def value("key"), do: MapSet.new([struct(User)])
  def value("large"), do: [:binary.copy("x", 100_000), Enum.map(1..400, &:"atom#{&1}"), struct(User)]
  def value("picked"), do: %{__meta__: 1, note: "listed", range: 1..2}
  def stream(kind), do: Isthmus.Stream.from([value(kind)])
  def exits(kind), do: exit({:declined, value(kind)})
  def raises(kind), do: raise(struct(Declined, about: value(kind)))
  def init(_), do: {:ok, nil}
  def handle_call(["stop", kind], _, _), do: exit({:shutdown, value(kind)})
  def handle_call(kind, _, state), do: {:reply, value(kind), state}
end
{:ok, _} = Supervisor.start_link([%{id: 1, start: {GenServer, :start_link, [Rows, nil, [name: Rows]]}}],
  strategy: :one_for_one, max_restarts: 100) |> tap(&Process.unlink(elem(&1, 1)))
:isthmus_pubsub.start([])`;

const BRIDGE = ':"a_shop@127.0.0.1"';
const between = { from: "shop", to: "billing" };
const routes = (keys = {}) => [
  { ...between, name: "Rows", ...keys },
  ...["value", "stream", "exits", "raises"].map((name) => ({
    ...between,
    function: `Rows.${name}/1`,
    structs: ["Declined"],
    ...keys,
  })),
];
const groups = (keys = {}) => [
  phoenixPubSub({
    from: "billing",
    to: "shop",
    name: "App.PubSub",
    topics: ["rows"],
    structs: ["Invoice", "User", "Range"],
    ...keys,
  }),
];
const rows = ["Invoice"];
const SENDING = { routes: routes({ nodes: ["billing*"], rows }), groups: groups({ rows }) };

/** Starts the bridges, and returns the one in billing. */
const WAYS: Record<string, (scene: StreamScene) => Promise<Bridge>> = {
  "one bridge": (scene) =>
    scene.bridge({
      clusters: {
        shop: scene.cluster("a", "shop", { untrusted: true }),
        billing: scene.cluster("a", "billing"),
      },
      ...SENDING,
    }),
  "two sites, of which only the sending one restricts anything": async (scene) => {
    const port = await freePort();
    const sending = await scene.bridge({
      clusters: { shop: { site: "north", untrusted: true }, billing: scene.cluster("b", "billing") },
      trunk: { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret: SECRET } } },
      ...SENDING,
    });
    const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
    await scene.bridge({
      clusters: { shop: scene.cluster("a", "shop"), billing: { site: "south" } },
      trunk: { site: "north", sites: { south: { secret: SECRET, open } } },
      routes: routes(),
      groups: groups(),
    });
    return sending;
  },
};

describe.each(Object.keys(WAYS))("through %s", (way) => {
  const scene = new StreamScene();
  let shop: Beam;
  let billing: Beam;
  let bridge: Bridge;

  beforeAll(async () => {
    await scene.start();
    [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
    expect(await elixir(billing, BILLING)).toBe(":ok");
    await shop.eval("isthmus_probe:collect(sink), isthmus_pubsub:start([sink])");
    bridge = await WAYS[way]!(scene);
    const picked = 'Isthmus.Pool.call!(Rows, :value, ["picked"])';
    await until(async () => (await elixir(shop, picked)).includes("listed"), "a bridge serves billing");
    await until(
      async () => (await billing.eval("length(isthmus_pubsub:others())")) === "1",
      "the PubSub crosses",
    );
  });
  afterAll(() => scene.ends.run());

  it.each([
    ["a function's answer", "Isthmus.Pool.call(Rows, :value, [KIND])"],
    ["a stream", `Enum.to_list(Isthmus.Stream.read(${BRIDGE}, Rows, :stream, [KIND], 60_000))`],
    ["a deliberate exit", "Isthmus.Pool.call(Rows, :exits, [KIND])"],
    ["a listed exception", `:erpc.call(${BRIDGE}, Rows, :raises, [KIND])`],
    ["a server's answer", `GenServer.call({Rows, ${BRIDGE}}, KIND)`],
    ["a server's exit", `GenServer.call({Rows, ${BRIDGE}}, ["stop", KIND])`],
  ])("%s has only listed rows", async (_what, code) => {
    const outcomeOf = async (kind: string): Promise<string> => {
      await expect.poll(() => elixir(billing, "is_pid(Process.whereis(Rows))")).toBe("true");
      return elixir(shop, code.replace("KIND", `"${kind}"`));
    };

    for (const kind of ["listed", "picked"]) expect(await outcomeOf(kind)).toContain('note: "listed"');
    for (const kind of ["unlisted", "nested", "key", "large"]) {
      const outcome = await outcomeOf(kind);
      expect(outcome, kind).toContain(":refused");
      expect(outcome, kind).not.toContain("the-hash");
    }
  });

  it("a broadcast has only listed rows", async () => {
    const kinds = '["unlisted", "nested", "listed"]';
    await elixir(billing, `for kind <- ${kinds}, do: :isthmus_pubsub.broadcast("rows", [Rows.value(kind)])`);

    let received = "";
    await expect
      .poll(async () => (received += await elixir(shop, ":isthmus_probe.collected(:sink)")))
      .toContain('note: "listed"');
    expect(received).not.toContain("the-hash");
  });

  it("rows permits nothing in a request", async () => {
    const row = "%{__struct__: Invoice, __meta__: nil}";
    expect(await elixir(shop, `Isthmus.Pool.call(Rows, :value, [${row}])`)).toContain(":undef");
  });

  it("the status names the schema, and what listing it would do", async () => {
    await elixir(shop, 'Isthmus.Pool.call(Rows, :value, ["nested"])');
    expect(JSON.stringify(bridge.status())).toMatch(
      /the Ecto row User, whose fields would all cross to the untrusted cluster shop.*add User to the rows of routes\[1\]/,
    );
  });
});
