// Converts an application's custom strategies, and options that need more than renaming.
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { checkForm, converted, mixLock } from "./support.ts";

const CONNECT = "Cluster.Strategy.connect_nodes(state.topology, state.connect, state.list_nodes, nodes)";

/** The source of a strategy that periodically connects to the nodes that an expression returns. */
const polling = (name: string, nodes: string) => `
defmodule ${name} do
  use GenServer
  def start_link(arguments), do: GenServer.start_link(__MODULE__, arguments)
  def init([state]), do: {:ok, %Cluster.Strategy.State{state | meta: state.config[:name]}, {:continue, :round}}
  def handle_continue(:round, state) do
    nodes = ${nodes}
    ${CONNECT}
    Process.send_after(self(), :round, 1000)
    {:noreply, state}
  end
end`;

const LOOKUP = ':inet_res.lookup(~c"#{state.meta}", :in, :aaaa)';

const STRATEGIES = [
  polling(
    "Shop.Dns",
    `${LOOKUP} |> Enum.map(&:"shop-#{System.get_env("V", "1")}@#{:inet.ntoa(&1)}") |> Enum.reject(&(&1 == node()))`,
  ),
  polling("Shop.Fixed", 'System.get_env("PEERS", "") |> String.split(",") |> Enum.map(&String.to_atom/1)'),
  polling("Shop.Renamed", `Enum.map(${LOOKUP}, &:"shop@host-#{elem(&1, 7)}")`),
  polling(
    "Shop.Checked",
    `${LOOKUP} |> Enum.map(&:"shop@#{:inet.ntoa(&1)}") |> Enum.reject(&Shop.Health.ill?/1)`,
  ),
  polling("Shop.Asking", "[:seed@h] ++ case Shop.Inventory.get() do {:ok, all} -> all; _ -> [] end"),
  `defmodule Shop.Wrapper do
    def start_link([state]), do: Cluster.Strategy.Gossip.start_link([%{state | config: [port: 45_900] ++ state.config}])
  end`,
  `defmodule Shop.Notify do
    alias Postgrex.Notifications
    def start_link(arguments), do: GenServer.start_link(__MODULE__, arguments)
    def init([state]) do
      {:ok, listener} = Notifications.start_link(Shop.Repo.config())
      Notifications.listen(listener, "nodes_" <> state.config[:name])
      {:ok, state}
    end
  end`,
];

describe("strategies of the application", () => {
  let all: Record<string, unknown>;
  beforeAll(async () => {
    const topology = (name: string) =>
      `${name.toLowerCase()}: [strategy: Shop.${name}, config: [name: "shop"]]`;
    const names = ["Dns", "Fixed", "Renamed", "Checked", "Asking", "Wrapper", "Notify"];
    const { topologies } = await converted({
      "config/runtime.exs": `
        config :shop, Shop.Repo, url: System.fetch_env!("DATABASE_URL"), pool_size: 10
        config :libcluster, topologies: [${names.map(topology).join(", ")}]`,
      "mix.exs": "",
      "lib/repo.ex": "defmodule Shop.Repo do\nuse Ecto.Repo, otp_app: :shop\nend",
      "lib/strategies.ex": STRATEGIES.join("\n"),
    });
    all = parse(topologies);
  });

  it.each([
    [
      "dns",
      "dns-poll",
      { query: "shop", node_basename: "shop-${V:-1}", resource_types: ["aaaa"], search: true },
    ],
    ["fixed", "epmd", { hosts: "${PEERS:-}" }],
    ["wrapper", "gossip", { port: 45_900 }],
    ["notify", "postgres", { url: "${DATABASE_URL}", channel_name: "nodes_shop" }],
  ])("%s is %s", (name, strategy, config) => expect(all[name]).toEqual({ strategy, config }));

  it.each(["Renamed", "Checked", "Asking"])("%s is not guessed", (name) =>
    expect(all[name.toLowerCase()]).toMatchObject({ strategy: `Shop.${name}` }),
  );
});

