import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { type Bridge, phoenixPubSub, type TrunkOptions } from "@isthmus/bridge";
import { afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import type { Beam } from "../support/beam.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { withOpenPids } from "../support/open-pids.ts";
import { formed } from "../support/pool-scene.ts";

const STRUCTS = ["Phoenix.Tracker.State"];
const PUBSUB = "'Elixir.Shop.PubSub'";
const TRACKER = "'Elixir.Acted.Tracker'";
const SECRET = "a secret that both sites have";
const PRESENCE = {
  groups: [
    phoenixPubSub({
      from: "shop",
      to: "billing",
      name: "Shop.PubSub",
      topics: ["*"],
      presence: true,
      structs: STRUCTS,
    }),
  ],
};

describe("users that Phoenix.Presence tracks in two clusters", () => {
  let elixir: string;
  let clusters: Clusters;
  let beams: Beam[];

  beforeAll(() => {
    elixir = execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir, :ebin))"], { encoding: "utf8" });
  });
  beforeEach(() => {
    clusters = new Clusters(withOpenPids);
    beams = [];
  });
  afterEach(async () => {
    try {
      expect(await clusters.reports()).toEqual({});
    } finally {
      await clusters.stop();
    }
  });

  /** A node with the application. */
  async function node(cluster: string): Promise<Beam> {
    const beam = await clusters.beam(cluster, 25, ["-pa", elixir]);
    const files = ["pubsub", "tracker"].map((name) =>
      fileURLToPath(new URL(`elixir/${name}.exs`, import.meta.url)),
    );
    await beam.eval(
      `application:ensure_all_started(elixir), [element(1, 'Elixir.Code':eval_file(list_to_binary(F))) || F <- ${JSON.stringify(files)}],
      'Elixir.Phoenix.PubSub':start(${PUBSUB}, 1), ${TRACKER}:start(${PUBSUB}), ok`,
      { timeoutMs: 30_000 },
    );
    beams.push(beam);
    return beam;
  }
  const track = (beam: Beam, user: string) =>
    beam.eval(`isthmus_probe:collect(${user}), ${TRACKER}:track(${user}, whereis(${user}))`);
  /** What each running node lists. */
  const lists = () =>
    Promise.all(
      beams.filter(({ running }) => running).map((beam) => beam.eval(`[U || {U, _} <- ${TRACKER}:list()]`)),
    );
  const all = (...users: string[]) => beams.filter(({ running }) => running).map(() => `[${users.join()}]`);

  it("are the same lists everywhere, for early and late users, and after deaths and restarts", async () => {
    const [shop, billing] = [await node("shop"), await node("billing")];
    await track(shop, "ann");
    await track(billing, "bob");
    let bridge: Bridge = await clusters.bridge(["shop", "billing"], PRESENCE);
    await expect.poll(lists, SOON).toEqual(all("ann", "bob"));
    await track(shop, "cy");
    await expect.poll(lists, SOON).toEqual(all("ann", "bob", "cy"));
    // a user is a process of its own node, also to the other cluster
    expect(await billing.eval(`[node(P) || {_, P} <- ${TRACKER}:list()]`)).toBe(
      `['${shop.node}','${billing.node}','${shop.node}']`,
    );
    // nodes() has none of them, and no epmd either
    expect(await billing.eval("{nodes(), lists:sort(nodes(hidden))}")).toBe(
      `{[],['bridge@127.0.0.1','${shop.node}']}`,
    );
    await shop.eval("exit(whereis(ann), kill)");
    await expect.poll(lists, SOON).toEqual(all("bob", "cy"));

    await bridge.close();
    await expect.poll(lists, SOON).toEqual(["[cy]", "[bob]"]);
    await track(billing, "dee");
    bridge = await clusters.bridge(["shop", "billing"], PRESENCE);
    await expect.poll(lists, SOON).toEqual(all("bob", "cy", "dee"));

    await shop.kill();
    await expect.poll(lists, SOON).toEqual(["[bob,dee]"]);
    expect(bridge.status().denied).toBe(0);
  });

  it("are the same lists if only one of two entries has presence", async () => {
    await track(await node("shop"), "ann");
    await track(await node("billing"), "bob");
    const back = phoenixPubSub({
      from: "billing",
      to: "shop",
      name: "Shop.PubSub",
      topics: ["news"],
      structs: STRUCTS,
    });
    const bridge = await clusters.bridge(["shop", "billing"], { groups: [...PRESENCE.groups, back] });
    await expect.poll(lists, SOON).toEqual(all("ann", "bob"));
    expect(bridge.status().denied).toBe(0);
  });

  it("cross through a bridge of their own, while a pool carries each broadcast once", async () => {
    const [shop, billing] = [await node("shop"), await node("billing")];
    await track(shop, "ann");
    await track(billing, "bob");
    await billing.eval(
      `isthmus_probe:collect(news), isthmus_probe:run(whereis(news), fun() -> 'Elixir.Phoenix.PubSub':subscribe(${PUBSUB}, <<"news">>) end), ok`,
    );
    const pubSub = { from: "shop", to: "billing", name: "Shop.PubSub" };
    const ofPool = { pool: {}, groups: [phoenixPubSub({ ...pubSub, topics: ["*"] })] };
    const ofTrackers = {
      groups: [phoenixPubSub({ ...pubSub, topics: [], presence: true, structs: STRUCTS })],
    };
    const ids = ["shop", "billing"];
    await formed(await Promise.all(["a", "b"].map((name) => clusters.bridge(ids, ofPool, { name }))));
    const trackers = await clusters.bridge(ids, ofTrackers, { name: "trackers" });
    await expect.poll(lists, SOON).toEqual(all("ann", "bob"));
    const members = "length(pg:get_members('Elixir.Phoenix.PubSub', 'Elixir.Shop.PubSub.Adapter'))";
    await expect.poll(() => shop.eval(members), SOON).toBe("3");
    await shop.eval(`['Elixir.Phoenix.PubSub':broadcast(${PUBSUB}, <<"news">>, N) || N <- [a, b, c]], ok`);
    await expect.poll(() => trackers.status().groups[0]!.broadcasts!.filtered, SOON).toBe(3);
    await expect.poll(() => billing.eval("isthmus_probe:collected(news)"), SOON).toBe("[a,b,c]");
    // This process would tell the pool that its groups are exported twice.
    expect(trackers.node("shop").processes.whereis("isthmus_groups")).toBeUndefined();
  });

  it("are the same lists at two sites, after restarts of a node and of a bridge", async () => {
    const [shop, billing] = [await node("shop"), await node("billing")];
    await track(shop, "ann");
    await track(billing, "bob");
    const port = await freePort();
    const site = (name: string, cluster: string, other: string, trunk: Partial<TrunkOptions>) =>
      clusters.bridge(
        [cluster],
        { ...PRESENCE, trunk: { site: name, sites: {}, ...trunk } },
        { name: `bridge_${name}`, far: { [other]: { site: name === "north" ? "south" : "north" } } },
      );
    const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
    const backoff = { firstMs: 2, maxMs: 100 };
    const south = () =>
      site("south", "billing", "shop", {
        listen: { host: "127.0.0.1", port },
        sites: { north: { secret: SECRET } },
      });
    const north = await site("north", "shop", "billing", {
      sites: { south: { secret: SECRET, open, backoff } },
    });
    let remote = await south();
    await expect.poll(lists, SOON).toEqual(all("ann", "bob"));
    expect(await billing.eval(`[node(P) || {_, P} <- ${TRACKER}:list()]`)).toBe(
      `['${shop.node}','${billing.node}']`,
    );
    await shop.eval("exit(whereis(ann), kill)");
    await expect.poll(lists, SOON).toEqual(all("bob"));

    await remote.close();
    await expect.poll(lists, SOON).toEqual(["[]", "[bob]"]);
    await track(shop, "cy");
    remote = await south();
    await expect.poll(lists, SOON).toEqual(all("bob", "cy"));
    await billing.kill();
    await expect.poll(lists, SOON).toEqual(["[cy]"]);
    expect([north, remote].map((bridge) => bridge.status().denied)).toEqual([0, 0]);
  });
});
