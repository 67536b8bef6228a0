import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import { secretWarning } from "../../src/config/misreadings.ts";
import type { ReadConfigOptions } from "../../src/config/reader.ts";
import { parseFormConfig } from "../../src/form/config.ts";
import { listRisksAsWarnings, refusalOf } from "./support.ts";

listRisksAsWarnings();

const CLUSTERS = `clusters:
  shop: { node: to_billing@10.0.0.5, cookie: shop-cookie-12345 }
  billing: { node: to_shop@10.0.0.5, cookie: billing-cookie-12345 }
`;
const parse = (text: string, options: Partial<ReadConfigOptions> = {}) =>
  parseConfig(text, { file: "isthmus.yaml", env: {}, ...options });

async function warningsOf(text: string, options?: Partial<ReadConfigOptions>): Promise<string> {
  const { warnings } = await parse(text, options);
  return warnings.map(({ line, key, message }) => `${line} ${key} ${message}`).join("\n");
}

describe("a name in a deny rule", () => {
  const rule = (key: string): string => `${CLUSTERS}policy:\n  - action: deny\n    ${key}\n`;

  it.each([
    "names: admin, keys",
    "names: admin,keys",
    "names: admin; keys",
    "names: admin|keys",
    "names: [admin keys]",
    'names: ["admin, keys"]',
    'names: "[admin, keys]"',
    "names: ~w(admin keys)a",
    "names:\n      admin\n      keys",
    "names:\n      - admin\n       - keys",
    "names:\n      -admin\n      -keys",
    "names: |\n      admin\n      keys",
    "names: ${DENIED}",
  ])("gets a warning with the intended list: %j", async (key) => {
    expect(await warningsOf(rule(key), { env: { DENIED: "admin,keys" } })).toMatch(
      /^[67] policy\[0\]\.names(\[0\])? is read as the single name .* write names: \[admin, keys\]\.$/m,
    );
  });

  it.each([
    ["to_nodes: b1@10.0.0.1, b2@*", "write to_nodes: [b1@10.0.0.1, b2@*]."],
    ["groups: orders, {room,*}", 'write groups: [orders, "{room,*}"].'],
    ["names:\n      - admin,\n      - keys", 'Did you mean "admin"?'],
    ["names:\n      -admin", 'Did you mean "admin"?'],
    ['names: "admin "', 'Did you mean "admin"?'],
    ["names: ^admin_.*$", "Regular expressions"],
    ["names: admin_.*", "Regular expressions"],
    ["names: admin_?", "Regular expressions"],
    ["names: admin_{read,write}", "Regular expressions"],
    ["to_nodes: billing[12]@*", "Regular expressions"],
    ['names: "{:global, :admin}"', "use the value of its route's key 'as'"],
    ["names: $ADMIN", "write ${NAME}"],
    ['names: "{{ .Values.admin }}"', "template"],
    ["names: !not admin", "YAML tag"],
  ])("gets a warning: %j", async (key, advice) => {
    expect(await warningsOf(rule(key))).toContain(advice);
  });

  it.each([
    "names: [admin, Billing.Admin, Billing.*, :admin, admin-1, $admin]",
    `names: [':"two words"', "'a,b'"]`,
    'to_nodes: ["billing*", "*@10.0.0.*", "billing@host.*"]',
    `groups: ["{room, *}", '<<"all users">>', "{{a,b},*}", "[a, b]"]`,
    'rpc: ["Billing.Api.valid?/1", "billing:*"]',
  ])("gets no warning: %j", async (key) => {
    expect(await warningsOf(rule(key))).not.toMatch(/single name|literally|template/);
  });
});

