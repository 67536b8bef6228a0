// Converts the examples from the documentation of skycluster and of libcluster 1, 2 and 3, strategy by
// strategy.
import { beforeAll, describe, expect, it } from "vitest";
import { checkForm, converted, mixLock } from "./support.ts";

/** Each case has a name, a topology in Elixir, and the expected YAML. */
type Case = readonly [name: string, elixir: string, yaml: string];

const VERSION_3: readonly Case[] = [
  [
    "epmd, with the functions that connect",
    `office: [
      strategy: Cluster.Strategy.Epmd,
      config: [hosts: [:"shop@10.1.0.4", :"shop@10.1.0.5"]],
      connect: {:net_kernel, :connect_node, []},
      disconnect: {:erlang, :disconnect_node, []},
      list_nodes: {:erlang, :nodes, [:connected]}
    ]`,
    `
office:
  strategy: epmd
  config:
    hosts:
      - shop@10.1.0.4
      - shop@10.1.0.5
`,
  ],
  ["a placeholder", "later: []", "# later is not converted: it has no strategy.\n"],
  [
    "epmd, with a timeout",
    `again: [strategy: Cluster.Strategy.Epmd, config: [timeout: 20_000, hosts: [:"shop@10.1.0.4"]]]`,
    `
again:
  strategy: epmd
  config:
    timeout: 20000
    hosts:
      - shop@10.1.0.4
`,
  ],
  ["local epmd", "laptop: [strategy: Cluster.Strategy.LocalEpmd]", "laptop:\n  strategy: local-epmd\n"],
  [
    "erlang hosts",
    "hosts: [strategy: Cluster.Strategy.ErlangHosts, config: [timeout: 20_000]]",
    "hosts:\n  strategy: erlang-hosts\n  config:\n    timeout: 20000\n",
  ],
  [
    "gossip, with everything",
    `lan: [
      strategy: Cluster.Strategy.Gossip,
      config: [
        port: 45_900,
        if_addr: "0.0.0.0",
        multicast_if: "10.1.0.4",
        multicast_addr: "233.252.1.40",
        multicast_ttl: 2,
        secret: "hush"
      ]
    ]`,
    `
lan:
  strategy: gossip
  config:
    port: 45900
    if_addr: 0.0.0.0
    multicast_if: 10.1.0.4
    multicast_addr: 233.252.1.40
    multicast_ttl: 2
    secret: hush
`,
  ],
  ["gossip, with its defaults", "quick: [strategy: Cluster.Strategy.Gossip]", "quick:\n  strategy: gossip\n"],
  [
    "gossip by broadcast",
    `wire: [
      strategy: Cluster.Strategy.Gossip,
      config: [port: 45_900, if_addr: "0.0.0.0", multicast_addr: "255.255.255.255", broadcast_only: true]
    ]`,
    `
wire:
  strategy: gossip
  config:
    port: 45900
    if_addr: 0.0.0.0
    multicast_addr: 255.255.255.255
    broadcast_only: true
`,
  ],
  [
    "kubernetes by address",
    `pods: [
      strategy: Cluster.Strategy.Kubernetes,
      config: [
        mode: :ip,
        kubernetes_node_basename: "shop",
        kubernetes_selector: "app=shop",
        kubernetes_namespace: "trade",
        polling_interval: 8_000
      ]
    ]`,
    `
pods:
  strategy: kubernetes
  config:
    mode: ip
    kubernetes_node_basename: shop
    kubernetes_selector: app=shop
    kubernetes_namespace: trade
    polling_interval: 8000
`,
  ],
  [
    "kubernetes by host name, with the options of its API",
    `set: [
      strategy: Cluster.Strategy.Kubernetes,
      config: [
        mode: :hostname,
        kubernetes_ip_lookup_mode: :pods,
        kubernetes_service_name: "shop-headless",
        kubernetes_node_basename: "shop",
        kubernetes_selector: "app=shop",
        kubernetes_use_cached_resources: true,
        kubernetes_master: "kubernetes.default.svc",
        kubernetes_cluster_name: "cluster",
        kubernetes_service_account_path: "/var/run/secrets/kubernetes.io/serviceaccount"
      ]
    ]`,
    `
set:
  strategy: kubernetes
  config:
    mode: hostname
    kubernetes_ip_lookup_mode: pods
    kubernetes_service_name: shop-headless
    kubernetes_node_basename: shop
    kubernetes_selector: app=shop
    kubernetes_use_cached_resources: true
    kubernetes_master: kubernetes.default.svc
    kubernetes_cluster_name: cluster
    kubernetes_service_account_path: /var/run/secrets/kubernetes.io/serviceaccount
`,
  ],
  [
    "kubernetes by DNS",
    `headless: [
      strategy: Cluster.Strategy.Kubernetes.DNS,
      config: [service: "shop-headless", application_name: "shop", polling_interval: 8_000]
    ]`,
    `
headless:
  strategy: kubernetes-dns
  config:
    service: shop-headless
    application_name: shop
    polling_interval: 8000
`,
  ],
  [
    "kubernetes by SRV records",
    `stateful: [
      strategy: Cluster.Strategy.Kubernetes.DNSSRV,
      config: [service: "shop-headless", application_name: "shop", namespace: "trade", polling_interval: 8_000]
    ]`,
    `
stateful:
  strategy: kubernetes-dnssrv
  config:
    service: shop-headless
    application_name: shop
    namespace: trade
    polling_interval: 8000
`,
  ],
  [
    "DNS",
    `names: [
      strategy: Cluster.Strategy.DNSPoll,
      config: [polling_interval: 8_000, query: "shop.example", node_basename: "shop"]
    ]`,
    `
names:
  strategy: dns-poll
  config:
    polling_interval: 8000
    query: shop.example
    node_basename: shop
`,
  ],
  [
    "rancher",
    `ranch: [strategy: Cluster.Strategy.Rancher, config: [node_basename: "shop", polling_interval: 8_000]]`,
    `
ranch:
  strategy: rancher
  config:
    node_basename: shop
    polling_interval: 8000
`,
  ],
];

