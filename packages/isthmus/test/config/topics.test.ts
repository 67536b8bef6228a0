import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { describeConfig } from "../../src/cli/describe.ts";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const CLUSTERS = `clusters:
  shop: { node: bridge@10.0.0.5, cookie: "\${SHOP}" }
  partner: { node: partner_bridge@10.0.0.5, cookie: "\${PARTNER}" }
`;
const load = (keys: string, more = "") =>
  parseConfig(`${CLUSTERS}groups: [{ from: shop, to: partner, ${keys} }]\n${more}`, {
    file: "isthmus.yaml",
    env: { SHOP: "Xhd7dhJ3kd9Q", PARTNER: "Kd82hdUz73hw" },
  });
const warnings = async (keys: string, more = "") => (await load(keys, more)).warnings.map(({ name }) => name);

const TRACKER = "structs: Phoenix.Tracker.State";

describe("the entry of a PubSub", () => {
  it.each(["", ", dispatchers: My.Dispatcher", ", except_topics: a"])(
    "needs topics beside %j",
    async (keys) => {
      await expect(load(`phoenix_pubsub: Shop.PubSub${keys}`)).rejects.toThrow(
        "Add the topics that may cross",
      );
    },
  );

  it("needs no topics under full trust", async () => {
    const pairs = "pairs: [{ clusters: [shop, partner], trust: full, accept_warnings: full_trust }]";
    expect(await warnings("phoenix_pubsub: Shop.PubSub", pairs)).toEqual([]);
  });

  it("cannot have mode: members, and no other entry can have topics", async () => {
    await expect(load("phoenix_pubsub: Shop.PubSub, mode: members")).rejects.toThrow("Remove mode: members");
    await expect(load("groups: news, topics: a")).rejects.toThrow("only to an entry with phoenix_pubsub");
  });

  it.each(['":my_pubsub"', "my_pubsub"])("may be named %s", async (name) => {
    const { groups } = await load(`phoenix_pubsub: ${name}, topics: a`);
    expect(groups[0]!.groups[0]).toBe("'Elixir.my_pubsub.Adapter'");
  });

  const excluding = (topic: string) =>
    warnings(`phoenix_pubsub: Shop.PubSub, topics: "orders:*", except_topics: ${JSON.stringify(topic)}`);

  it.each([
    "!users:*",
    "-users:*",
    "not users:*",
    "users:",
    "users/",
    "users:*, admin:*",

    "users:.*",
    "users:.+",
    "^users:",
    ".*:draft",
    "~r/users/",
    "/users/",
    "users:\\d+",
    "users:[0-9]+",
    "(users|admin):*",
    "users:?",
    "users:{id}",
    "users:<id>",
    "users:#{id}",
    "users::id",
    "users:$id",
    "users:%s",
    "users:[id]",
    "users:>",
    "users.>",
    "users:+",
    "users/+/sessions",
    "users/#",
    "users:%",
  ])("warns that %s does not exclude what it seems to", async (topic) => {
    expect(await excluding(topic)).toEqual(["no_protection"]);
  });

  it.each([
    "#general",
    "room:#general",
    "jobs.*",
    "users:*",
    "*:draft",
    "user:a@b.org",
    "c++",
    "faq?",
    "a/b/c",
    "notes",
    "phx:lp:*",
    "Shop.Order:7",
  ])("does not warn about the topic %s", async (topic) => {
    expect(await excluding(topic)).toEqual([]);
  });

  it("accepts an empty list of topics, and a wildcard in dispatchers", async () => {
    expect(
      (await load(`phoenix_pubsub: Shop.PubSub, presence: true, topics: [], ${TRACKER}`)).groups[0]!.topics,
    ).toEqual([]);
    expect(await warnings("phoenix_pubsub: Shop.PubSub, topics: a, dispatchers: Shop.*")).toEqual([]);
    expect(await warnings('phoenix_pubsub: Shop.PubSub, topics: a, dispatchers: "*"')).toEqual([
      "all_dispatchers",
    ]);
    expect(await warnings("phoenix_pubsub: Shop.PubSub, topics: a, dispatchers: any")).toEqual(["misread"]);
  });

  it("warns about operations that run code, and refuses those that no payload can be", async () => {
    const entry = "phoenix_pubsub: Shop.PubSub, topics: a, operations:";
    expect(await warnings(`${entry} [cast, system]`)).toEqual(["system"]);
    await expect(load(`${entry} link`)).rejects.toThrow("is not a kind of message");
  });

  it("says that the presences of all topics cross", async () => {
    const config = await load(`phoenix_pubsub: Shop.PubSub, topics: a, presence: true, ${TRACKER}`);
    expect(describeConfig(config)).toMatch(/presences +of all topics cross/);
  });

  it("warns about a rule that takes a topic for a group", async () => {
    const rule = 'policy: [{ action: deny, groups: "users_sessions:*" }]';
    expect(await warnings("phoenix_pubsub: Shop.PubSub, topics: a", rule)).toEqual(["no_protection"]);
  });
});

describe("a file that three sites share", () => {
  const text = readFileSync(new URL("../../../../examples/regions/isthmus.yaml", import.meta.url), "utf8");
  const at = (REGION: string, more = "") => {
    const env = { REGION, COOKIE: "Xhd7dhJ3kd9Q" };
    return parseConfig(text + more, { file: "isthmus.yaml", env, withoutSecrets: true });
  };

  it("gives each site its own entries, and one of each two sites dials", async () => {
    const eu = await at("eu");
    expect(eu.warnings).toEqual([]);
    expect(eu.groups.map(({ from, to }) => `${from} ${to}`)).toEqual(["eu us", "us eu", "eu ap", "ap eu"]);
    expect(describeConfig(eu)).toMatch(/accepts +ap,.*\n +connects to +us /);
  });

  it("names an entry by its place in the file", async () => {
    const routes =
      "routes:\n  - { from: us, to: ap, name: a }\n  - { from: us, to: eu, name: init, node: shop@127.0.0.1 }\n";
    expect((await at("eu", routes)).warnings.map(({ key }) => key)).toEqual(["routes[1].name"]);
  });

  it("is refused at a site that has no cluster in it", async () => {
    await expect(at("sa")).rejects.toThrow("must have the site that trunk.site names");
  });
});