it("preserves the meaning of options", async () => {
  const { yaml } = await converted({
    "runtime.exs": `
uri = URI.parse(System.get_env("URL"))
[user, password] = String.split(uri.userinfo, ":")
config :libcluster, topologies: [
  cut: [strategy: LibclusterPostgres.Strategy, config: [hostname: uri.host, username: user, password: password,
    port: uri.port || 5432, parameters: [], ssl: [verify: :verify_none], channel_name: "shop"]],
  verified: [strategy: LibclusterPostgres.Strategy, config: [hostname: "db", ssl: [cacerts: :public_key.cacerts_get()]]],
  group: [strategy: Cluster.Strategy.Gossip, config: [multicast_addr: "224.0.0.1", broadcast_only: true]],
  tailnet: [strategy: Cluster.Strategy.Tailscale, config: [authkey: System.get_env("KEY"), tailnet: "-", hostname: "h", appname: "shop"]]]`,
    ...mixLock("3.5.0"),
  });
  const { topologies } = await checkForm(yaml, { URL: "ecto://shop:hush@db/shop", KEY: "k" });
  expect(Object.values(topologies).map(({ config }) => config)).toEqual([
    { url: "ecto://shop:hush@db/shop", ssl: { rejectUnauthorized: false }, channel_name: "shop" },
    { hostname: "db", ssl: true },
    { multicast_addr: "224.0.0.1", allowed_nodes: "*" },
    expect.objectContaining({ headers: { authorization: "Bearer k" }, node_basename: "shop" }),
  ]);
});

it("reproduces the node names of EC2Tag, and the health check of Droplet", async () => {
  const { yaml } = await converted(`config :libcluster, topologies: [
  tag: [strategy: Cluster.Strategy.EC2Tag, config: [tag_name: "Group", tag_value: "Backend", check_interval: 9000]],
  droplets: [strategy: Cluster.Strategy.Droplet, config: [token: System.fetch_env!("TOKEN"), health_check: {:tcp, port: 80}]],
  local: [strategy: LibclusterPostgres.Strategy, config: [hostname: "db", password: "", channel_name: "shop"]]]`);
  expect(yaml).not.toContain("Not converted");
  const { topologies } = await checkForm(yaml, { TOKEN: "t" });
  expect(Object.values(topologies).map(({ config }) => config)).toEqual([
    {
      node_basename: "*",
      ip_type: "instance_id",
      polling_interval: 9000,
      tag_name: "Group",
      tag_value: "Backend",
    },
    { token: "t", health_check: { port: 80 } },
    { hostname: "db", channel_name: "shop" },
  ]);
});

it("checks all options, although a required one is a variable or is missing", async () => {
  const { topologies } = await converted(`config :libcluster, topologies: [
  droplets: [strategy: Cluster.Strategy.Droplet,
    config: [token: System.fetch_env!("TOKEN"), network: :both, ipv6: 7, tag_name: "a", name: "b"]],
  dns: [strategy: Cluster.Strategy.DNSPoll, config: [polling_interval: -1]]]`);
  for (const text of [
    "network of",
    "ipv6 of",
    "both tag_name and name",
    "polling_interval of",
    "query of dns-poll is missing",
  ])
    expect(topologies).toMatch(new RegExp(`^# .*${text}`, "m"));
  expect(parse(topologies).droplets.config).toEqual({ token: "${TOKEN}", tag_name: "a" });
});

it("reads to_unsafe_atom/1 of Elixir 1.21 as to_atom/1", async () => {
  const source = (name: string) => `
    host = System.get_env("HOST", "h")
    peers = System.get_env("PEERS", "") |> String.split(",") |> Enum.map(&String.${name}/1)
    config :libcluster, topologies: [
      a: [strategy: Cluster.Strategy.Epmd, config: [hosts: [String.${name}("a@#{host}"), List.${name}(~c"b@h")]]],
      b: [strategy: Cluster.Strategy.Epmd, config: [hosts: peers]]]`;
  const [old, renamed] = await Promise.all([
    converted(source("to_atom")),
    converted(source("to_unsafe_atom")),
  ]);
  expect(parse(renamed.topologies).a.config.hosts).toEqual(["a@${HOST:-h}", "b@h"]);
  expect(renamed.topologies).toBe(old.topologies);
});