const VERSION_2: readonly Case[] = [
  [
    "epmd, with functions of OTP 20 and a child specification",
    `office: [
      strategy: Cluster.Strategy.Epmd,
      config: [hosts: [:"shop@10.1.0.4"]],
      connect: {:net_kernel, :connect, []},
      disconnect: {:net_kernel, :disconnect, []},
      child_spec: [restart: :transient]
    ]`,
    `
# Not converted: child_spec has no equivalent in isthmus form.
office:
  strategy: epmd
  config:
    hosts:
      - shop@10.1.0.4
`,
  ],
  [
    "gossip, with addresses as tuples",
    `lan: [
      strategy: Cluster.Strategy.Gossip,
      config: [port: 45_900, if_addr: {0, 0, 0, 0}, multicast_addr: {230, 1, 1, 40}, multicast_ttl: 1]
    ]`,
    `
lan:
  strategy: gossip
  config:
    port: 45900
    if_addr: 0.0.0.0
    multicast_addr: 230.1.1.40
    multicast_ttl: 1
`,
  ],
  [
    "gossip, with the multicast group of its days",
    "quick: [strategy: Cluster.Strategy.Gossip, config: [port: 45_900]]",
    "quick:\n  strategy: gossip\n  config:\n    port: 45900\n    multicast_addr: 230.1.1.251\n",
  ],
  [
    "DNS, with the option names of its days",
    `names: [
      strategy: Cluster.Strategy.DNSPoll,
      config: [poll_interval: 8_000, query: "shop.example", node_sname: "shop"]
    ]`,
    `
names:
  strategy: dns-poll
  config:
    poll_interval: 8000
    query: shop.example
    node_sname: shop
`,
  ],
  [
    "kubernetes",
    `pods: [
      strategy: Cluster.Strategy.Kubernetes,
      config: [kubernetes_selector: "app=shop", kubernetes_node_basename: "shop"]
    ]`,
    "pods:\n  strategy: kubernetes\n  config:\n    kubernetes_selector: app=shop\n    kubernetes_node_basename: shop\n",
  ],
  [
    "rancher",
    `ranch: [strategy: Cluster.Strategy.Rancher, config: [node_basename: "shop"]]`,
    "ranch:\n  strategy: rancher\n  config:\n    node_basename: shop\n",
  ],
  ["erlang hosts", "hosts: [strategy: Cluster.Strategy.ErlangHosts]", "hosts:\n  strategy: erlang-hosts\n"],
];

