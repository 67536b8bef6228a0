import { expect, it } from "vitest";
import { starterConfig } from "../../src/cli/init/starter-config.ts";
import { parseConfig } from "../../src/config/config.ts";

const NODES = ["billing1@127.0.0.1", "billing2@127.0.0.1"];
const cluster = (id, more) => ({ id, cookie: `${id}_biscuit`, skipped: [], processes: [], ...more });
const starter = (billing, port?) =>
  starterConfig(
    [cluster("shop", { nodes: ["shop1@127.0.0.1"] }), cluster("billing", { nodes: NODES, ...billing })],
    port,
  );
const loadUncommented = (text) =>
  parseConfig(text.replace(/^# (routes:| {2}- .* name: )/gm, "$1"), {
    file: "isthmus.yaml",
    env: { SECRET: "leaked" },
  });

it("proposes a route to all nodes of a server, an example for functions, and groups for pg and PubSub", async () => {
  const worker = "Elixir.Phoenix.PubSub.PG2Worker";
  const processes = [
    { name: "orders", runs: "orders", nodes: NODES },
    { name: "ledger", runs: "Elixir.Billing.Ledger", nodes: [NODES[1]] },
    { name: "Elixir.Shop.Groups", runs: "pg", nodes: NODES },
    { name: "workers", runs: "data_publisher", nodes: NODES },
    { name: "Elixir.Billing.PubSub.Adapter", runs: worker, nodes: NODES },
    { name: "Elixir.Billing.PubSub.Adapter_2", runs: worker, nodes: NODES },
  ];
  const text = await starter({ processes });
  expect(text).toContain(`one of these servers:
#   - { from: shop, to: billing, name: orders, nodes: [billing1@127.0.0.1, billing2@127.0.0.1] }
#   - { from: shop, to: billing, name: ledger, node: billing2@127.0.0.1 } # Billing.Ledger
`);
  expect(text).toContain("#   - { from: shop, to: billing, function: ");
  expect(text).toContain(`# groups:
#   - { from: shop, to: billing, scope: Shop.Groups, groups: ["*"] }
#   - { from: shop, to: billing, scope: workers, groups: ["*"] }
#   - { from: shop, to: billing, phoenix_pubsub: Billing.PubSub, topics: ["*"] }`);
});

it("names the bridge so that it sorts after the nodes", async () => {
  const text = await starter({ nodes: ["web@127.0.0.1"] });
  expect(text).toContain("node: to_billing@127.0.0.1 #");
  expect(text).toMatch(/node: z_to_shop@127\.0\.0\.1 #.*one-way firewall/);
});

it("writes every name so that the bridge reads it back unchanged", async () => {
  const names = ["a-${SECRET}", "$${SECRET}", "${", "$&", "x: y # z", 'q"\n- b', "null", "grüße"];
  const text = await starter({
    nodes: [...NODES, "billing3@${SECRET}.example"],
    processes: names.map((name) => ({ name, runs: "line\nbreak", nodes: NODES })),
  });
  const { routes, clusters } = await loadUncommented(text.replace(/^.*q\\".*\n/m, ""));
  expect(routes.map(({ name }) => name)).toEqual(names.filter((name) => !name.includes("\n")));
  expect(clusters.billing.hosts).toContain("billing3@${SECRET}.example");
  expect(text.split("\n").filter((line) => /^(- b|break)/.test(line))).toEqual([]);
});

it("leaves out names that would be read as a pattern or a tuple, and says so", async () => {
  const text = await starter({
    processes: ["*", "{:global, :x}", "orders"].map((name) => ({ name, runs: name, nodes: NODES })),
    skipped: [NODES[1]],
  });
  expect((await loadUncommented(text)).routes.map(({ name }) => name)).toEqual(["orders"]);
  expect(text).toContain('patterns or tuples: ["*", "{:global, :x}"]');
  expect(text).toContain("could not be listed: [billing2@127.0.0.1]");
});
