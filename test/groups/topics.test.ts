import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Bridge, type GroupOptions, phoenixPubSub, type TrunkOptions } from "@isthmus/bridge";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { startCuttingProxy } from "../support/cutting-proxy.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";

const NAME = "'Elixir.Shop.PubSub'";
const WORKER = "'Elixir.Shop.PubSub.Adapter'";
const PUBSUB = "'Elixir.Phoenix.PubSub'";
const TOPICS = ["orders:1", "orders:draft:1", "users_sessions:1", "news"];
const ORDERS = { topics: ["orders:*"], exceptTopics: ["orders:draft:*"] };
const MIRROR = {
  mirrors: [{ from: "shop", to: "partner", as: "mirror@127.0.0.1", max: 1 }],
  policy: [{ action: "allow", from: ["shop"], to: ["partner"], names: ["Elixir.Shop.PubSub.Adapter"] }],
} as const;

let elixir: string;
let clusters: Clusters;
let commands: BridgeCommands;

beforeAll(() => {
  elixir = execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir, :ebin))"], { encoding: "utf8" });
});
beforeEach(() => {
  clusters = new Clusters(withPlainMessages);
  commands = new BridgeCommands();
});
afterEach(async () => {
  try {
    // A worker that gets anything but a broadcast crashes, which shows here.
    expect(await clusters.reports()).toEqual({});
  } finally {
    await commands.stop();
    await clusters.stop();
  }
});

/** A node with the application, whose process `seen` subscribes to all of `TOPICS`. */
async function node(cluster: string): Promise<Beam> {
  const beam = await clusters.beam(cluster, 25, ["-pa", elixir]);
  const file = fileURLToPath(new URL("elixir/pubsub.exs", import.meta.url));
  await beam.eval(
    `application:ensure_all_started(elixir), 'Elixir.Code':eval_file(<<"${file}">>), ${PUBSUB}:start(${NAME}, 1),
    isthmus_probe:collect(seen),
    isthmus_probe:run(whereis(seen), fun() -> [${PUBSUB}:subscribe(${NAME}, list_to_binary(T)) || T <- ${JSON.stringify(TOPICS)}] end), ok`,
    { timeoutMs: 30_000 },
  );
  return beam;
}

const entry = (more: Partial<GroupOptions> = {}): GroupOptions => ({
  ...phoenixPubSub({ from: "shop", to: "partner", name: "Shop.PubSub", topics: ["*"] }),
  ...more,
});
const seen = (beam: Beam) => beam.eval("isthmus_probe:collected(seen)");
const others = `[P || P <- pg:get_members(${PUBSUB}, ${WORKER}), node(P) =/= node()]`;
const sees = (beam: Beam, count: number) =>
  expect.poll(() => beam.eval(`length(${others})`), SOON).toBe(String(count));
/** Broadcasts the name of each topic on it, and then `done` on a topic that always crosses. */
const broadcastAll = (beam: Beam) =>
  beam.eval(
    `[${PUBSUB}:broadcast(${NAME}, list_to_binary(T), list_to_atom(T)) || T <- ${JSON.stringify(TOPICS)}],
    ${PUBSUB}:broadcast(${NAME}, <<"orders:1">>, done), ok`,
  );
const counts = (bridge: Bridge) => bridge.status().groups[0]!.broadcasts!;

/** The bridges of two sites. The trunk from the shop to the partner goes through a proxy. */
async function twoSites(ofShop: GroupOptions, ofPartner: GroupOptions) {
  const [secret, port] = ["a secret that both sites have", await freePort()];
  const proxy = await startCuttingProxy(port);
  const open = [webSocket({ url: `ws://127.0.0.1:${proxy.port}/trunk`, environment: {} })];
  const site = (name: string, other: string, group: GroupOptions, trunk: Omit<TrunkOptions, "site">) =>
    clusters.bridge(
      [name],
      { groups: [group], trunk: { site: name, ...trunk } },
      { far: { [other]: { site: other } } },
    );
  const far = await site("partner", "shop", ofPartner, {
    listen: { host: "127.0.0.1", port },
    sites: { shop: { secret } },
  });
  const near = await site("shop", "partner", ofShop, {
    sites: { partner: { secret, open, backoff: { firstMs: 2, maxMs: 100 } } },
  });
  return { near, far, proxy };
}