describe.each([
  ["3.5.0", "import Config", VERSION_3],
  ["2.5.0", "use Mix.Config", VERSION_2],
] as const)("libcluster %s", (version, language, cases) => {
  let parts: readonly string[];
  beforeAll(async () => {
    const all = cases.map(([, elixir]) => elixir).join(",\n");
    const files = {
      "config/config.exs": `${language}\nconfig :libcluster, topologies: [${all}]\n`,
      ...mixLock(version),
    };
    const { topologies, yaml } = await converted(files);
    // Each topology includes the comments that precede it.
    parts = topologies.match(
      /^# \w+ is not converted: it has no strategy\.\n|(?:^#.*\n)*^\w+:\n(?: .*\n)+/gm,
    )!;
    expect(parts.join("")).toBe(topologies);
    await checkForm(yaml);
  });
  it.each(cases.map(([name, , yaml], i) => [name, yaml.replace(/^\n/, ""), i] as const))("%s", (_, yaml, i) =>
    expect(parts[i]).toBe(yaml),
  );
});

describe("one strategy without topologies", () => {
  it("skycluster: gossip, with variables and addresses as tuples", async () => {
    const { topologies, yaml } = await converted(`
      use Mix.Config
      config :skycluster,
        strategy: {:system, :atom, SHOP_STRATEGY, Cluster.Strategy.Gossip},
        port: {:system, :integer, "SHOP_PORT", 45_892},
        if_addr: {:system, SHOP_INTERFACE, {0,0,0,0}},
        multicast_addr: {:system, "SHOP_GROUP", {230,1,1,251}},
        multicast_ttl: {:system, :integer, "SHOP_TTL", 1}
    `);
    expect(topologies).toBe(`\
# An environment variable selects the strategy. The options below are for the default, Cluster.Strategy.Gossip, so change them if you use another strategy.
main:
  strategy: \${SHOP_STRATEGY:-Cluster.Strategy.Gossip}
  config:
    port: \${SHOP_PORT:-45892}
    if_addr: \${SHOP_INTERFACE:-0.0.0.0}
    multicast_addr: \${SHOP_GROUP:-230.1.1.251}
    multicast_ttl: \${SHOP_TTL:-1}
`);
    await checkForm(yaml);
  });

  it("skycluster: gossip, with its defaults", async () => {
    const { topologies, yaml } = await converted(
      `config :skycluster, strategy: Cluster.Strategy.Gossip, port: 45_892`,
    );
    expect(topologies).toBe(
      "main:\n  strategy: gossip\n  config:\n    port: 45892\n    multicast_addr: 230.1.1.251\n",
    );
    await checkForm(yaml);
  });

  it("skycluster: kubernetes, with variables", async () => {
    const { topologies, yaml } = await converted(`
      config :skycluster,
        strategy: {:system, "SHOP_STRATEGY", Cluster.Strategy.Kubernetes},
        kubernetes_selector: {:system, "SHOP_SELECTOR", "app=shop"},
        kubernetes_node_basename: {:system, "SHOP_NAME", "shop"}
    `);
    expect(topologies).toContain(`
  strategy: \${SHOP_STRATEGY:-Cluster.Strategy.Kubernetes}
  config:
    kubernetes_selector: \${SHOP_SELECTOR:-app=shop}
    kubernetes_node_basename: \${SHOP_NAME:-shop}
`);
    await checkForm(yaml);
  });

  it("skycluster: epmd, which connected nothing by itself", async () => {
    const { topologies, yaml } = await converted(`config :skycluster, strategy: Cluster.Strategy.Epmd`);
    expect(topologies).toBe(`\
# The strategy has no hosts, so libcluster connected no nodes. List the nodes under hosts.
main:
  strategy: epmd
  config:
    hosts: []
`);
    await checkForm(yaml);
  });

  it("libcluster 1: gossip, with options of another strategy", async () => {
    const { topologies, yaml } = await converted(`
      use Mix.Config
      config :libcluster,
        strategy: Cluster.Strategy.Gossip,
        port: 45_892,
        if_addr: {0,0,0,0},
        multicast_addr: {230,1,1,251},
        multicast_ttl: 1,
        kubernetes_selector: "app=shop"
    `);
    expect(topologies).toMatch(/^# Not converted: kubernetes_selector is not an option of gossip\./);
    expect(topologies.slice(topologies.indexOf("\n") + 1)).toBe(`\
main:
  strategy: gossip
  config:
    port: 45892
    if_addr: 0.0.0.0
    multicast_addr: 230.1.1.251
    multicast_ttl: 1
`);
    await checkForm(yaml);
  });
});
