import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseNodeName } from "@isthmus/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { parse as parseWithLibrary } from "yaml";
import { loadConfig, parseConfig } from "../../src/config/config.ts";
import { wholeSchema } from "../../src/config/schema.ts";
import { YamlSource } from "../../src/config/yaml-source.ts";
import { ownCluster, refusalOf } from "./support.ts";

const CLUSTERS = `clusters:
  shop: { node: to_billing@10.0.0.5, cookie: shop-cookie-12345 }
  billing: { node: to_shop@10.0.0.5, cookie: billing-cookie-12345 }
`;
const parse = (text: string) => parseConfig(text, { file: "isthmus.yaml", env: {} });
const lines = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `${line(i)}\n`).join("");

describe("anchors and merge keys", () => {
  it.each([
    "a: &a { x: 1, y: 2 }\nb: { <<: *a, y: 3 }",
    "a: &a { x: 1, y: 2 }\nb: { y: 3, <<: *a }",
    "a: &a { x: 1 }\nb: &b { x: 2, y: 2 }\nc: { <<: [*a, *b], z: 3 }",
    "a: &a { x: 1 }\nb: &b { <<: *a, y: [2] }\nc:\n  <<: *b\n  y: [3]",
    "a: &a 1\nb: *a\nc: &a [2]\nd: *a",
    "a: { <<: { x: 1 } }",
    'a: { "<<": 1 }',
    "%YAML 1.1\n---\na: &a { x: yes }\nb: { <<: *a }",
    "&k a: 1\nb: *k\nc:\nd: [~, 1.5, true, !!str 5]",
  ])("give the values that the YAML library gives: %j", async (text) => {
    const source = await YamlSource.parse(text, {
      schema: wholeSchema,
      env: {},
      withoutSecrets: false,
    });
    expect(source.value).toEqual(parseWithLibrary(text, { merge: true }));
  });

  it("can be defined under x- keys, and used any number of times", async () => {
    const { routes } = await parse(
      `x-billing: &billing { from: shop, to: billing, node: b@10.0.0.7 }\n${CLUSTERS}routes:\n${lines(300, (i) => `  - { <<: *billing, name: orders${i} }`)}`,
    );
    expect(routes).toHaveLength(300);
    expect(routes[299]).toEqual({ from: "shop", to: "billing", name: "orders299", nodes: ["b@10.0.0.7"] });
  });

  it("report a problem where the value is written", async () => {
    const text = `x-b: &b { from: shop, to: biling }\n${CLUSTERS}routes: [{ <<: *b, name: a, node: b@10.0.0.7 }]`;
    expect(await refusalOf(parse(text))).toContain("isthmus.yaml:1:27: routes[0].to ");
    expect(await refusalOf(parse(`${CLUSTERS}log: { <<: info }`))).toContain(
      "4:12: A merge key (<<) needs a map",
    );
  });

  it("do not reveal a secret where it is defined", async () => {
    const text =
      "x-c: { used: &c s3cret, unused: s3cret, unused: 1 }\nclusters: { a: { node: &n s3cret, cookie: *n }, b: { cookie: *c } }";
    const refusal = await refusalOf(parse(text));
    expect(refusal).toContain("  1 | x-c: ");
    expect(refusal).toContain("  2 | clusters: ");
    expect(refusal).not.toContain("s3cret");
  });
});