describe("the workers of a PubSub", () => {
  const MALFORMED = [
    `{forward_to_local, topic, x, ${PUBSUB}}`,
    `{forward_to_local, <<1:3>>, x, ${PUBSUB}}`,
    `{forward_to_local, <<"news">>, x, "text"}`,
    `{forward_to_local, <<"news">>, x}`,
    `{forward_to_local, <<"news">>, x, ${PUBSUB}, more}`,
    "{'$gen_cast', stop}",
    "{'$gen_call', {self(), make_ref()}, stop}",
    "hello",
  ];

  it("get only broadcasts on every way in", async () => {
    const [shop, partner] = await Promise.all([node("shop"), node("partner")]);
    await partner.eval(`pg:start(pg), pg:join(other, whereis(${WORKER}))`);
    await shop.eval("pg:start(pg)");
    await clusters.bridge(["shop", "partner"], {
      groups: [entry(), { from: "shop", to: "partner", groups: ["other"], mode: "fan_out" }],
      ...MIRROR,
    });
    await sees(shop, 1);
    const isSetUp = "{length(pg:get_members(other)), net_kernel:connect_node('mirror@127.0.0.1')}";
    await expect.poll(() => shop.eval(isSetUp), SOON).toBe("{1,true}");
    const ways = `${others} ++ pg:get_members(other) ++ [{${WORKER}, 'bridge@127.0.0.1'}, {${WORKER}, 'mirror@127.0.0.1'}]`;
    await shop.eval(
      `[To ! M || To <- ${ways}, M <- [${MALFORMED.join()}, {forward_to_local, <<"news">>, fine, ${PUBSUB}}]], ok`,
    );
    await expect.poll(() => seen(partner), SOON).toBe("[fine,fine,fine,fine]");
  });

  it("get only the listed topics and dispatchers, also by name on the bridge and on a mirror", async () => {
    const [shop, partner] = await Promise.all([node("shop"), node("partner")]);
    const bridge = await clusters.bridge(["shop", "partner"], {
      groups: [entry(ORDERS)],
      ...MIRROR,
    });
    await sees(shop, 1);
    await expect.poll(() => shop.eval("net_kernel:connect_node('mirror@127.0.0.1')"), SOON).toBe("true");
    await shop.eval(
      `[To ! {forward_to_local, T, M, D} || To <- ${others} ++ [{${WORKER}, 'bridge@127.0.0.1'}, {${WORKER}, 'mirror@127.0.0.1'}],
        {T, M, D} <- [{<<"users_sessions:1">>, disconnect, ${PUBSUB}}, {<<"orders:draft:1">>, draft, ${PUBSUB}},
          {<<"orders:1">>, other, missing}, {<<"orders:1">>, binary:copy(<<1>>, 300000), missing}, {<<"orders:1">>, fine, ${PUBSUB}}]], ok`,
    );
    await expect.poll(() => seen(partner), SOON).toBe("[fine,fine,fine]");
    expect(counts(bridge)).toMatchObject({ filtered: 6, dropped: 0 });
    expect(bridge.status().denied).toBe(6);
  });
});

