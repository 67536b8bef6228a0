// A warning must last as long as its danger, and harmless files that resemble a dangerous one must get none.
import { describe, expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import type { ConfigProblem } from "../../src/config/problem.ts";
import { parseFormConfig } from "../../src/form/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const LITERAL = "Vq3xN8dKw2LpZ7rTm4";
const env = { SHOP: "Xhd7dhJ3kd9Q", BILLING: "Kd82hdUz73hw", SECRET: "0123456789abcdef0" };
const options = { file: "isthmus.yaml", env, withoutSecrets: true };

interface Parts {
  readonly cookie?: string;
  /** More keys of each cluster. */
  readonly shop?: string;
  readonly billing?: string;
  readonly isPublic?: boolean;
}

async function warningsOf(more: string, parts: Parts = {}): Promise<readonly ConfigProblem[]> {
  const { cookie = '"${SHOP}"', shop = "", billing = "" } = parts;
  const text = `
clusters:
  shop: { node: to_billing@10.0.0.5, cookie: ${cookie}, ${shop} }
  billing: { node: to_shop@10.0.0.5, cookie: "\${BILLING}", ${billing} }
${more}
`;
  return (await parseConfig(text, { ...options, isPublic: parts.isPublic ?? false })).warnings;
}

const named = (warnings: readonly ConfigProblem[]): string[] =>
  warnings.map(({ name, key }) => `${name} ${key}`);
const check = async (more: string, parts?: Parts): Promise<string[]> => named(await warningsOf(more, parts));

const FUNCTION = "routes: [{ from: shop, to: billing, function: Billing.Api.charge/1, nodes: billing* }]";
const UNTRUSTED = { shop: "untrusted: true" };

it("says to delete a key that does not exist", async () => {
  await expect(check(`boundary: strict\n${FUNCTION}`)).rejects.toThrow(
    "boundary is not a key here. Delete it",
  );
});

describe("default_cookie", () => {
  const site = (secret: string): string =>
    `trunk: { site: north, sites: { south: { connect: "wss://south.example", secret: ${secret} } } }`;
  const person = (secret: string): string => `trunk: { site: north, listen: { host: 127.0.0.1, port: 4400 } }
people: { cluster: shop, record: people.log, allow: { ada: { secret: ${secret} } } }`;
  const gossip = (strategy: string, secret: string): Parts => ({
    shop: `discovery: { strategy: ${strategy}, config: { secret: ${secret} } }`,
  });
  const PLACES: Record<string, (secret: string) => Promise<readonly ConfigProblem[]>> = {
    "clusters.shop.cookie": (cookie) => warningsOf("", { cookie }),
    "clusters.shop.cookie[1]": (cookie) => warningsOf("", { cookie: `["\${SHOP}", ${cookie}]` }),
    "trunk.sites.south.secret": (secret) => warningsOf(site(secret)),
    "people.allow.ada.secret": (secret) => warningsOf(person(secret)),
    "clusters.shop.discovery.config.secret": (secret) => warningsOf("", gossip("gossip", secret)),
    "node.cookie": (cookie) => formWarnings(cookie, '"${SECRET}"'),
    "topologies.app.config.secret": (secret) => formWarnings('"${SHOP}"', secret),
  };

  async function formWarnings(cookie: string, secret: string): Promise<readonly ConfigProblem[]> {
    const text = `node: { name: app@10.0.0.5, cookie: ${cookie} }
topologies: { app: { strategy: Cluster.Strategy.AuthenticatedGossip, config: { secret: ${secret} } } }`;
    return (await parseFormConfig(text, options)).warnings;
  }

  describe.each(Object.entries(PLACES))("for %s", (key, load) => {
    it.each([
      `\${UNSET:-${LITERAL}}`,
      `\${SECRET:-${LITERAL}}`,
      `\${UNSET:-\${OTHER:-${LITERAL}}}`,
      `\${STAGE:-prod}-\${SECRET:-${LITERAL}}`,
    ])("is reported for %s", async (value) => {
      const warnings = await load(`"${value}"`);
      expect(named(warnings)).toEqual([`default_cookie ${key}`]);
      expect(warnings[0]!.message).toContain(key.endsWith("]") ? '"${NAME:-}"' : "${NAME} without");
      expect(warnings[0]!.message).not.toContain(LITERAL);
    });

    it.each(["${SECRET}", "${SECRET:-}", "${UNSET:-${SECRET}}", "${STAGE:-prod}-${SECRET}", LITERAL])(
      "is not reported for %s",
      async (value) => {
        expect(named(await load(`"${value}"`))).toEqual([]);
      },
    );
  });

  it.each([
    site('{ file: "${SECRETS:-/run/secrets}/trunk" }'),
    'tracing: { otlp: "https://collector.example", headers: { secret: "${TENANT:-shop}" } }',
    'high_availability: { lease: postgres, name: a, database: { host: db, user: a, password: "${PGPASSWORD:-postgres}" } }',
  ])("is not reported for a default that lets nobody in: %s", async (more) => {
    expect(await check(more, { cookie: '{ file: "${SECRETS:-/run/secrets}/cookie" }' })).toEqual([]);
  });
});

describe("readable_secret", () => {
  it.each(['["${SHOP}", "${OLD:-}"]', '"${NEW:-${SHOP}}"', '"${SHOP}${SECRET}"'])(
    "is not reported for %s",
    async (cookie) => {
      expect(await check("", { cookie, isPublic: true })).toEqual([]);
    },
  );

  it.each([`"\${OLD:-}${LITERAL}"`, `"\${NEW:-\${SHOP:-${LITERAL}}}"`])(
    "is reported for %s",
    async (cookie) => {
      expect(await check("", { cookie, isPublic: true })).toContain("readable_secret clusters.shop.cookie");
    },
  );
});

describe("the warning about logout topics", () => {
  const pubSub = (filter: string): string =>
    `groups: [{ from: shop, to: billing, phoenix_pubsub: Shop.PubSub, ${filter} }]`;

  it.each([
    'topics: "*", except_topics: "users_sessions:1"',
    'topics: "*", except_topics: "users_sessions:a*"',
    'topics: "*", except_topics: "*:1"',
    'topics: "users_sessions:*", except_topics: "user_socket:*"',
  ])("lasts with %s", async (filter) => {
    const warnings = await warningsOf(pubSub(filter), UNTRUSTED);
    expect(named(warnings)).toEqual(["logout_topics groups[0].topics"]);
    expect(warnings[0]!.message).toContain('"users_sessions:*"');
  });

  it.each([
    'topics: "*", except_topics: "users_sessions:*"',
    'topics: "*", except_topics: "*_sessions:*"',
    'topics: "*", except_topics: "admins_sessions*"',
    'topics: "orders:*", except_topics: "orders:1"',
  ])("is not reported for %s", async (filter) => {
    expect(await check(pubSub(filter), UNTRUSTED)).toEqual([]);
  });

  it.each(["user*", "user_s*", "admins_socket*"])(
    "ends with the exception that it shows for %s",
    async (topic) => {
      const keys = `topics: "${topic}", dispatchers: Phoenix.Channel.Server`;
      for (const parts of [UNTRUSTED, {}]) {
        for (const { message } of await warningsOf(pubSub(keys), parts)) {
          const [shown] = /"\w+:\*"/.exec(message)!;
          expect(await check(pubSub(`${keys}, except_topics: ${shown}`), parts)).toEqual([]);
        }
      }
      expect(await check(pubSub(`topics: "${topic}"`), UNTRUSTED)).toHaveLength(1);
    },
  );
});

it.each([
  ["", []],
  ["policy: [{ action: allow, pid: true }]", ["open_pid routes[0]", "open_pid policy[0].pid"]],
])("a server's rate beside %j gets %j", async (policy, expected) => {
  const route =
    "routes: [{ from: shop, to: billing, name: orders, nodes: billing*, rate: { per_second: 1 } }]";
  expect(await check(`${route}\n${policy}`)).toEqual(expected);
});

describe("untrusted_server", () => {
  const group = (keys: string): string => `groups: [{ from: shop, to: billing, ${keys} }]`;
  const pubSub = (operations: string): string =>
    group(`phoenix_pubsub: Shop.PubSub, topics: "orders:*", operations: ${operations}`);
  const pids = (keys: string): string =>
    `${FUNCTION}\npolicy: [{ pid: true, ${keys}, accept_warnings: open_pid }]`;

  it.each([
    [group("groups: ledgers"), "groups[0].groups"],
    [group("scope: ledgers, groups: eu, mode: fan_out"), "groups[0].groups"],
    [pubSub("cast"), "groups[0].operations"],
    [pubSub("[info, call]"), "groups[0].operations"],
    [pids("action: allow, from: shop, to: billing, operations: call"), "policy[0].pid"],
    [pids("action: allow, operations: [reply, info]"), "policy[0].pid"],
    [pids("action: allow, to: billing, operations: send"), "policy[0].pid"],
  ])("is reported for %s, unless the sender is trusted or the receivers are clients", async (entry, key) => {
    expect(await check(entry, UNTRUSTED)).toEqual([`untrusted_server ${key}`]);
    expect(await check(entry)).toEqual([]);
    expect(await check(entry, { ...UNTRUSTED, billing: "clients: true" })).toEqual([]);
  });

  it.each([
    group("scope: isthmus_workers, groups: Billing.Renderer"),
    "groups: [{ from: billing, to: shop, groups: ledgers }]",
    `${group("groups: ledgers")}\npolicy: [{ action: deny, from: shop, pid: true, operations: call }]`,
    pubSub("info"),
    pids("action: allow, from: shop, to: billing, operations: reply"),
    pids("action: allow, from: billing, to: shop, operations: call"),
    pids("action: allow, to: shop, operations: call"),
    pids("action: allow, mode: log, from: shop, operations: call"),
    pids("action: deny, from: shop, operations: call"),
  ])("is not reported for %s", async (entry) => {
    expect(await check(entry, UNTRUSTED)).toEqual([]);
  });
});

describe("unverified_node_names with check_names", () => {
  const tls = { shop: "tls: { certificate: a.pem, key: a.key, ca: ca.pem, check_names: true }" };
  const rule = (keys: string): string =>
    `policy: [{ action: allow, from: shop, to: billing, rpc: Billing.Api.refund/1, nodes: billing*, ${keys} }]`;

  it.each(['"shop1@*"', '"shop*"', '"shop*@**"', '"shop1@*.*"', '["*@10.0.0.11", "admin@*"]'])(
    "is reported for from_nodes: %s",
    async (nodes) => {
      const warnings = await warningsOf(rule(`from_nodes: ${nodes}`), tls);
      expect(named(warnings)).toEqual(["unverified_node_names policy[0].from_nodes"]);
      expect(warnings[0]!.message).toContain("check_names proves only the host");
    },
  );

  it.each(['"*@10.0.0.11"', "shop1@10.0.0.11", '"shop*@*.shop.example"', '"*.shop.example"', '"*@*"'])(
    "is not reported for from_nodes: %s",
    async (nodes) => {
      expect(await check(rule(`from_nodes: ${nodes}`), tls)).toEqual([]);
    },
  );

  it("is not reported for to_nodes", async () => {
    const deny = 'policy: [{ action: deny, from: shop, to: billing, to_nodes: "billing1@*" }]';
    expect(await check(`${FUNCTION}\n${deny}`, tls)).toEqual([]);
  });
});

it.each([
  [true, false, ["shared_secret trunk.sites.east.secret"]],
  [false, true, ["shared_secret trunk.sites.east.secret"]],
  [true, true, []],
])("one secret for two sites with certificate: %s and %s gets %j", async (south, east, expected) => {
  const trunk = `trunk:
  site: north
  listen: { port: 4400, tls: { certificate: a.pem, key: a.key, ca: ca.pem } }
  sites:
    south: { secret: "\${SECRET}", certificate: ${south} }
    east: { secret: "\${SECRET}", certificate: ${east} }`;
  expect(await check(trunk)).toEqual(expected);
});

it.each(["Ecto.Multi", "Tesla.Client", "Swoosh.Attachment"])(
  "listing %s gets all_structs",
  async (struct) => {
    expect(await check(FUNCTION.replace(" }", `, structs: ${struct} }`))).toEqual([
      "all_structs routes[0].structs",
    ]);
  },
);