describe("limits", () => {
  it("refuse a file above 8 MiB, and a device without end", async () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-limit-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "big.log");
    writeFileSync(file, "");
    truncateSync(file, 8 * 1024 * 1024 + 1);
    for (const path of [file, "/dev/zero"])
      await expect(loadConfig(path)).rejects.toMatchObject({
        code: "CONFIG_UNREADABLE",
        message: expect.stringContaining("larger than the limit of 8 MiB"),
      });
  });

  it.each([
    ["brackets", `a: ${"[".repeat(100_000)}`, "more than 100 levels"],
    ["dashes", "- ".repeat(100_000), "more than 100 levels"],
    ["aliases", `a0: &a0 1\n${lines(200, (i) => `a${i + 1}: &a${i + 1} [*a${i}]`)}`, "more than 100 levels"],
    ["a long string", `a: &a ${"a".repeat(100_000)}\nb: [${"*a,".repeat(1000)}]`, "more than 30000 values"],
    ["tokens", "#\n".repeat(80_000), "more than 150000 YAML tokens"],
    ["an alias to itself", "a: &a [*a]", "not defined above"],
    ["defaults", `a: "${"${A:-".repeat(20_000)}${"}".repeat(20_000)}"`, "without a valid variable name"],
  ])("refuse %s beyond them", async (_, text, message) => {
    expect(await refusalOf(parse(text))).toContain(message);
  });

  it("allow 2,000 routes", { tags: ["long"] }, async () => {
    const route = (i: number): string => `  - from: shop
    to: billing
    function: Billing.Api.charge${i}/1
    nodes: "billing@*"
    structs: [Shop.Order, Shop.Item]
    rate: { per_second: 100 }`;
    expect((await parse(`${CLUSTERS}routes:\n${lines(2000, route)}`)).routes).toHaveLength(2000);
  });

  it("stop at the first error of a log file, and name a code fence", async () => {
    expect(await refusalOf(parse('{"msg":"node connected"}\n'.repeat(300_000)))).toContain("yaml:2:1: ");
    expect(await refusalOf(parse(`\`\`\`yaml\n${CLUSTERS}\`\`\``))).toContain("Markdown code fence");
  });

  it("list the first hundred problems, and only a part of a very long line", async () => {
    const routes = Array.from({ length: 1000 }, () => "{ from: shop, to: billing, nam: a }");
    const refusal = await refusalOf(parse(`${CLUSTERS}routes: [${routes.join(", ")}]`));
    expect(refusal).toMatch(/^isthmus\.yaml has 1000 problems:.*Only the first 100 problems are shown\.$/s);
    expect(refusal.length).toBeLessThan(100_000);
  });
});

describe("keys", () => {
  it("take the same spellings of booleans as strategies do", async () => {
    const text = `${CLUSTERS.replace("12345 }", "12345, epmd: { register: no } }")}watch_config: Yes`;
    const { watch, clusters } = await parse(text);
    expect({ watch, epmd: ownCluster(clusters, "shop").epmd }).toEqual({ watch: true, epmd: false });
  });

  it("describe function routes, via names, pools and silent nodes", async () => {
    const config = await parse(`${CLUSTERS}routes:
  - { from: shop, to: billing, function: Billing.Api.*, nodes: "billing*", ready: Billing.Endpoint, balance: least_busy }
  - { from: shop, to: billing, name: '{:via, Registry, {Billing.Registry, "rates"}}', as: rates, nodes: "billing*", weight: 9, priority: 1 }
pool: {}
silent_after_ms: 0
`);
    expect(config).toMatchObject({
      routes: [
        { function: "Billing.Api.*", ready: "Billing.Endpoint", balance: "least_busy" },
        { as: "rates", weight: 9, priority: 1 },
      ],
      pool: {},
      silentAfterMs: 0,
      warnings: [{ name: "no_discovery" }],
    });
  });

  it("refuse a pool with a lease, and name the alternative", async () => {
    const refusal = await refusalOf(
      parse(`${CLUSTERS}pool: {}\nhigh_availability: { lease: consul, name: a }`),
    );
    expect(refusal).toMatch(
      /4:1: pool cannot be combined with high_availability\..* Remove high_availability/,
    );
  });

  it("reach every node on discovery.port, without epmd", async () => {
    const discovery = "12345, discovery: { port: 9100, ports: { b@127.0.0.1: 9200 } } }";
    const { resolver, epmd } = ownCluster(
      (await parse(CLUSTERS.replace("12345 }", discovery))).clusters,
      "shop",
    );
    const found = await Promise.all(
      ["a", "b"].map((name) => resolver!(parseNodeName(`${name}@127.0.0.1`), {})),
    );
    expect({ found, epmd }).toMatchObject({ found: [{ port: 9100 }, { port: 9200 }], epmd: false });
  });
});