describe("the topics of a PubSub", () => {
  it("also apply to a route that waits for a name lookup", async () => {
    const [shop, ...partners] = await Promise.all([node("shop"), node("partner"), node("partner")]);
    const way = { from: "shop", to: "partner" };
    const bridge = await clusters.bridge(["shop", "partner"], {
      routes: [{ ...way, name: "Elixir.Shop.*", nodes: partners.map((one) => one.node) }],
      groups: [entry(ORDERS)],
    });
    await sees(shop, 1);
    // The shop sees the bridge's member as soon as the bridge knows one of the two workers.
    await expect.poll(() => bridge.status().groups[0]!.members, SOON).toBe(2);
    await shop.eval(
      `[To ! {forward_to_local, T, M, ${PUBSUB}} || To <- [{${WORKER}, 'bridge@127.0.0.1'} | ${others}],
        {T, M} <- [{<<"users_sessions:1">>, disconnect}, {<<"orders:1">>, fine}]], ok`,
    );
    const all = async () => (await Promise.all(partners.map(seen))).sort();
    await expect.poll(all, SOON).toEqual(["[fine,fine]", "[fine]"]);
    expect(bridge.status().groups[0]!.broadcasts!.filtered).toBe(2);
  });

  it("change with a reload that loses no broadcast", async () => {
    const [shop, partner] = await Promise.all([node("shop"), node("partner")]);
    const cluster = async (id: string, beam: Beam) =>
      `{ node: bridge@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, epmd: { port: ${await clusters.epmdPort(id)} }, discovery: { hosts: [${beam.node}] } }`;
    const both = `{ shop: ${await cluster("shop", shop)}, partner: ${await cluster("partner", partner)} }`;
    const text = (topics: string) => `clusters: ${both}
groups: [{ from: shop, to: partner, phoenix_pubsub: Shop.PubSub, topics: ${topics} }]
admin: { listen: { port: 0 } }`;
    const bridge = await commands.run("isthmus.yaml", text('["orders:1"]'));
    await sees(shop, 1);
    await shop.eval(`register(sender, spawn(fun() -> (fun Send(N) -> ${PUBSUB}:broadcast(${NAME}, <<"orders:1">>, N),
      ${PUBSUB}:broadcast(${NAME}, <<"news">>, news), receive {stop, P} -> P ! {sent, N} after 1 -> Send(N + 1) end end)(1) end))`);
    const filtered =
      'isthmus_broadcasts_filtered_total{entry="0",from="shop",to="partner",scope="Elixir.Phoenix.PubSub",mode="fan_out"}';
    await expect.poll(() => bridge.metric(filtered), SOON).toBeGreaterThan(0);
    expect(await seen(partner)).not.toContain("news");
    commands.write("isthmus.yaml", text('["orders:1", news]'));
    bridge.signal("SIGHUP");
    await expect
      .poll(() => partner.eval("lists:member(news, isthmus_probe:collected(seen))"), SOON)
      .toBe("true");
    const sent = await shop.eval("sender ! {stop, self()}, receive {sent, N} -> N end");
    const isComplete = `[N || N <- isthmus_probe:collected(seen), N =/= news] =:= lists:seq(1, ${sent})`;
    await expect.poll(() => partner.eval(isComplete), SOON).toBe("true");
    expect(bridge.output + (await bridge.get("/metrics")).text).not.toMatch(/\bnews\b/);
  });

  it.each(["sending", "receiving"])("are filtered if only the %s site has a filter", async (side) => {
    const [shop, partner] = await Promise.all([node("shop"), node("partner")]);
    const isSending = side === "sending";
    const { near, far, proxy } = await twoSites(
      entry(isSending ? ORDERS : {}),
      entry(isSending ? {} : ORDERS),
    );
    await sees(shop, 1);
    await broadcastAll(shop);
    await expect.poll(() => seen(partner), SOON).toBe("['orders:1',done]");
    expect([counts(near).filtered, counts(far).filtered]).toEqual(isSending ? [3, 0] : [0, 3]);
    await proxy.close();
  });

  it("cross between three regions that share the example's file", async () => {
    const regions = ["ap", "eu", "us"];
    const beams = await Promise.all(regions.map((region) => node(region)));
    const ports = [await freePort(), await freePort(), await freePort()];
    const file = fileURLToPath(new URL("../../examples/regions/isthmus.yaml", import.meta.url));
    const start = async (region: string, i: number) => {
      const env = {
        REGION: region,
        COOKIE: `cookie_of_${region}`,
        APP_NODE: beams[i]!.node,
        ADMIN_PORT: "0",
      };
      const urls = regions.map((one, j) => [`${one.toUpperCase()}_URL`, `ws://127.0.0.1:${ports[j]}/trunk`]);
      const SECRETS = join(commands.folder, region);
      mkdirSync(SECRETS);
      for (const other of regions.filter((one) => one !== region))
        commands.write(`${region}/${other}.secret`, `the-secret-of-${[region, other].sort().join("-")}`);
      const own = {
        SECRETS,
        EPMD_PORT: String(await clusters.epmdPort(region)),
        TRUNK_PORT: String(ports[i]),
      };
      return commands.runFile(file, { ...env, ...own, ...Object.fromEntries(urls) });
    };
    await Promise.all(regions.map(start));
    for (const beam of beams) await sees(beam, 2);
    const sorted = (beam: Beam) => beam.eval("lists:sort(isthmus_probe:collected(seen))");
    for (const beam of beams) await broadcastAll(beam);
    const thrice = (topic: string) => Array(3).fill(topic).join();
    for (const beam of beams)
      await expect
        .poll(() => sorted(beam), SOON)
        .toBe(
          `[${thrice("done")},news,${thrice("'orders:1'")},'orders:draft:1',${thrice("'users_sessions:1'")}]`,
        );
  });
});

it("drops broadcasts for a site that stops reading, and never suspends their sender", async () => {
  const [shop] = await Promise.all([node("shop"), node("partner")]);
  const { near, proxy } = await twoSites(entry(ORDERS), entry(ORDERS));
  await sees(shop, 1);
  proxy.stall();
  // The loop ends only if the bridge keeps reading.
  await shop.eval(
    `Body = binary:copy(<<1>>, 100000), [P ! {forward_to_local, <<"orders:2">>, Body, ${PUBSUB}} || P <- ${others}, _ <- lists:seq(1, 1000)], ok`,
    { timeoutMs: 30_000 },
  );
  await expect.poll(() => counts(near).dropped, SOON).toBeGreaterThan(400);
  expect(counts(near).dropped).toBeLessThan(1000 - 320);
  await proxy.close();
});
