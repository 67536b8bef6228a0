import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { Cookie } from "@isthmus/dist-handshake";
import { parseNodeName } from "@isthmus/wire";
import { describe, expect, it, onTestFinished } from "vitest";
import { type FormConfig, loadFormConfig, parseFormConfig } from "../../src/form/config.ts";
import { refusalOf } from "../config/support.ts";

const parse = (text: string, env: Readonly<Record<string, string>> = {}): Promise<FormConfig> =>
  parseFormConfig(text, { file: "isthmus.yaml", env, readCookieFile: () => Cookie.of("from_file") });

const MINIMAL = `
node: { name: app@10.0.0.5, cookie: c }
topologies:
  main: { strategy: epmd, config: { hosts: [app@10.0.0.6] } }
`;

/** The problems of a file, each with its position. */
const problems = (text: string, env: Readonly<Record<string, string>> = {}): Promise<string> =>
  refusalOf(parse(text, env));

describe("the configuration of isthmus form", () => {
  it("has safe defaults", async () => {
    const { node, topologies, log, shutdown } = await parse(MINIMAL, { ERL_EPMD_PORT: "5000" });
    expect(node).toMatchObject({ name: "app@10.0.0.5", as: "remsh-isthmus-form-app@10.0.0.5" });
    expect(topologies["main"]).toMatchObject({
      strategy: "epmd",
      removal: "when_lost",
      compat: false,
    });
    expect({ log, shutdown }).toEqual({
      log: { level: "info", format: "auto" },
      shutdown: { drainSeconds: 5, leave: false },
    });
  });

  it.each([
    [{ RELEASE_NODE: "a b@@" }, "RELEASE_NODE"],
    [{ DNS_CLUSTER_QUERY: "not a name!" }, "DNS_CLUSTER_QUERY"],
    [{ LIBCLUSTER_STRATEGY: "gosip" }, "LIBCLUSTER_STRATEGY"],
    [{ ERL_DIST_PORT: "x" }, "ERL_DIST_PORT"],
  ])("without a file, a problem of %o names the variable", async (wrong, variable) => {
    const env = {
      RELEASE_NODE: "app@10.0.0.5",
      RELEASE_COOKIE: "biscuit",
      DNS_CLUSTER_QUERY: "app.internal",
    };
    await expect(loadFormConfig(undefined, { ...env, ...wrong })).rejects.toMatchObject({
      code: "CONFIG_INVALID",
      message: expect.stringMatching(new RegExp(`^The environment variable ${variable} [^\\n]*$`)),
    });
  });

  it("needs no file if a release's environment has all settings", async () => {
    const env = {
      RELEASE_NODE: "app",
      RELEASE_COOKIE: "release_biscuit",
      LIBCLUSTER_STRATEGY: "gossip",
      ISTHMUS_GOSSIP_ALLOWED_NODES: "*",
    };
    const more = { LIBCLUSTER_MULTICAST_ADDR: "230.1.1.2", LIBCLUSTER_MULTICAST_PORT: "45000" };
    const { node, topologies } = await loadFormConfig(undefined, { ...env, ...more });
    expect(node.name).toMatch(/^app@[^.]+$/);
    expect(topologies).toMatchObject({
      environment: {
        strategy: "gossip",
        config: { multicast_addr: "230.1.1.2", port: 45000 },
        removal: "when_lost",
      },
    });
    await expect(loadFormConfig(undefined, { ...env, RELEASE_COOKIE: "" })).rejects.toThrow(/RELEASE_COOKIE/);
    await expect(loadFormConfig(undefined, { ...env, RELEASE_DISTRIBUTION: "none" })).rejects.toThrow(
      /RELEASE_NODE must be the full name/,
    );
    await expect(
      loadFormConfig(undefined, { ...env, RELEASE_COOKIE: "", RELEASE_ROOT: "/no/such/shop" }),
    ).rejects.toThrow("/no/such/shop/releases/COOKIE");
    const named = await loadFormConfig(undefined, { ...env, RELEASE_NODE: "", RELEASE_NAME: "app" });
    expect(named.node.name).toBe(node.name);
    await expect(loadFormConfig(undefined, {})).rejects.toMatchObject({
      code: "CONFIG_UNREADABLE",
      message: expect.stringContaining("DNS_CLUSTER_QUERY is not set"),
    });
  });

  it("completes a file from the environment as a release's script does", async () => {
    const root = mkdtempSync(join(tmpdir(), "release-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    mkdirSync(join(root, "releases"));
    writeFileSync(join(root, "releases/COOKIE"), "release_biscuit\n", { mode: 0o644 });
    const env = { RELEASE_NAME: "app", RELEASE_ROOT: root, ERL_DIST_PORT: "6789" };
    const read = (name: string, more = {}) =>
      parseFormConfig(
        `{ node: { name: "${name}", cookie: "\${RELEASE_COOKIE}" }, topologies: { t: { strategy: local-epmd } } }`,
        { file: "form.yaml", env: { ...env, ...more } },
      );
    const { node } = await read("${RELEASE_NODE}");
    expect(node.name).toBe(`app@${hostname().split(".")[0]}`);
    expect(node.cookie.redact("release_biscuit")).toBe("[cookie]");
    expect(await node.resolver(parseNodeName(node.name), {})).toMatchObject({ port: 6789 });
    expect((await read("${RELEASE_NODE}@10.0.0.5")).node.name).toBe("app@10.0.0.5");
    await expect(read("app@h", { ERL_DIST_PORT: "none" })).rejects.toThrow("ERL_DIST_PORT must be a port");
  });

  it("accepts every key of a topology", async () => {
    const { topologies } = await parse(`
node: { name: app@10.0.0.5, cookie: { file: cookie } }
topologies:
  main:
    strategy: Cluster.Strategy.Epmd
    config: { hosts: [app@10.0.0.6] }
    removal: { grace_ms: "30000" }
    guard: { minimum_nodes: 2, maximum_removal_fraction: 0.5, confirmations: 4, confirm_ms: 10000 }
    compat: true
    connect: [MyApp.Nodes, join, [gently]]
    disconnect: [MyApp.Nodes, leave]
    list_nodes: [erlang, nodes, [visible]]
`);
    expect(topologies["main"]).toMatchObject({
      removal: { graceMs: 30_000 },
      guard: { minimumNodes: 2, maximumRemovalFraction: 0.5, confirmations: 4, confirmMs: 10_000 },
      compat: true,
      connect: ["MyApp.Nodes", "join", ["gently"]],
      disconnect: ["MyApp.Nodes", "leave"],
      listNodes: ["erlang", "nodes", ["visible"]],
    });
  });

  it("finds the node at a static port, without epmd", async () => {
    const { node } = await parse(MINIMAL.replace("cookie: c", "cookie: c, port: 9100, host: 127.0.0.1"));
    expect(await node.resolver(parseNodeName(node.name), {})).toMatchObject({
      host: "127.0.0.1",
      port: 9100,
    });
  });

  it.each([
    ["node: { name: app, cookie: c }", "isthmus.yaml:1:15: node.name is not a node name"],
    ["node: { nam: app@h, cookie: c }", 'node.nam is not a key here. Did you mean "name"?'],
    ["clusters: {}\nrest:", "This is a file for `isthmus run`. To check it, run: isthmus check isthmus.yaml"],
    ["node: { name: app@h }", "node lacks the key cookie"],
    ["node: { name: app@h, cookie: c, as: app@h }", "node.as is the same as node.name"],
    ["node: { name: app@h, cookie: c, port: 1, epmd: { port: 1 } }", "Remove one of them"],
  ])("reports the problem of %s", async (node, message) => {
    expect(await problems(`${node}\n${MINIMAL.slice(MINIMAL.indexOf("topologies"))}`)).toContain(message);
  });

  it.each([
    ["{}", "topologies is empty"],
    ["{ a: { config: {} } }", "topologies.a lacks the key strategy"],
    ["{ a: { strategy: kubernets } }", "Did you mean kubernetes"],
    [
      "{ a: { strategy: epmd, config: { host: [x@h] } } }",
      "2:46: topologies.a.config.host is not valid. host is not an option of epmd",
    ],
    ["{ a: { strategy: epmd } }", "topologies.a is not valid. The option hosts of epmd is missing"],
    [
      "{ a: { strategy: epmd, config: { hosts: [x@h] }, removal: later } }",
      "topologies.a.removal must be when_lost",
    ],
    ["{ a: { strategy: epmd, config: { hosts: [x@h] }, connect: 1 } }", "must be [module, function]"],
    [
      "{ a: { strategy: epmd, config: { hosts: [x@h] }, guard: { minimum: 1 } } }",
      "guard.minimum is not a key",
    ],
    ["[]", "topologies must be a map"],
  ])("reports the problem of topologies: %s", async (topologies, message) => {
    expect(await problems(`node: { name: app@h, cookie: c }\ntopologies: ${topologies}`)).toContain(message);
  });

  it("reports all schema problems at once, then all problems with their values, and shows no secret", async () => {
    const topologies = `topologies:
  a: { strategy: gosip, config: { secret: my_secret } }
  b: { strategy: epmd, config: { hosts: ["\${PEER:-b@h}"], passwort: my_password } }`;
    const parts = await problems(`node: { name: "\${NODE}", cookie: my_biscuit, tick_time: often }
${topologies.replace(":-b@h", "")}
`);
    expect(parts).toContain("has 3 problems");
    for (const said of ["variable NODE", "node.tick_time", "variable PEER"]) expect(parts).toContain(said);
    const named = await problems(`node: { name: a@h, as: a@h, cookie: my_biscuit }\n${topologies}\n`);
    expect(named).toContain("has 3 problems");
    for (const said of ["node.as", "topologies.a.strategy", "topologies.b.config.passwort"])
      expect(named).toContain(said);
    expect(parts + named).not.toMatch(/my_(biscuit|secret|password)/);
  });
});