describe("a secret", () => {
  const trunk = (secret: string): string =>
    `${CLUSTERS}trunk:\n  site: north\n  listen: { port: 4400 }\n  sites:\n    south:\n      secret: ${secret}\n`;

  it.each([
    ["$ISTHMUS_TRUNK_SECRET", "write ${NAME}"],
    ["%ISTHMUS_TRUNK_SECRET%", "write ${NAME}"],
    ["$(openssl rand -base64 32)", "no shell"],
    ['"{{ .Values.trunk.secret }}"', "template"],
    ["<%= @trunk_secret %>", "template"],
    ['System.get_env("TRUNK_SECRET")', "template"],
    ["!secret isthmus_trunk_secret", "YAML tag"],
    ["<your-trunk-secret>", "placeholder"],
    ["change-me-in-production", "placeholder"],
    ["ENC[AES256_GCM,data:abcdef]", "encrypted"],
    ["/run/secrets/trunk_secret", "{ file: PATH }"],
    ["|\n        0123456789abcdef0123", "newline"],
    ["${FROM_KUBERNETES}", "no shell"],
  ])("gets a warning that does not quote it: %j", async (secret, advice) => {
    const env = { FROM_KUBERNETES: "$(ISTHMUS_TRUNK_SECRET)" };
    const warnings = await warningsOf(trunk(secret.replace(/^%.*/, '"$&"')), { env });
    expect(warnings).toContain("9 trunk.sites.south.secret ");
    expect(warnings).toContain(advice);
    expect(warnings).not.toMatch(/trunk.secret|0123456789|abcdef|production/i);
  });

  it.each([
    ["TRUNK_SECRET=0123456789abcdef\n", "env file"],
    ['"0123456789abcdef0123"\n', "quotes"],
    [" 0123456789abcdef0123\n", "whitespace"],
    ["{{ .Data.trunk_secret }}\n", "template"],
  ])("gets a warning in a file, too: %j", async (content, advice) => {
    const warnings = await warningsOf(trunk("{ file: secret }"), { readFile: () => Buffer.from(content) });
    expect(warnings).toContain("trunk.sites.south.secret.file names a file whose content");
    expect(warnings).toContain(advice);
  });

  it("gets no warning if it is random", () => {
    const encodings = ["base64", "base64url", "hex"] as const;
    const secrets = Array.from({ length: 3000 }, (_, i) =>
      createHash("sha256")
        .update(String(i))
        .digest(encodings[i % 3]!),
    );
    expect(secrets.filter((secret) => secretWarning(secret) !== undefined)).toEqual([]);
  });

  it.each([
    ["$SHORT", "write ${NAME}"],
    ["{{ .Values.secret }}", "template"],
    ["!s3cret", "put the value in quotes"],
  ])("that is refused says what was probably meant: %s", async (secret, advice) => {
    const refusal = await refusalOf(parse(trunk(secret)));
    expect(refusal).toContain(advice);
    expect(refusal).not.toContain("s3cret");
  });

  it("that is a variable without braces is not blamed on the file's permissions", async () => {
    const text = CLUSTERS.replace("shop-cookie-12345", "$SHOP_COOKIE_1").replace(
      "billing-cookie-12345",
      '"${B}"',
    );
    const warnings = await warningsOf(text, { isPublic: true, env: { B: "billing-cookie-12345" } });
    expect(warnings).toContain("write ${NAME}");
    expect(warnings).not.toContain("chmod");
  });

  it("gets the same warnings in form.yaml, but a shell command does not", async () => {
    const text = `node: { name: app@10.0.0.5, cookie: $RELEASE_COOKIE }
topologies:
  own: { strategy: custom, config: { shell: true, command: "echo $PEERS $(hostname)" } }
  web: { strategy: custom, config: { url: "http://127.0.0.1:1", headers: { authorization: Bearer $TOKEN } } }
`;
    const config = await parseFormConfig(text, { file: "form.yaml", env: {} });
    expect(config).toMatchObject({
      warnings: [{ key: "node.cookie" }, { key: "topologies.web.config.headers.authorization" }],
    });
  });
});

describe("advice about an unknown key", () => {
  it.each([
    ["policy: [{ action: deny, node: a@h }]", 'Did you mean "from_nodes" or "to_nodes" or "nodes"?'],
    ["policy: [{ action: deny, toNodes: a@h }]", 'Did you mean "to_nodes"?'],
    ["policy: [{ action: deny, function: m:f/1 }]", 'Did you mean "rpc"?'],
    ["policy: [{ action: deny, timeout: 5000 }]", "timeout: 5000 }]"],
    ["policy: [{ action: deny, cookie: s3cret }]", "cookie: *** }]"],
    ["rules: []", 'Did you mean "policy"?'],
  ])("%s", async (line, advice) => {
    expect(await refusalOf(parse(CLUSTERS + line))).toContain(advice);
  });
});

describe("a slip in a cluster", () => {
  const misread = async (keys: string) => {
    const text = CLUSTERS.replace("cookie: shop-cookie-12345", keys);
    return await warningsOf(text, { hasFile: (path) => path.endsWith("/the-shop-cookie") });
  };
  const listing = (host: string) =>
    `cookie: shop-cookie-12345, discovery: { hosts: [shop@10.0.0.1, "${host}"] }`;
  const polling = (query: string) =>
    `cookie: shop-cookie-12345, discovery: { strategy: dns-poll, config: { query: ${query}, node_basename: shop } }`;

  it.each([
    [listing("shop@10.0.2"), /hosts\[1\] has the host 10.0.2,/],
    [polling('"10.0.0.13, 10.0.14"'), /query has the host 10.0.14,/],
    [polling('"10.0.0.13,14"'), /has the host 14,/],
    [polling("10.0.0.13.10.0.0.14"), /not an IP address/],
    [polling("10.0.0.13-14"), /not an IP address/],
    [polling("[10.0.0.13, 10.0.0.256]"), /query\[1\] has the host/],
    [polling("[{ query: 10.0.0.014, basename: web }]"), /has the host 10.0.0.014,/],
    [listing("worker*@10.0.0.2"), /hosts\[1\] is a pattern/],
    [listing("shop@10.0.0.2:9100"), /hosts\[1\] ends in a port/],
    [listing("shop@[fd00::2]:9100"), /hosts\[1\] ends in a port/],
    ["cookie: billing.cookie", /cookie looks like the name of a file/],
    ["cookie: the-shop-cookie", /cookie looks like the name of a file/],
  ])("gets a warning: %s", async (keys, warning) => {
    expect(await misread(keys)).toMatch(warning);
  });

  it("is not seen in addresses, or in names with digits", async () => {
    expect(await misread(polling('"10.0.0.13,fd00::1,10.0.0.14.example,10-0-0-15.pods"'))).toBe("");
  });

  it("is not seen in an IPv6 address", async () => {
    expect(await misread(listing("shop@fd00::2:9100"))).not.toContain("port");
  });
});

describe.each(["constructor", "toString"])("%s, which every object of JavaScript has,", (word) => {
  const route = (called: string) =>
    `${CLUSTERS}routes:\n  - { from: shop, to: billing, nodes: "b*", function: "${called}" }\n`;

  it("can be a module", async () => {
    expect((await parse(route(`${word}:new/1`))).routes).toHaveLength(1);
  });

  it("is no environment variable", async () => {
    await expect(parse(route(`api:\${${word}}/1`))).rejects.toThrow(/not set/);
  });
});
