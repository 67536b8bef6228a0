import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { starterConfig } from "../../src/cli/init/starter-config.ts";
import { parseConfig } from "../../src/config/config.ts";

const NODES = ["billing1@127.0.0.1", "billing2@127.0.0.1"];
const cluster = (id, more) => ({ id, cookie: `${id}_biscuit`, skipped: [], processes: [], ...more });
const starter = (billing, port?) =>
  starterConfig(
    [cluster("shop", { nodes: ["shop1@127.0.0.1"] }), cluster("billing", { nodes: NODES, ...billing })],
    { port },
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
  const text = starter({ processes });
  expect(text).toContain(`one of these servers:
#   - { from: shop, to: billing, name: orders, nodes: [billing1@127.0.0.1, billing2@127.0.0.1] }
#   - { from: shop, to: billing, name: ledger, node: billing2@127.0.0.1 } # Billing.Ledger
`);
  expect(text).toContain('#     nodes: ["billing1@*", "billing2@*"]');
  expect(text).toContain(`
#   - { from: shop, to: billing, scope: Shop.Groups, groups: [my_group] }
#   - { from: shop, to: billing, scope: workers, groups: [my_group] }`);
  expect(text).toContain(`# groups:
#   - { from: billing, to: shop, phoenix_pubsub: Billing.PubSub, topics: ["my_topic:*"] } # first add the child {Phoenix.PubSub, name: Billing.PubSub} to shop`);
});

it("proposes a PubSub that both clusters run without a warning, and uses the ready name that it finds", async () => {
  const pubSub = {
    name: "Elixir.Shop.PubSub.Adapter",
    runs: "Elixir.Phoenix.PubSub.PG2Worker",
    nodes: NODES,
  };
  const ready = { name: "Elixir.Billing.Ready", runs: "isthmus_drain", nodes: NODES };
  const text = starterConfig([
    cluster("shop", { nodes: ["shop1@127.0.0.1"], processes: [pubSub] }),
    cluster("billing", { nodes: NODES, processes: [ready, pubSub] }),
  ]);
  expect(text).not.toMatch(/first add|one of these servers/);
  const uncommented = text.replace(/^# (routes:|groups:| {2})/gm, "$1");
  const { routes, groups, warnings } = await parseConfig(uncommented, { file: "isthmus.yaml", env: {} });
  expect(routes.at(-1)).toMatchObject({ to: "billing", ready: "Billing.Ready" });
  expect(groups).toHaveLength(2);
  expect(warnings.filter(({ key }) => key.startsWith("groups"))).toEqual([]);
});

it("writes the starter's file, once its comment is filled in", () => {
  const found = ["shop", "billing"].map((id) =>
    cluster(id, { cookie: `{ file: ${id}.cookie }`, nodes: [`${id}@10.0.0.1`] }),
  );
  const file = readFileSync(new URL("../../../../examples/starter/isthmus.yaml", import.meta.url), "utf8");
  const expected = parse(file.replaceAll(/\$\{\w+_HOSTS\}/g, "10.0.0.1"));
  const text = starterConfig(found);
  expect(parse(text)).toEqual({ ...expected, routes: undefined });

  const [, route] = parse(text.replace(/^# (routes:| {2})/gm, "$1")).routes;
  expect(route).toEqual({
    ...expected.routes[0],
    function: expect.any(Array),
    structs: undefined,
    ready: "MyApp.Ready",
  });
});

it.each(["01JB2Q7M4X9V3T6K8N5R0W1YZA", "e7d705e"])("does not pin the release %s", async (id) => {
  const nodes = [`my-billing-${id}@fdaa::3`, `my-billing-${id}@fdaa::4`];
  const text = starter({ nodes, processes: [{ name: "orders", runs: "orders", nodes }] });

  expect(text).not.toContain(id);
  expect(text).toContain('{ query: "fdaa::3,fdaa::4", node_basename: "my-billing-*" }');
  expect((await loadUncommented(text)).routes[0].nodes).toEqual(["my-billing-*@*"]);
  expect(starter({ nodes }, 9100)).toContain("seem to change with each release");
});

it("lists nodes that are named after their hosts", async () => {
  const { clusters } = await parseConfig(starter({ nodes: ["billing-2@web1"] }), {
    file: "isthmus.yaml",
    env: {},
  });
  expect(clusters.billing).toMatchObject({
    hosts: ["billing-2@web1"],
    node: expect.stringMatching(/@localhost$/),
  });
});

it("writes every name so that the bridge reads it back unchanged", async () => {
  const names = ["a-${SECRET}", "$${SECRET}", "${", "$&", "x: y # z", 'q"\n- b', "null", "grüße"];
  const text = starter({
    nodes: [...NODES, "billing3@${SECRET}.example"],
    processes: names.map((name) => ({ name, runs: "line\nbreak", nodes: NODES })),
  });
  const { routes, clusters } = await loadUncommented(text.replace(/^.*q\\".*\n/m, ""));
  expect(routes.map(({ name }) => name)).toEqual(names.filter((name) => !name.includes("\n")));
  expect(clusters.billing.hosts).toContain("billing3@${SECRET}.example");
  expect(text.split("\n").filter((line) => /^(- b|break)/.test(line))).toEqual([]);
});

it("leaves out names that would be read as a pattern or a tuple, and says so", async () => {
  const text = starter({
    processes: ["*", "{:global, :x}", "orders"].map((name) => ({ name, runs: name, nodes: NODES })),
    skipped: [NODES[1]],
  });
  expect((await loadUncommented(text)).routes.map(({ name }) => name)).toEqual(["orders"]);
  expect(text).toContain('patterns or tuples: ["*", "{:global, :x}"]');
  expect(text).toContain("could not be listed: [billing2@127.0.0.1]");
});
