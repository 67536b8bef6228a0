// Tests `isthmus convert` with realistic projects, where other code surrounds the topologies and computes
// their values.
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, vi } from "vitest";
import { parse } from "yaml";
import { startBeam } from "../../../../test/support/beam.ts";
import { startEpmd } from "../../../../test/support/epmd.ts";
import { convert } from "../../src/convert/convert.ts";
import { ask, evaluate } from "../../src/convert/settings.ts";
import { userCookie } from "../../src/running-node.ts";
import { checkForm, converted, mixLock } from "./support.ts";

const EPMD = "strategy: Cluster.Strategy.Epmd, config: [hosts: [:shop@h]]";
const AS_YAML = "  strategy: epmd\n  config:\n    hosts:\n      - shop@h\n";

describe("configuration files", () => {
  it("runtime.exs: finds the topologies among other statements, and resolves local variables", async () => {
    const { topologies, yaml } = await converted(`
import Config

if System.get_env("PHX_SERVER"), do: config(:shop, ShopWeb.Endpoint, server: true)

if config_env() == :prod do
  database_url = System.get_env("DATABASE_URL") || raise "DATABASE_URL is missing"
  app = System.get_env("FLY_APP_NAME") || raise "FLY_APP_NAME is missing"
  port = String.to_integer(System.get_env("PORT") || "4000")

  config :shop, Shop.Repo, url: database_url, ssl: Shop.Tls.options(database_url)
  config :shop, ShopWeb.Endpoint, http: [port: port * 1], key: Base.decode64!(System.fetch_env!("KEY"))

  config :libcluster,
    debug: true,
    topologies: [
      fly: [
        strategy: Cluster.Strategy.DNSPoll,
        config: [
          query: "#{app}.internal",
          node_basename: app,
          polling_interval: String.to_integer(System.get_env("POLL", "5000"))
        ]
      ]
    ]
end
`);
    expect(topologies).toBe(`\
fly:
  strategy: dns-poll
  config:
    query: \${FLY_APP_NAME}.internal
    node_basename: \${FLY_APP_NAME}
    polling_interval: \${POLL:-5000}
`);
    expect(yaml).toContain("# To replace libcluster's debug: true, add log: { level: debug }.");
    await checkForm(yaml, { FLY_APP_NAME: "shop" });
  });

  it("never writes the values of environment variables", async () => {
    vi.stubEnv("GOSSIP_SECRET", "hush");
    try {
      const { yaml } = await converted(`
import Config
name = "GOSSIP_SECRET"
config :libcluster, topologies: [
  a: [strategy: Cluster.Strategy.Gossip, config: [secret: System.fetch_env!("GOSSIP_SECRET")]],
  b: [strategy: Cluster.Strategy.Gossip, config: [secret: name |> System.get_env() |> String.trim()]],
  c: [strategy: Cluster.Strategy.Gossip, config: [secret: Enum.map([name], &System.get_env/1) |> hd()]],
  d: [strategy: Cluster.Strategy.Gossip, config: [secret: :os.getenv('GOSSIP_SECRET')]],
  e: [strategy: Cluster.Strategy.Gossip, config: [secret: {:system, "GOSSIP_SECRET"}]]
]`);
      expect(yaml).not.toContain("hush");
      expect(yaml.match(/secret: \$\{GOSSIP_SECRET\}/g)).toHaveLength(5);
    } finally {
      vi.unstubAllEnvs();
    }
  });

  it("finds topologies that exist only if an environment variable is set", async () => {
    const { topologies, notes } = await converted(`
import Config
cluster_topologies =
  case System.get_env("CLUSTER_QUERY") do
    empty when empty in [nil, ""] -> []
    query -> [shop: [strategy: Cluster.Strategy.DNSPoll, config: [query: query, node_basename: "shop"]]]
  end
config :libcluster, topologies: cluster_topologies
`);
    expect(topologies).toBe(
      "shop:\n  strategy: dns-poll\n  config:\n    query: ${CLUSTER_QUERY}\n    node_basename: shop\n",
    );
    expect(notes).toContain("# The topologies depend on CLUSTER_QUERY. This file assumes that it is set.");
  });

  const chosen = `
import Config
defmodule Env do
  def flag(name, default) do
    value = System.get_env(name)
    if value, do: String.to_existing_atom(value), else: default
  end
end
topologies = []
topologies =
  if System.get_env("HOSTS"),
    do: Keyword.put(topologies, :hosts, strategy: Cluster.Strategy.Epmd,
      config: [hosts: System.get_env("HOSTS", "") |> String.split(",") |> Enum.map(&String.to_atom/1)]),
    else: topologies
topologies =
  System.get_env("STRATEGIES", "local")
  |> String.upcase()
  |> String.split(",")
  |> Enum.reduce(topologies, fn
    "LOCAL", all -> [{:local, [strategy: Cluster.Strategy.LocalEpmd]} | all]
    "LAN", all -> [{:lan, [strategy: Cluster.Strategy.Gossip, config: [broadcast_only: Env.flag("WIRE", true) and true]]} | all]
  end)
config :libcluster, topologies: topologies
`;

  it("a variable in a condition counts as not set, with a comment", async () => {
    const { topologies, notes } = await converted(chosen);
    expect(topologies).toMatch(/^local:\n {2}strategy: local-epmd\n\n# When HOSTS is set:\n/);
    expect(notes).toMatch(/^# The topologies depend on HOSTS\. .* add --env HOSTS=VALUE\.$/m);
    expect(notes).toMatch(/^# The topologies depend on STRATEGIES\./m);
  });

  it("a variable in a condition can be set with --env", async () => {
    const { topologies, notes } = await converted({ "runtime.exs": chosen, ...mixLock("3.5.0") }, [
      "HOSTS=shop@h,till@h",
      "STRATEGIES=lan",
      "WIRE",
    ]);
    expect(topologies).toBe(`\
lan:
  strategy: gossip
  config:
    broadcast_only: true
hosts:
  strategy: epmd
  config:
    hosts:
      - shop@h
      - till@h
`);
    expect(notes).toBe("# Generated from runtime.exs by isthmus convert.");
  });

  it("comparisons are never decided by the name of a variable", async () => {
    const elixir = `
import Config
kind = System.get_env("KIND", "gossip")
one = if kind == "gossip", do: Cluster.Strategy.Gossip, else: Cluster.Strategy.LocalEpmd
two = if kind in ~w(dns names), do: Cluster.Strategy.Gossip, else: Cluster.Strategy.LocalEpmd
three = kind |> case do
  "gossip" -> Cluster.Strategy.Gossip
  _ -> Cluster.Strategy.LocalEpmd
end
config :libcluster, topologies: [one: [strategy: one], two: [strategy: two], three: [strategy: three]]
`;
    const { topologies, notes } = await converted({ "runtime.exs": elixir, ...mixLock("3.5.0") });
    expect(topologies).toBe(`\
one:
  strategy: gossip
two:
  strategy: local-epmd
three:
  strategy: gossip

# When KIND is "dns":
#   one:
#     strategy: local-epmd
#   two:
#     strategy: gossip
#   three:
#     strategy: local-epmd

# When KIND is set, but not to "gossip" or "dns" or "names":
#   one:
#     strategy: local-epmd
#   two:
#     strategy: local-epmd
#   three:
#     strategy: local-epmd
`);
    expect(notes).toContain("depend on KIND");
  });

  it("config.exs: follows the import for the environment, and finds topologies under the application's own key", async () => {
    const files = {
      "config/config.exs": `use Mix.Config\nconfig :shop, port: 1\nimport_config "#{Mix.env()}.exs"`,
      "config/prod.exs": `use Mix.Config\nconfig :shop, Shop.Cluster, topologies: [shop: [${EPMD}]]`,
      "config/dev.exs": "config :libcluster, topologies: [dev: [strategy: Cluster.Strategy.Gossip]]",
      ...mixLock("3.2.2"),
    };
    expect((await converted(files)).topologies).toBe(`shop:\n${AS_YAML}`);
    expect((await converted(files, ["MIX_ENV=dev"])).topologies).toBe(
      "dev:\n  strategy: gossip\n  config:\n    multicast_addr: 230.1.1.251\n",
    );
  });

  it("comments on values that only the running application can compute, and on unknown options and strategies", async () => {
    const { topologies } = await converted(`
config :libcluster, topologies: [
  names: [
    strategy: Cluster.Strategy.DNSPoll,
    config: [query: "shop.example", node_basename: Application.get_env(:shop, :name), nonsense: 1, polling_interval: :fast],
    disconnect: {Shop.Nodes, :leave, [:gently, Now, 5, "text"]},
    list_nodes: fn -> Shop.nodes() end
  ],
  own: [strategy: Shop.Strategy, config: [token: Shop.Secrets.token(), a: 1]],
  gossip: [strategy: Cluster.Strategy.Gossip]
]`);
    // Remove the lists of valid options and strategies from the messages.
    expect(topologies.replace(/ Use one of .*/g, "")).toBe(`\
# Not converted: only the running application can compute node_basename: Application.get_env(:shop, :name)
# Not converted: nonsense is not an option of dns-poll.
# Not converted: polling_interval of dns-poll must be a whole number of milliseconds from 100 to 86400000, not "fast".
# Not converted: only the running application can compute list_nodes: fn -> Shop.nodes() end
names:
  strategy: dns-poll
  config:
    query: shop.example
  disconnect:
    - Shop.Nodes
    - leave
    - - :gently
      - :Elixir.Now
      - 5
      - text
# There is no strategy "Shop.Strategy".
# Not converted: only the running application can compute token: Shop.Secrets.token()
own:
  strategy: Shop.Strategy
  config:
    a: 1
# If your libcluster is older than 3.3, set multicast_addr: 230.1.1.251
gossip:
  strategy: gossip
`);
  });
});

describe("modules", () => {
  it.each([
    [
      "a variable",
      `topologies = [shop: [${EPMD}]]`,
      "{Cluster.Supervisor, [topologies, [name: Shop.Cluster]]}",
      "",
    ],
    ["inline", "", `{Cluster.Supervisor, [[shop: [${EPMD}]], [name: Shop.Cluster]]}`, ""],
    [
      "a function",
      "",
      "{Cluster.Supervisor, [topologies(), []]}",
      `defp topologies do\n[shop: [${EPMD}]]\nend`,
    ],
    [
      "a function with arguments",
      "",
      "{Cluster.Supervisor, [nodes(:a), []]}",
      `defp nodes(_), do: [shop: [${EPMD}]]`,
    ],
    ["an attribute", "", "{Cluster.Supervisor, [@topologies, []]}", `@topologies [shop: [${EPMD}]]`],
  ])("topologies as %s", async (_, before, child, after) => {
    const { topologies } = await converted({
      "lib/shop/application.ex": `
defmodule Shop.Application do
  @moduledoc "Starts the topologies."
  use Application
  ${after.startsWith("@") ? after : ""}

  @impl true
  def start(_type, args) do
    ${before}
    Shop.Release.migrate(args)
    children = [Shop.Repo, {Phoenix.PubSub, name: Shop.PubSub}, ${child}, {Shop.Worker, Shop.Worker.options(args)}]
    Supervisor.start_link(children, strategy: :one_for_one, name: Shop.Supervisor)
  end

  ${after.startsWith("@") ? "" : after}
end`,
    });
    expect(topologies).toBe(`shop:\n${AS_YAML}`);
  });
});

it("evaluates a module like Elixir: attribute order, defaults, guards, delegates, structs and nested modules", async () => {
  const { topologies } = await converted(`
defmodule Shop do
  defmodule Host do
    defstruct [:name, host: "h"]
    def of(name), do: %__MODULE__{name: name}
  end
  @name "sh"
  @name @name <> "op"
  defguardp is_production(env) when env == :prod
  defdelegate host(name), to: Host, as: :of
  defp hosts, do: hosts(Mix.env())
  defp hosts(env, name \\\\ @name) when is_production(env), do: [:"#{host(name).name}@#{host(name).host}"]
  @name "wrong"
  def start(_, _), do: Cluster.Supervisor.start_link([%{shop: [strategy: Cluster.Strategy.Epmd, config: [hosts: hosts()]]}])
end`);
  expect(topologies).toBe(`shop:\n${AS_YAML}`);
});

it.each([`topologies = [shop: [${EPMD}]]`, `[shop: [${EPMD}]]`])(
  "takes a piece that nothing starts, and says so: %s",
  async (piece) => {
    const { topologies, notes } = await converted(piece);
    expect(topologies).toBe(`shop:\n${AS_YAML}`);
    expect(notes).toContain("No code was found that starts these topologies");
  },
);

describe("the application's code", () => {
  const pods =
    '[shop: [strategy: Cluster.Strategy.Kubernetes.DNS, config: [service: "shop", application_name: "shop"]]]';

  it("writes both sides of a branch as comments if only the application can decide it", async () => {
    const { topologies, notes } = await converted({
      "lib/shop/application.ex": `
defmodule Shop.Application do
  import System, only: [get_env: 2]
  alias Shop.{Repo, Endpoint}

  def start(_type, _args) do
    Logger.info("starting")
    File.mkdir_p!("/shop/is/never/made")
    Supervisor.start_link([Repo, Endpoint] ++ cluster(Shop.Settings.kind()), strategy: :one_for_one)
  end

  defp cluster(:pods), do: supervisor(${pods})
  defp cluster(:lan), do: supervisor(lan: [strategy: Cluster.Strategy.Gossip, config: [multicast_addr: get_env("LAN", "233.252.1.40")]])
  defp cluster(_), do: []
  defp supervisor(topologies), do: [{Cluster.Supervisor, [topologies, [name: Shop.Cluster]]}]
end`,
    });
    expect(notes).toContain("# application.ex:9: The topologies depend on Shop.Settings.kind().");
    expect(notes).toContain("# Every topology below is commented out.");
    expect(topologies).toBe(`\

# When Shop.Settings.kind() is :pods:
#   shop:
#     strategy: kubernetes-dns
#     config:
#       service: shop
#       application_name: shop

# When Shop.Settings.kind() is :lan:
#   lan:
#     strategy: gossip
#     config:
#       multicast_addr: \${LAN:-233.252.1.40}
`);
  });

  it("is followed through the configuration and the modules of its project", async () => {
    const project = {
      "mix.exs": "",
      "lib/shop/application.ex": `
defmodule Shop.Application do
  def start(_, _) do
    children = [{DNSCluster, query: Application.get_env(:shop, :dns_cluster_query) || :ignore}, {Cluster.Supervisor, [Shop.Nodes.all(), []]}]
    Supervisor.start_link(children, strategy: :one_for_one)
  end
end`,
      "lib/shop/nodes.ex":
        "defmodule Shop.Nodes do\ndef all, do: Application.fetch_env!(:shop, __MODULE__)[:nodes]\nend",
      "config/config.exs": `import Config\nconfig :shop, Shop.Nodes, nodes: [shop: [${EPMD}]]`,
      "config/runtime.exs": 'import Config\nconfig :shop, dns_cluster_query: System.get_env("QUERY")',
    };
    const from = ({ "lib/shop/application.ex": application, ...others }: typeof project) =>
      converted({ "lib/shop/application.ex": application, ...others });
    expect((await from(project)).topologies).toContain(
      `dns_cluster:\n  strategy: dns-cluster\n  config:\n    query: \${QUERY:-ignore}\n    resource_types: [a, aaaa]\nshop:\n${AS_YAML}`,
    );
  });

  it("dns_cluster can have several queries, with basenames", async () => {
    const { yaml, topologies } = await converted(`
defmodule Shop.Application do
  def start(_, _), do: Supervisor.start_link([{DNSCluster, query: ["shop.internal", {"till", "till.internal"}], interval: 9_000, log: :info}], [])
end`);
    expect(topologies).toBe(`\
dns_cluster:
  strategy: dns-cluster
  config:
    query:
      - shop.internal
      - basename: till
        query: till.internal
    interval: 9000
    resource_types: [a, aaaa]
`);
    await checkForm(yaml);
  });

  it("keeps two topologies that have the same name", async () => {
    const { topologies } = await converted(`config :libcluster, topologies: [a: [${EPMD}], a: [${EPMD}]]`);
    expect(topologies).toBe(`a:\n${AS_YAML}a_2:\n${AS_YAML}`);
  });

  it("converts Consul's endpoint modules, with or without options", async () => {
    const { yaml } =
      await converted(`config :libcluster, topologies: [a: [strategy: Cluster.Strategy.Consul, config: [
      service: [name: "shop"], list_using: [Cluster.Strategy.Consul.Agent, {Cluster.Strategy.Consul.Health, [passing: true]}]]]]`);
    const { topologies } = await checkForm(yaml);
    expect(Object.keys(topologies)).toEqual(["a"]);
  });

  it("one environment variable can be the default of another", async () => {
    const { yaml } = await converted(`
name = System.get_env("NAME") || System.get_env("FLY_APP_NAME") || "shop"
config :libcluster, topologies: [a: [strategy: Cluster.Strategy.DNSPoll, config: [query: "shop.example", node_basename: name]]]`);
    expect(yaml).toContain("node_basename: ${NAME:-${FLY_APP_NAME:-shop}}\n");
    await checkForm(yaml);
  });
});

describe("an application as a whole", () => {
  it("is evaluated from its folder, including children in other files, clauses, defaults and aliases, but no uncalled code", async () => {
    const { topologies } = await converted({
      "mix.exs": "",
      "lib/application.ex": `
defmodule Shop.Application do
  use Application
  def start(_, _) do
    unless System.find_executable("convert"), do: raise("ImageMagick is missing")
    with {:ok, pid} <- Supervisor.start_link([Shop.Repo, {Shop.Nodes, ~w(shop till)}], []), do: {:ok, pid}
  end
end`,
      "lib/elsewhere.ex": `\uFEFFdefmodule Shop.Nodes do\r
  alias Cluster.Supervisor, as: Formation\r
  @env Mix.env()
  def start_link(names), do: Supervisor.start_link(__MODULE__, names, name: __MODULE__)
  def init(names), do: Supervisor.init([{Formation, [topologies(@env, names)]}], [])
  def old_topologies, do: [old: [strategy: Cluster.Strategy.Gossip]]
  defp topologies(env, names, host \\\\ Application.fetch_env!(:shop, :host))
  defp topologies(:dev, _, _), do: [dev: [strategy: Cluster.Strategy.LocalEpmd]]
  defp topologies(_, [first | _], host), do: [shop: [strategy: Cluster.Strategy.Epmd, config: [hosts: [:"#{first}@#{host}"]]]]
end`,
      "config/config.exs": 'import Config\nconfig :shop, host: "wrong"',
      "config/releases.exs": 'import Config\nconfig :shop, :host, "h"',
    });
    expect(topologies).toBe(`shop:\n${AS_YAML}`);
  });

  it("writes a branch that needs two variables as a comment, and keeps comma-separated hosts as one variable", async () => {
    const { topologies, yaml } = await converted(`
hosts = System.get_env("HOSTS", "") |> String.split(",") |> Enum.map(&String.to_atom(String.trim(&1)))
with "dns" <- String.downcase(System.get_env("KIND", "Fixed")), {:ok, query} <- System.fetch_env("QUERY") do
  config :libcluster, topologies: [a: [strategy: Cluster.Strategy.DNSPoll, config: [query: query]]]
else
  _ -> config :libcluster, topologies: [a: [strategy: Cluster.Strategy.Epmd, config: [hosts: hosts]]]
end`);
    expect(topologies).toContain('hosts: ${HOSTS:-}\n\n# When KIND is "dns" and QUERY is set:\n');
    const form = await checkForm(yaml, { HOSTS: "shop@h, till@h" });
    expect(form.topologies["a"]?.config).toEqual({ hosts: "shop@h, till@h" });
  });

  it("follows functions that set configuration, and shows each branch and each file that a release may read", async () => {
    const { topologies } = await converted({
      "config/runtime.exs": "import Config\nShop.Settings.apply()",
      "mix.exs": "",
      "rel/etc/config.exs": `config :libcluster, topologies: [release: [${EPMD}]]`,
      "lib/settings.ex": `
defmodule Shop.Settings do
  import Config
  def apply do
    cond do
      System.get_env("FIXED") -> config :libcluster, topologies: [shop: [${EPMD}]]
      System.get_env("LOCAL") -> config :libcluster, topologies: [local: [strategy: Cluster.Strategy.LocalEpmd]]
      true -> :ok
    end
  end
end`,
    });
    expect(topologies.match(/^(# When .*|[^#\n].*)/gm)).toEqual([
      "# When FIXED is set:",
      "# When LOCAL is set:",
      expect.stringMatching(/^# When the release reads .*rel\/etc\/config.exs:$/),
    ]);
  });

  it("follows a child specification, in an application of an umbrella, with a query from one of two variables", async () => {
    const { topologies } = await converted({
      "apps/shop/mix.exs": '[config_path: "../../config/config.exs"]',
      "config/runtime.exs": 'config :shop, query: System.get_env("A") || System.get_env("B")',
      "apps/shop/lib/shop.ex": `
defmodule Shop do
  use Application
  def start(_, _), do: Supervisor.start_link([%{id: 1, start: {Shop, :find, [Application.get_env(:shop, :query), []]}}], [])
  def find(query, options), do: query && Supervisor.start_link([{DNSCluster, query: query}], options)
end`,
    });
    expect(topologies).toBe(
      "dns_cluster:\n  strategy: dns-cluster\n  config:\n    query: ${A:-${B}}\n    resource_types: [a, aaaa]\n",
    );
  });

  it("cannot access files or programs, and cannot loop forever", async () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-convert-"));
    try {
      const { topologies } = await converted(`
{module, path} = {File, "${folder}/made"}
again = fn again -> again.(again) end
config :libcluster, topologies: [a: [strategy: Shop.Strategy, config: [
  a: module.touch(path), b: apply(File, :touch, [path]), c: Enum.map([path], &File.touch/1), d: System.cmd("touch", [path]),
  e: Enum.into(["x"], %{__struct__: File.Stream, path: path, modes: [], raw: true, line_or_bytes: :line}), f: again.(again)]]]`);
      expect(topologies.match(/only the running application can compute/g)).toHaveLength(6);
      expect(readdirSync(folder)).toEqual([]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it("keeps the defaults of the strategies for platforms", async () => {
    const { yaml } = await converted(`config :libcluster, topologies: [
  ecs: [strategy: ClusterEcs.Strategy, config: [cluster: "main", service_name: "shop", region: "eu-west-1"]],
  gce: [strategy: ClusterGCE.Strategy.Labels, config: [project: "shop", labels: %{"app" => "shop"}]],
  nomad: [strategy: Cluster.Strategy.Nomad, config: [service_name: "shop", nomad_server_url: "http://127.0.0.1:4646", node_basename: "shop"]],
  etcd: [strategy: LibclusterEtcd.Strategy, config: [etcd_nodes: ["http://127.0.0.1:2379"], directory: "shop"]],
  own: [strategy: LibclusterPostgres.Strategy, config: Shop.Repo.config()]]`);
    expect((await checkForm(yaml)).topologies).toMatchObject({
      ecs: { strategy: "ecs", config: { app_prefix: "app", service_name: "shop" } },
      gce: { strategy: "gce", config: { node_basename: "*", host: "hostname", labels: { app: "shop" } } },
      nomad: { strategy: "nomad", config: { service_name: "shop" } },
      etcd: { strategy: "etcd", config: { directory: "shop" } },
    });
    expect(yaml).toContain(
      "# Not converted: only the running application can compute config: Shop.Repo.config()",
    );
  });
});

it("computes the same values as Elixir when no variable is set", async () => {
  const expressions = String.raw`[
    (for {n, _} <- [a: 1], do: n), Enum.map(3..1//-1, & &1), (case 1.0 do 1 -> 1; _ -> 2 end), 1 == 1.0, 1 in [1.0],
    (unless match?({_, 1}, {0, 1}), do: 1, else: 2), ~W(a@h b@h)a, ~s(a\tb), List.to_atom(~c"a" ++ ~c"@h"), <<"a", 45>>,
    (case {1, 2} do {a, a} -> :same; _ -> :other end), (with [_ | n] <- [1, 2], m = hd(n), do: m),
    (case "x" do s when is_atom(s) when is_binary(s) -> 1; _ -> 2 end), (x = [a: [b: 1]]; put_in(x[:a][:b], 2)),
    (try do 1 rescue _ -> 0 else n -> n + 1 end), (a = b = 2; a + b), apply(String, :upcase, ["a"]),
    (for n <- 1..6//2, rem(n, 3) != 0, do: n), (for n <- [1, 1, 2], uniq: true, do: n), (for {:ok, n} <- [:error, ok: 1], do: n),
    (for n <- [1, 2], reduce: 0 do sum -> sum + n end), (case nil do s when byte_size(s) > 0 -> 1; _ -> 2 end),
    (k = :a; case :b do ^k -> 1; _ -> 2 end), String.split("a;b", ~r/[,;]/), Enum.to_list(Stream.map([1], &(&1 + 1))),
    byte_size(System.get_env("UNSET_S", "")) > 0, is_atom(String.to_atom(System.get_env("UNSET_A", "a"))), Enum.any?([nil]),
    String.to_integer(System.get_env("UNSET_N", "5")) * 1000, String.to_integer(System.get_env("UNSET_N", "5")) > 9,
    Enum.any?(["UNSET"], &System.get_env/1), Enum.filter([System.get_env("UNSET"), "a"], & &1), :os.getenv(~c"UNSET") == false,
    String.trim(System.get_env("UNSET", "/a/"), "/"), Map.has_key?(%{"a" => 1}, System.get_env("UNSET", "a")),
    System.get_env("UNSET", "a}b"), (case Integer.parse(System.get_env("UNSET", "")) do {n, _} -> n; :error -> 5 end)
  ]`;
  const print = `IO.write(inspect(${expressions}, limit: :infinity))`;
  const { stdout } = await promisify(execFile)("elixir", ["-e", print]);
  const { topologies } = await converted(`config :libcluster, topologies: [
    ours: [strategy: Shop, config: [values: ${expressions}]], elixir: [strategy: Shop, config: [values: ${stdout}]]]`);
  const { ours, elixir } = parse(topologies);
  expect(elixir.config.values).toHaveLength(37);
  expect(ours).toEqual(elixir);
});

it("reports each expression that it cannot evaluate, with its line", async () => {
  const { topologies, notes } =
    await converted(`Config.config :libcluster, topologies: [a: [strategy: Shop, config: [
    a: File.cwd!(), b: %Shop.Host{}, c: (receive do n -> n end),
    d: "a" <> Shop.name()]]]`);
  expect(parse(topologies)).toEqual({ a: { strategy: "Shop" } });
  expect(notes.match(/^# runtime.exs:[23]: .* could not be evaluated/gm)).toHaveLength(4);
});

it("a condition inside a branch that was not chosen does not change the choice", async () => {
  const { topologies } = await converted(`kind = System.get_env("KIND", "")
    strategy = if byte_size(kind) > 0, do: Cluster.Strategy.Gossip, else: Cluster.Strategy.LocalEpmd
    config :libcluster, topologies: [a: [strategy: strategy]]`);
  expect(parse(topologies)).toEqual({ a: { strategy: "local-epmd" } });
  expect(topologies).toContain("#     strategy: gossip");
});

describe("a release", () => {
  const application = (children: string, attributes = "") => ({
    "mix.exs": "",
    "lib/application.ex": `defmodule Shop.Application do
  use Application
  ${attributes}
  def start(_, _), do: Supervisor.start_link(${children}, strategy: :one_for_one)
end`,
  });
  const cluster = (hosts: string) =>
    `{Cluster.Supervisor, [[a: [strategy: Cluster.Strategy.Epmd, config: [hosts: ${hosts}]]]]}`;

  it("uses the compile-time configuration in module attributes", async () => {
    const attributes =
      "@a Application.get_env(:shop, :hosts)\n@b Application.compile_env(:shop, :more, [:c@h])";
    const { topologies, notes } = await converted({
      ...application(`[${cluster("@a ++ @b ++ Application.get_env(:shop, :hosts)")}]`, attributes),
      "config/config.exs": "config :shop, hosts: [:a@h]",
      "config/runtime.exs": "config :shop, hosts: [:b@h], more: [:d@h]",
    });
    expect(parse(topologies).a.config.hosts).toEqual(["a@h", "c@h", "b@h"]);
    expect(notes).toContain("application.ex:3: Application.get_env(:shop, :hosts) is read at compile time");
  });

  it("knows its own name, and reports the variables that env.sh sets", async () => {
    const hosts = `if(System.get_env("RELEASE_NAME"), do: [System.get_env("SEED")], else: [:dev@h])`;
    const { topologies, notes } = await converted({
      ...application(`[${cluster(hosts)}]`),
      "rel/env.sh.eex":
        "export RELEASE_NODE=shop@$IP\r\n  export SEED=a@h\nexport OTHER=1\n# export RELEASE_COOKIE=c",
    });
    expect(topologies).toBe("a:\n  strategy: epmd\n  config:\n    hosts:\n      - ${SEED}\n");
    expect(notes).toContain("rel/env.sh.eex sets RELEASE_NODE, SEED. ");
  });

  it("needs no dns_cluster query if the application needs none", async () => {
    const dns = '{DNSCluster, query: System.get_env("QUERY") || :ignore}';
    const { yaml } = await converted(application(`[${dns}, ${cluster("[:a@h]")}]`));
    expect(Object.keys((await checkForm(yaml)).topologies)).toEqual(["dns_cluster", "a"]);
  });

  it("comments out topologies that are configured but never started", async () => {
    const { topologies, notes } = await converted({
      ...application("[{Cluster.Supervisor, [Application.get_env(:libcluster, :topologies, [])]}]"),
      "config/runtime.exs": 'config :shop, dns_cluster_query: System.get_env("QUERY")',
      "config/dev.exs": `config :libcluster, topologies: [shop: [${EPMD}]]`,
    });
    expect(notes).toContain("No code was found that starts these topologies with MIX_ENV=prod.");
    expect(topologies.match(/^(# When .*|[^#\n].*)/gm)).toEqual([
      "# When the application starts these topologies:",
      "# When MIX_ENV is dev:",
    ]);
  });

  it("reports missing hosts, and offers the development hosts", async () => {
    const { topologies } = await converted({
      ...application(`[${cluster("Application.get_env(:shop, :peers)")}]`),
      "config/config.exs": 'config :shop, peers: []\nif config_env() == :dev, do: import_config("dev.exs")',
      "config/dev.exs": "config :shop, peers: [:b@h]",
    });
    expect(topologies).toMatch(/^# The strategy has no hosts.*# When MIX_ENV is dev:.*- b@h/s);
  });

  it("can choose a configuration key with an environment variable", async () => {
    const chosen = 'Application.fetch_env!(:shop, String.to_atom(System.get_env("KIND", "listed")))';
    const { topologies, notes } = await converted({
      ...application(`[{Cluster.Supervisor, [${chosen}]}]`),
      "config/config.exs": `config :shop, listed: [shop: [${EPMD}]], near: [near: [strategy: Cluster.Strategy.Gossip]]`,
    });
    expect(Object.keys(parse(topologies))).toEqual(["shop"]);
    expect(topologies).toMatch(/^# +near:$/m);
    expect(notes).toContain("The topologies depend on KIND.");
  });

  it.each([
    ['String.replace(ip, ".", "-")', "ip_name"],
    ['String.replace(ip, ".", "-") <> ".internal"', undefined],
  ])("on EC2 names its nodes by ip-%s", async (host, type) => {
    const config = '[ec2_tagname: "role", ip_to_nodename: &names/2]';
    const { topologies } = await converted(
      application(
        `[{Cluster.Supervisor, [[a: [strategy: ClusterEC2.Strategy.Tags, config: ${config}]]]}]`,
        `defp names(all, prefix), do: Enum.map(all, fn ip -> :"#{prefix}@ip-#{${host}}" end)`,
      ),
    );
    expect(parse(topologies).a.config).toEqual({ ec2_tagname: "role", ip_type: type });
    expect(topologies.includes("only the running application can compute ip_to_nodename: &names/2")).toBe(
      type === undefined,
    );
  });

  it("has no topologies with variables that turn its cluster off", async () => {
    const supervisor = "{Cluster.Supervisor, [Application.get_env(:libcluster, :topologies)]}";
    const files = {
      ...application(`if(System.get_env("ALONE"), do: [], else: [${supervisor}])`),
      "config/config.exs": `config :libcluster, topologies: [shop: [${EPMD}]]`,
    };
    await expect(converted(files, ["ALONE=1"])).rejects.toThrow(
      "With these --env values, the application starts no topology.",
    );
  });
});

it("offers the topologies of dev.exs if there are no others", async () => {
  const { topologies } = await converted({
    "mix.exs": "",
    "config/config.exs": 'import Config\nimport_config "#{config_env()}.exs"',
    "config/prod.exs": "",
    "config/dev.exs": `config :libcluster, topologies: [shop: [${EPMD}]]`,
  });
  expect(topologies).toMatch(/^\n# When MIX_ENV is dev:\n# {3}shop:\n/);
});

it("--env NAME=${NAME} marks a variable as set, and keeps it as a variable", async () => {
  const elixir = `given = Enum.filter([secret: System.get_env("A"), port: System.get_env("B")], &(elem(&1, 1) != nil))
    config :libcluster, topologies: [a: [strategy: Cluster.Strategy.Gossip, config: given]]`;
  const { topologies } = await converted(elixir, ["A=${A}", "B=${B}"]);
  expect(parse(topologies).a.config).toEqual({ secret: "${A}", port: "${B}" });
});

describe("errors", () => {
  it.each([
    ["config :shop, name: 1", "TOPOLOGIES_MISSING", "has no libcluster topologies and no dns_cluster query"],
    ["# config :libcluster, topologies: [a: []]", "TOPOLOGIES_MISSING", "has no libcluster topologies"],
    ['config :shop, text: "topologies: [a: []]"', "TOPOLOGIES_MISSING", "has no libcluster topologies"],
    [
      "def start(_, _), do: {Cluster.Supervisor, [Application.get_env(:libcluster, :topologies), []]}",
      "TOPOLOGIES_MISSING",
      "Application.get_env(:libcluster, :topologies) could not be evaluated",
    ],
    ["config :libcluster, topologies: [a: [", "ELIXIR_INVALID", "runtime.exs:1:"],
    [
      "def start(_, args) do\ntopologies = args[:topologies]\nend",
      "TOPOLOGIES_MISSING",
      "has no libcluster topologies",
    ],
  ])("%s", async (elixir, code, message) => {
    const text = elixir.startsWith("def ") ? `defmodule Shop do\n${elixir}\nend` : elixir;
    await expect(converted(text)).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
  });

  it("without elixir", async () => {
    vi.stubEnv("PATH", "");
    try {
      await expect(converted("")).rejects.toMatchObject({
        code: "ELIXIR_MISSING",
        message: expect.stringContaining("Install Elixir 1.14 or later"),
      });
    } finally {
      vi.unstubAllEnvs();
    }
  });
});

it("reads the configuration from a running node", async () => {
  const epmd = await startEpmd();
  vi.stubEnv("ERL_EPMD_PORT", String(epmd.port));
  const name = "shop1@127.0.0.1";
  const beam = await startBeam({ name, cookie: "shop", epmdPort: epmd.port });
  const folder = mkdtempSync(join(tmpdir(), "isthmus-convert-"));
  try {
    writeFileSync(join(folder, "cookie"), "shop", { mode: 0o400 });
    const topology = `[{strategy, 'Elixir.Cluster.Strategy.Gossip'}, {config, [{secret, <<"hush">>}, {if_addr, {0,0,0,0}}]}]`;
    await beam.eval(`application:load({application, libcluster, [{vsn, "3.2.2"}]})`);
    await beam.eval(`application:set_env(libcluster, topologies, [{lan, ${topology}}])`);
    const yaml = await convert(await ask(name, { cookie: userCookie(join(folder, "cookie")) }), name);
    expect(yaml).toContain("# These values come from a running node, so they may include secrets.");
    expect(yaml).toMatch(
      /strategy: gossip\n +config:\n +secret: hush\n +if_addr: 0.0.0.0\n +multicast_addr: 230.1.1.251\n$/,
    );
  } finally {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
    await beam.stop();
    await epmd.stop();
  }
});

it("converts the example to the checked-in result", async () => {
  const example = (name: string) => new URL(`../../../../examples/form/${name}`, import.meta.url);
  const yaml = await convert(await evaluate(example("config.exs").pathname, []), "examples/form/config.exs");
  expect(parse(yaml)).toEqual(parse(readFileSync(example("converted.yaml"), "utf8")));
  for (const text of [yaml, readFileSync(example("form.yaml"), "utf8")]) {
    const config = await checkForm(text, { APP: "shop" });
    expect(Object.keys(config.topologies).length).toBeGreaterThan(0);
  }
});
