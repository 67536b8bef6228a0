// The strategy and the options that libcluster 3.6 has added.
import { beforeAll, expect, it } from "vitest";
import type { FormConfig } from "../../src/form/config.ts";
import { checkForm, converted } from "./support.ts";

const DNS = 'strategy: Cluster.Strategy.DNSPoll, config: [query: "shop.internal", node_basename: "shop"';
const CONFIG = `import Config
config :libcluster, topologies: [
  sealed: [strategy: Cluster.Strategy.AuthenticatedGossip, config: [secret: System.fetch_env!("SECRET"), max_clock_skew: 5_000]],
  cookie: [strategy: Cluster.Strategy.AuthenticatedGossip],
  limited: [strategy: Cluster.Strategy.Gossip, config: [max_new_node_names: 0]],
  keeps: [${DNS}, prune: false]],
  prunes: [${DNS}, prune: true]],
  unknown: [${DNS}, prune: Shop.prune?()]],
  pods: [strategy: Cluster.Strategy.Kubernetes, config: [kubernetes_selector: "app=shop", kubernetes_node_basename: "shop",
    kubernetes_namespace: "shop", kubernetes_trusted_peer_cert_file: "/etc/api/peers.pem"]]
]`;

let topologies: FormConfig["topologies"];
let yaml: string;
const commentsOf = (name: string) => new RegExp(`((?:^#.*\\n)*)^${name}:`, "m").exec(yaml)![1];

beforeAll(async () => {
  const result = await converted(CONFIG);
  yaml = result.topologies;
  ({ topologies } = await checkForm(result.yaml, { SECRET: "hush" }));
});

it("says which line an open gossip lacks", async () => {
  const result = await converted(CONFIG);
  expect(result.yaml).toMatch(/# A line is missing: .*allowed_nodes.*\n(.*#.*\n)* {2}limited:/);
  expect(result.yaml.match(/A line is missing/g)).toHaveLength(1);
});

it.each([
  ["sealed", { strategy: "authenticated-gossip", config: { secret: "hush", max_clock_skew: 5000 } }, /^$/],
  ["cookie", { strategy: "authenticated-gossip" }, /^# The key comes from node.cookie.*\n$/],
  ["limited", { strategy: "gossip", config: { max_new_node_names: 0 } }, /^# .*already an atom.*\n$/],
  ["keeps", { removal: "when_lost" }, /^$/],
  ["prunes", { removal: "immediately" }, /^# prune: true has become.*\n$/],
  ["unknown", { removal: "when_lost" }, /^# Not converted: prune.*\n$/],
  ["pods", { config: { ca_file: expect.stringContaining("peers.pem") } }, /^# .*has become ca_file.*\n$/],
])("converts the topology %s, and says what differs", (name, topology, comments) => {
  expect(topologies[name]).toMatchObject(topology);
  expect(commentsOf(name)).toMatch(comments);
});
