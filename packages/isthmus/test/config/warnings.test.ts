import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { describeConfig } from "../../src/cli/describe.ts";
import { type BridgeConfig, loadConfig, parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const SAFE = `clusters:
  shop: { node: bridge@10.0.0.5, cookie: "\${SHOP}" }
  billing: { node: billing_bridge@10.0.0.5, cookie: "\${BILLING}" }
`;
const env = { SHOP: "Xhd7dhJ3kd9Q", BILLING: "Kd82hdUz73hw", TRUNK: "0123456789abcdef0" };

const shown = ({ warnings }: BridgeConfig): string[] =>
  warnings.map(({ line, key, message }) => `${line} ${key} ${message}`);
const warningsOf = async (more: string, clusters = SAFE): Promise<string[]> =>
  shown(await parseConfig(clusters + more, { file: "isthmus.yaml", env }));

/** A rule that allows a name needs a route or a mirror to have any effect. */
const withMirrors = (text: string): string =>
  `${text}\n${/^policy:.* names:/.test(text) ? "mirrors: [{ from: shop, to: billing }]\n" : ""}`;

describe("accept_warnings", () => {
  const pair = (more: string) => `{ clusters: [shop, billing], trust: full${more} }`;
  const load = (more: string) => parseConfig(SAFE + more, { file: "isthmus.yaml", env });

  it("accepts one warning for one entry", async () => {
    const route = (name: string, more = "") =>
      `  - { from: shop, to: billing, name: ${name}, node: b@10.0.0.7${more} }\n`;
    const routes = [
      route("init", ", accept_warnings: otp_process"),
      route("rex"),
      route("A.Sup", ", accept_warnings: [otp_process]"),
    ];
    const config = await load(`routes:\n${routes.join("")}`);
    expect(config.warnings.map(({ key, name }) => `${key} ${name}`)).toEqual([
      "routes[1].name otp_process",
      "routes[2].name supervisor",
    ]);
    expect(config.acceptedWarnings).toMatchObject([{ key: "routes[0].name" }]);
    expect(config.routes[0]).not.toHaveProperty("accept_warnings");
    expect(describeConfig(config)).toMatch(/accepted warnings\n.*opens init.*\(otp_process\)\n\nwarnings\n/);
  });

  it("at the top of the file, accepts only the warnings about keys at the top", async () => {
    const { warnings } = await load(`accept_warnings: full_trust\npairs: [${pair("")}]\n`);
    expect(warnings.map(({ name }) => name)).toEqual(["full_trust"]);
  });

  it("must list names", async () => {
    await expect(load(`pairs: [${pair(", accept_warnings: true")}]\n`)).rejects.toThrow(
      /pairs\[0\].accept_warnings must be the name of a warning/,
    );
  });
});

describe("access that a configuration allows", () => {
  it("causes no warning when names are complete", async () => {
    expect(
      await warningsOf(`routes: [{ from: shop, to: billing, name: "orders_*", node: b@10.0.0.7, accept_warnings: name_pattern }]
policy: [{ action: deny, to: billing, names: "*", operations: cast }, { action: allow, names: orders_ui }]
admin: {}
`),
    ).toEqual([]);
  });

  it.each([
    [
      'routes: [{ from: shop, to: billing, name: "*", node: b@10.0.0.7, accept_warnings: name_pattern }]',
      "routes[0].name opens every registered name",
    ],
    [
      "routes: [{ from: shop, to: billing, name: rex, node: b@10.0.0.7 }]",
      "routes[0].name opens rex, which is one of OTP's own processes",
    ],
    [
      'policy: [{ action: allow, names: "*", accept_warnings: name_pattern }]',
      "policy[0].names opens every registered name",
    ],
    [
      "policy: [{ action: allow, names: [orders, init] }]",
      "policy[0].names[1] opens init, which is one of OTP's own processes",
    ],
    ["admin: { allow_remote: true }", "admin.allow_remote shows the bridge's status and its live calls"],
    [
      "policy: [{ action: allow, from: shop, from_nodes: admin@*, pid: true, accept_warnings: open_pid }]",
      "policy[0].from_nodes cannot be enforced in shop: anyone with the cookie can use any node name.",
    ],
    [
      "pairs: [{ clusters: [shop, billing], trust: full }]",
      "pairs[0].trust lets any node of shop run any code on any node of billing, and vice versa.",
    ],
    [
      'mirrors: [{ from: billing, to: shop, as: "{name}@{host}" }]',
      "mirrors[0].as shows real node names to billing, whose nodes may then dial",
    ],
    [
      "groups: [{ from: shop, to: billing, phoenix_pubsub: Shop.PubSub, topics: a, structs: Phoenix.Tracker.State, presence: true }]",
      "groups[0].presence shows real node names to shop and billing, whose nodes may then dial",
    ],
    [
      "trunk: { site: a, sites: { b: { connect: 'ws://b.example/x', secret: 0123456789abcdef0 } } }",
      "trunk.sites.b.connect connects to b.example without encryption",
    ],
    [
      "trunk: { site: a, sites: { b: { connect: 'wss://b.example', secret: &one 0123456789abcdef0 }, c: { connect: 'wss://c.example', secret: *one } } }",
      "trunk.sites.c.secret is also the secret of b, so one of the two sites can pose as the other.",
    ],
  ])("causes a warning with its line: %s", async (text, warning) => {
    expect(await warningsOf(withMirrors(text))).toEqual([expect.stringContaining(`4 ${warning}`)]);
  });

  it.each([
    [
      "policy: [{ action: allow, from: shop, to: billing, pid: true, accept_warnings: open_pid, operations: [call, exit, spawn] }]",
      "policy[0].operations[1] includes exit, which lets shop kill processes in billing, using any pid",
      "policy[0].operations[2] includes spawn, which lets shop run any code in billing",
    ],
    [
      "policy: [{ action: allow, from: shop, to: billing, names: Shop.Tasks, operations: spawn }]",
      "policy[0].operations includes spawn, which lets shop run any code in billing.",
    ],
    [
      "policy: [{ action: allow, from: shop, to: billing, rpc: ['orders:get/1', 'System.cmd/2'], nodes: b@10.0.0.7 }]",
      "policy[0].rpc[1] lets shop call System.cmd in billing. That function runs any operating system command",
    ],
    [
      "policy: [{ action: allow, names: orders, funs: true }]",
      "policy[0].funs lets every cluster send funs to every other cluster",
    ],
    [
      "routes: [{ from: shop, to: billing, name: Shop.Supervisor, node: b@10.0.0.7 }]",
      "routes[0].name looks like a supervisor's name.",
    ],
    [
      'groups: [{ from: shop, to: billing, groups: "*" }]',
      "groups[0].groups lets shop see and send to the members of every group in billing",
    ],
    ["admin: { listen: { port: 4369 } }", "admin.listen.port is the port of epmd on this machine."],
    [
      "mirrors: [{ from: shop, to: billing, ports: 4300-4400 }]",
      "mirrors[0].ports includes the port of epmd.",
    ],
  ])("names the effect of %s", async (text, ...expected) => {
    expect(await warningsOf(withMirrors(text))).toEqual(
      expected.map((one) => expect.stringContaining(`4 ${one}`)),
    );
  });

  it("causes no warning for a rule that has mode: log, or names one function", async () => {
    for (const rule of [
      "{ action: allow, mode: log, pid: true, accept_warnings: open_pid, operations: [spawn] }",
      "{ action: allow, to: billing, rpc: 'System.version/0', operations: [call, spawn], nodes: b@10.0.0.7 }",
      "{ action: deny, operations: [exit, spawn] }",
    ])
      expect(await warningsOf(`policy: [${rule}]\n`)).toEqual([]);
  });

  it("causes a warning for a cookie that two clusters share, even if secrets are unavailable", async () => {
    const same = SAFE.replace("BILLING", "SHOP");
    const found = [expect.stringContaining("3 clusters.billing.cookie is also the cookie of shop")];
    expect(await warningsOf("", same)).toEqual(found);
    const options = { file: "isthmus.yaml", env: {}, withoutSecrets: true };
    expect(shown(await parseConfig(same, options))).toEqual(found);
    expect(shown(await parseConfig(SAFE, options))).toEqual([]);
  });

  it("causes a warning if the state file's folder is missing on the bridge's machine", async () => {
    const text = `${SAFE}state_file: /nowhere/state.json\n`;
    const parse = (hasFolder: boolean) =>
      parseConfig(text, { file: "isthmus.yaml", env, hasFolder: (path) => hasFolder && path === "/nowhere" });
    expect(shown(await parse(true))).toEqual([]);
    expect(shown(await parse(false))).toEqual([
      "4 state_file is in a folder that does not exist, so nothing would be saved. Run: mkdir -p /nowhere",
    ]);
  });

  it("causes a warning for a strategy's option in a world-readable file only if it is a secret", async () => {
    const dns = (config: string) => SAFE.replace('SHOP}"', `SHOP}", discovery: { strategy: ${config} }`);
    const read = async (config: string) =>
      shown(await parseConfig(dns(config), { file: "isthmus.yaml", env, isPublic: true }));
    expect(await read("dns_poll, config: { query: shop.example, node_basename: shop }")).toEqual([]);
    expect(await read("gossip, config: { secret: a-long-s3cret }")).toEqual([
      expect.stringContaining(
        "clusters.shop.discovery.config.secret is a secret, but every user can read this file",
      ),
    ]);
  });

  it.each([
    ['headers: { authorization: "Bearer ${SHOP}" }', 0],
    ['headers: { authorization: "Bearer s3cret" }', 1],
    ['headers: { authorization: "Bearer ${KEY:-s3cret}" }', 1],
    ['otlp: "https://me:${SHOP}@collector.example"', 0],
    ['otlp: "https://me:s3cret@collector.example"', 1],
  ])("causes a warning for a secret only if the file contains its value: %s", async (keys, count) => {
    const options = { file: "isthmus.yaml", env, isPublic: true };
    const warnings = shown(await parseConfig(`${SAFE}tracing: { ${keys} }\n`, options));
    expect(warnings.filter((one) => one.includes("chmod"))).toHaveLength(count);
  });

  it("causes a warning for a cookie that starts or ends with a space", async () => {
    const blank = await parseConfig(SAFE, { file: "isthmus.yaml", env: { ...env, SHOP: `${env.SHOP} ` } });
    expect(shown(blank)).toEqual([
      "2 clusters.shop.cookie starts or ends with a space, which is part of the cookie. Remove it.",
    ]);
  });

  it("causes no warning for an address on loopback", async () => {
    for (const host of ["127.0.0.1:1", "localhost:1", "[::1]:1"])
      expect(
        await warningsOf(
          `trunk: { site: a, sites: { b: { connect: "ws://${host}", secret: 0123456789abcdef0 } } }\n`,
        ),
      ).toEqual([]);
  });

  it("causes a warning for a cookie that can be guessed", async () => {
    const [warning, ...more] = await warningsOf("", SAFE.replace('"${SHOP}"', "s3cretcooki"));
    expect(more).toEqual([]);
    expect(warning).toContain("2 clusters.shop.cookie has fewer than 12 characters");
    expect(warning).not.toContain("s3cret");
  });

  it.skipIf(process.platform === "win32")("is a secret in a file that every user can read", async () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-warnings-"));
    const file = join(folder, "isthmus.yaml");
    const load = async (text: string, mode: number): Promise<string[]> => {
      writeFileSync(file, text);
      chmodSync(file, mode);
      return shown(await loadConfig(file, { env }));
    };
    try {
      const written = SAFE.replace('"${BILLING}"', "s3cret-for-billing");
      expect(await load(written, 0o644)).toEqual([
        `3 clusters.billing.cookie is a secret, but every user can read this file. Move the secret into a variable or a file of its own. Or, if Isthmus runs as this file's owner, run "chmod 600 ${file}".`,
      ]);
      expect(await load(written, 0o640)).toEqual([]);
      const address = `trunk: { site: a, sites: { b: { connect: "wss://b.example/x", secret: "\${TRUNK}" } } }\n`;
      expect(await load(SAFE + address, 0o644)).toEqual([]);
      const pair = "pairs: [{ clusters: [shop, billing], trust: full }]\n";
      expect((await load(SAFE + pair, 0o644)).join()).not.toContain("chmod");
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

describe("a probable mistake", () => {
  const listed = SAFE.replace('SHOP}"', 'SHOP}", discovery: { hosts: [shop1@10.0.0.6] }').replace(
    'BILLING}"',
    'BILLING}", discovery: { hosts: [billing1@10.0.0.7, billing2@10.0.0.8] }',
  );

  it("is a route to a node of its own cluster", async () => {
    expect(
      await warningsOf("routes: [{ from: shop, to: billing, name: orders, node: shop1@10.0.0.6 }]\n", listed),
    ).toEqual([
      "4 routes[0].node is listed among the hosts of shop, but the route leads to billing. Swap the values of from and to.",
    ]);
  });

  it("is a node that its cluster does not list, unless a strategy may find it", async () => {
    const route =
      "routes: [{ from: shop, to: billing, name: orders, nodes: [billing1@10.0.0.7, biling2@10.0.0.8] }]\n";
    expect(await warningsOf(route, listed)).toEqual([
      "4 routes[0].nodes[1] is not among the hosts of billing: billing1@10.0.0.7, billing2@10.0.0.8. Correct the name, or add the node to hosts.",
    ]);
    const found = listed.replace("hosts: [billing1", "strategy: local-epmd, hosts: [billing1");
    expect(await warningsOf(route, found)).toEqual([]);
  });

  it("is a rule that denies everything that a route allows; the summary shows it", async () => {
    const route = "routes: [{ from: shop, to: billing, name: orders, node: b@10.0.0.7 }]\n";
    const parse = (rule: string) =>
      parseConfig(`${SAFE}${route}policy: [${rule}]`, { file: "isthmus.yaml", env });
    const denied = await parse("{ id: closed, action: deny, to: billing }");
    expect(shown(denied)).toEqual([
      "4 routes[0] allows nothing: closed denies it, and rules come before routes. Remove the route or the rule.",
    ]);
    expect(describeConfig(denied)).toContain("  may not use  orders of billing: closed denies it\n");
    expect(describeConfig(await parse("{ id: quiet, action: deny, operations: [call, cast] }"))).toContain(
      "  may use      orders of billing, but not call (quiet), cast (quiet), on b@10.0.0.7\n\n",
    );
    for (const rule of ["from_nodes: shop1@*", "names: other"])
      expect(describeConfig(await parse(`{ action: deny, to: billing, ${rule} }`))).toContain(
        "  may use      orders of billing, on b@10.0.0.7\n",
      );
  });

  it("is a rule that denies a misspelt name", async () => {
    const routes = ["Billing.Secrets", "Billing.Orders", "ledger_*"]
      .map(
        (name) =>
          `{ from: shop, to: billing, name: ${name}, node: b@10.0.0.7, accept_warnings: name_pattern }`,
      )
      .join(", ");
    const names = "[Billing.Secrest, Billing.Invoices, Billing.Users, ledger_1]";
    expect(await warningsOf(`routes: [${routes}]\npolicy: [{ action: deny, names: ${names} }]\n`)).toEqual([
      "5 policy[0].names[0] matches no name that is exported, so it has no effect. Did you mean Billing.Secrets?",
      "5 policy[0].names[1] matches no name that is exported, so it has no effect. Correct it, or remove it.",
      "5 policy[0].names[2] matches no name that is exported, so it has no effect. Correct it, or remove it.",
    ]);
  });
});
