import { describe, expect, it } from "vitest";
import type { OwnClusterOptions } from "../../../bridge/src/plan/options.ts";
import { describeConfig } from "../../src/cli/describe.ts";
import { type BridgeConfig, parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings, ownCluster, refusalOf } from "./support.ts";

listRisksAsWarnings();

const parse = (discovery: string, env: Readonly<Record<string, string>> = {}): Promise<BridgeConfig> =>
  parseConfig(
    `clusters:
  shop: { node: bridge@10.0.0.5, cookie: a, discovery: ${discovery} }
  billing: { node: billing_bridge@10.0.0.5, cookie: b }
`,
    { file: "isthmus.yaml", env },
  );

const problems = (discovery: string, env: Readonly<Record<string, string>> = {}): Promise<string> =>
  refusalOf(parse(discovery, env));

async function shop(
  discovery: string,
  env: Readonly<Record<string, string>> = {},
): Promise<OwnClusterOptions> {
  return ownCluster((await parse(discovery, env)).clusters, "shop");
}

describe("discovery", () => {
  it("can be one strategy and hosts", async () => {
    const { hosts, discovery = {} } = await shop(
      `{ strategy: dns-poll, config: { query: "\${NAME}", node_basename: shop }, hosts: [a@10.0.0.1],
         removal: { grace_ms: 1000 }, guard: { minimum_nodes: 2 }, compat: true }`,
      { NAME: "shop.example" },
    );
    expect(hosts).toEqual(["a@10.0.0.1"]);
    expect(discovery["discovery"]).toMatchObject({
      removal: { graceMs: 1000 },
      guard: { minimumNodes: 2 },
      compat: true,
    });
  });

  it.each([
    ["", { removal: "when_lost" }],
    [", guard: {}", { removal: "immediately", guard: {} }],
    [", compat: true", { removal: "immediately", compat: true }],
    [", compat: false", { removal: "when_lost" }],
    [", compat: true, removal: when_lost", { removal: "when_lost" }],
  ])("closes connections only where the file asks for it: %s", async (more, expected) => {
    const given = `strategy: gossip, config: {}${more}`;
    const { discovery = {} } = await shop(`{ ${given}, topologies: { more: { ${given} } } }`);
    expect(discovery).toMatchObject({ discovery: expected, more: expected });
  });

  it("can be several strategies, also by libcluster's names", async () => {
    const config = await parse(`
      { topologies: { gossip: { strategy: Cluster.Strategy.Gossip, config: { secret: s3cret } }, fixed: { strategy: epmd, config: { hosts: [a@10.0.0.1] } } } }`);
    expect(config.strategies.get("shop")).toEqual(
      new Map([
        ["gossip", "Cluster.Strategy.Gossip"],
        ["fixed", "epmd"],
      ]),
    );
    expect(describeConfig(config)).toContain(
      "  dials        the nodes that Cluster.Strategy.Gossip finds (gossip), the nodes that epmd finds (fixed)\n",
    );
  });

  it("as a list of hosts needs no strategy", async () => {
    for (const form of ["{ hosts: [a@10.0.0.1] }", "{ strategy: epmd, hosts: [a@10.0.0.1] }"])
      expect(await shop(form)).toMatchObject({ hosts: ["a@10.0.0.1"], discovery: {} });
  });

  it.each(['{ hosts: "${NODES}" }', '{ hosts: ["${NODES}"] }'])("splits the variable in %s", async (form) => {
    const { hosts } = await shop(form, { NODES: "a@10.0.0.1, b@10.0.0.2" });
    expect(hosts).toEqual(["a@10.0.0.1", "b@10.0.0.2"]);
    expect(await problems(form, { NODES: "a@10.0.0.1,b" })).toContain("clusters.shop.discovery.hosts");
  });

  it.each([
    ["{ strategy: gosip }", "clusters.shop.discovery.strategy is unknown"],
    ["{ strategy: gosip }", "Did you mean gossip"],
    [
      "{ strategy: dns-poll, config: { nodebasename: x } }",
      "clusters.shop.discovery.config.nodebasename is not valid",
    ],
    ["{ config: { query: x } }", "clusters.shop.discovery.config applies only to a strategy"],
    ["{ removal: never }", "clusters.shop.discovery.removal applies only to a strategy"],
    ["{ topologies: { a: { config: {} } } }", "clusters.shop.discovery.topologies.a lacks the key strategy"],
    ["{ topologies: { hosts: { strategy: gossip } } }", "is the name of another topology"],
    [
      "{ topologies: { a: { strategy: gossip, guard: { confirmatons: 2 } } } }",
      'topologies.a.guard.confirmatons is not a key here. Did you mean "confirmations"?',
    ],
    [
      '{ strategy: gossip, config: { secret: "${SECRET}" } }',
      "clusters.shop.discovery.config.secret needs the environment variable SECRET",
    ],
  ])("reports the problem of %s", async (discovery, message) => {
    expect(await problems(discovery)).toContain(message);
  });

  it("never shows the options of a strategy", async () => {
    const message = await problems("{ strategy: gossip, config: { secret: s3cret, port: many } }");
    expect(message).toContain("clusters.shop.discovery.config.port is not valid");
    expect(message).not.toContain("s3cret");
  });
});

it("refuses names that are too long for an atom, as the start would", async () => {
  const long = "a".repeat(256);
  const cluster = "{ node: bridge@10.0.0.5, cookie: a }";
  const refusal = (text: string) => refusalOf(parseConfig(text, { file: "isthmus.yaml", env: {} }));
  expect(await refusal(`clusters: { shop: ${cluster}, ${long}: ${cluster} }`)).toContain("at most 255");
  for (const name of [`${long}:f/1`, `m:${long}/1`])
    expect(
      await refusal(
        `clusters: { a: ${cluster}, b: ${cluster} }\nroutes: [{ from: a, to: b, function: "${name}", nodes: "*" }]`,
      ),
    ).toContain("more than 255 characters");
});
