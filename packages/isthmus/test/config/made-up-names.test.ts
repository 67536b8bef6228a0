import { hostname } from "node:os";
import { expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import type { Overrides } from "../../src/config/overrides.ts";
import { listRisksAsWarnings, ownCluster, refusalOf } from "./support.ts";

listRisksAsWarnings();

const BY_DNS = { strategy: "dns-poll", config: { query: "10.0.0.1", node_basename: "app" } };
const cluster = (name: string) => ({ cookie: `the-cookie-of-${name}`, discovery: BY_DNS });

function parse(top: object = {}, shop: object = {}, overrides: Overrides = {}) {
  const clusters = { shop: { ...cluster("shop"), ...shop }, billing: cluster("billing") };
  const text = JSON.stringify({ pool: {}, admin: {}, clusters, ...top });
  return parseConfig(text, { file: "isthmus.yaml", env: {}, withoutSecrets: true, overrides });
}

const nameOf = async (...args: Parameters<typeof parse>): Promise<string> =>
  ownCluster((await parse(...args)).clusters, "shop").node;

it("makes up a name that shows the machine, and opens no port to the network", async () => {
  const shop = ownCluster((await parse()).clusters, "shop");

  expect(shop.node).toMatch(/^isthmus_shop_[\w-]+_4390_[0-9a-f]{8}@127\.0\.0\.1$/);
  expect(shop.node).toContain(hostname().split(".")[0]);
  expect(shop).toMatchObject({ listen: { host: "127.0.0.1" }, epmd: false, embeddedEpmd: "never" });
});

it("tells instances apart by the admin server's address", async () => {
  const names = await Promise.all([
    nameOf(),
    nameOf({ admin: { listen: { port: 4391 } } }),
    nameOf({ admin: { listen: { host: "127.0.0.2" } } }),
    nameOf({}, {}, { adminListenPort: 4392 }),
    nameOf({ admin: { listen: { port: 0 }, socket: "/run/a" } }),
    nameOf({ admin: { listen: { port: 0 }, socket: "/run/b" } }),
  ]);
  expect(new Set(names).size).toBe(names.length);
});

it.each([{}, { admin: undefined }])("keeps the name when a reload changes the cookie: %j", async (top) => {
  expect(await nameOf(top, { cookie: "another-cookie" })).toBe(await nameOf(top));
});

it.each([
  [{}, { discovery: { hosts: ["shop@web1"] } }],
  [{}, { discovery: { strategy: "epmd", config: { hosts: "shop@web1,shop@web2" } } }],
  [{ routes: [{ from: "billing", to: "shop", name: "orders", node: "shop@web1" }] }, {}],
])("takes a short name beside short names: %j %j", async (top, shop) => {
  const { clusters } = await parse(top, shop);

  expect(ownCluster(clusters, "shop").node).toMatch(/@localhost$/);
  expect(ownCluster(clusters, "billing").node).toMatch(/@127\.0\.0\.1$/);
});

it.each([
  ["Outside a pool", { pool: undefined }, {}],
  ["A cluster of clients", {}, { clients: true }],
  ["A cluster with mirrors", { mirrors: [{ from: "billing", to: "shop" }] }, {}],
  ["state_file needs it", { state_file: "state.json" }, {}],
  ["Without it, the bridge opens every connection", {}, { discovery: undefined }],
])("says why the key is needed: %s", async (reason, top, shop) => {
  expect(await refusalOf(parse(top, shop))).toContain(`clusters.shop lacks the key node. ${reason}`);
});

it("makes up the same name with TLS, and still opens no port to the network", async () => {
  const { clusters } = await parse({}, { tls: { ca: "ca.pem", certificate: "own.pem", key: "own.key" } });
  expect(ownCluster(clusters, "shop")).toMatchObject({
    node: await nameOf(),
    listen: { host: "127.0.0.1" },
    epmd: false,
  });
});

const INSTANCES = { admin: { listen: { port: `\${PORT:-4390}` } } };

it.each([
  [{}, /Put \$\{PORT:-4390\} before the @, or remove node/],
  [{ clients: true }, /before the @\. If each bridge has a file of its own, accept this warning\.$/],
])("warns of a name that all instances would share: %j", async (shop, advice) => {
  const { warnings } = await parse(INSTANCES, { node: "bridge@10.0.0.5", ...shop });
  expect(warnings).toContainEqual(
    expect.objectContaining({
      key: "clusters.shop.node",
      name: "unusable_node_name",
      message: expect.stringMatching(advice),
    }),
  );
});

it.each([
  [INSTANCES, { node: `bridge_\${PORT:-4390}@10.0.0.5` }],
  [INSTANCES, { node: `bridge@\${POD_IP:-10.0.0.5}` }],
  [INSTANCES, { node: "bridge@10.0.0.5", accept_warnings: "unusable_node_name" }],
  [{}, { node: "bridge@10.0.0.5" }],
])("does not warn of a name that may belong to one bridge: %j %j", async (top, shop) => {
  expect((await parse(top, shop)).warnings).toEqual([]);
});

it("accepts a host name with dots beside short names, if the bridge opens every connection", async () => {
  const shop = { node: "to_billing@gateway.example.com", discovery: { hosts: ["shop@web1"] } };

  expect(await refusalOf(parse({}, { ...shop, epmd: { register: false } }))).toBe("");
  expect(await refusalOf(parse({}, shop))).toContain("is a short name");
});

it("makes up a name in a file that two sites share", async () => {
  const secret = "a-secret-that-both-sites-know-and-nobody-else";
  const { clusters } = await parse({
    clusters: { shop: { site: "a", ...cluster("shop") }, billing: { site: "b", ...cluster("billing") } },
    trunk: { site: "a", sites: { a: { secret }, b: { secret, connect: "tls://b.test:4370" } } },
  });

  expect(ownCluster(clusters, "shop").node).toMatch(/^isthmus_shop_/);
  expect(clusters["billing"]).toEqual({ site: "b" });
});

it.each([
  [{ ...BY_DNS, port: 6789 }, "233.252.0.1"],
  [{ port: 6789, hosts: ["shop@web1"] }, "3925606401"],
  [{ ports: { "shop@10.0.0.1": 6789 } }, "233.252.0.1"],
  [{ ports: { "shop@web1": 9100 } }, "3925606401"],
  [
    { topologies: { web: { strategy: "consul", config: { service: "shop", use_port: true } } } },
    "233.252.0.1",
  ],
  [{ strategy: "consul", config: { service: "shop", use_port: false } }, "127.0.0.1"],
])("keeps a node without epmd from dialing itself: %j", async (discovery, host) => {
  expect((await nameOf({}, { discovery })).split("@")[1]).toBe(host);
  expect(await nameOf({}, { discovery, node: `given@${host.includes(".") ? "10.0.0.5" : "gw"}` })).toMatch(
    /^given@(10|gw)/,
  );
});

it.each(["gossip", "authenticated-gossip", "postgres", "etcd"])(
  "announces a bridge by %s only if nodes can dial it",
  async (strategy) => {
    const base = { postgres: { url: "postgres://db/shop" }, etcd: { prefix: "/shop" } }[strategy];
    const announce = async (shop: object, more: object = {}, config: object = {}) => {
      const discovery = { strategy, config: { ...base, ...config }, ...more };
      const { clusters } = await parse({}, { ...shop, discovery });
      return ownCluster(clusters, "shop").discovery.discovery.config.announce ?? true;
    };
    const node = "bridge@10.0.0.5";

    expect(await announce({})).toBe(false);
    expect(await announce({ node }, { port: 6789 })).toBe(false);
    expect(await announce({}, {}, { announce: true })).toBe(true);
    expect(await announce({ node })).toBe(true);
    expect(await announce({ node, listen: { port: 6789 } }, { port: 6789 })).toBe(true);
  },
);
