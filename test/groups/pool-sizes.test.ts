// Two applications choose the `pool_size` of their Phoenix.PubSub independently.
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { phoenixPubSub } from "@isthmus/bridge";
import { connect } from "@isthmus/client";
import { staticResolver } from "@isthmus/epmd-client";
import { afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import type { Beam } from "../support/beam.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { eventually, sitePair } from "../support/pool-scene.ts";

const NAME = "'Elixir.Shop.PubSub'";
const PUBSUB = "'Elixir.Phoenix.PubSub'";
const ENTRY = { from: "shop", to: "billing", name: "Shop.PubSub", topics: ["news"] };
const OPTIONS = { groups: [phoenixPubSub(ENTRY)] };
const POOLED = { ...OPTIONS, pool: {} };
const COUNT = 400;

let elixir: string;
let clusters: Clusters;
beforeAll(() => {
  elixir = execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir, :ebin))"], { encoding: "utf8" });
});
beforeEach(() => {
  clusters = new Clusters();
});
afterEach(async () => {
  try {
    expect(await clusters.reports()).toEqual({});
  } finally {
    await clusters.stop();
  }
});

async function node(cluster: string): Promise<Beam> {
  const beam = await clusters.beam(cluster, 25, ["-pa", elixir]);
  const file = fileURLToPath(new URL("elixir/pubsub.exs", import.meta.url));
  await beam.eval(`application:ensure_all_started(elixir), 'Elixir.Code':eval_file(<<"${file}">>), ok`, {
    timeoutMs: 30_000,
  });
  return beam;
}

async function startPubSub(beam: Beam, poolSize: number): Promise<Beam> {
  await beam.eval(`${PUBSUB}:start(${NAME}, ${poolSize}), isthmus_probe:collect(news),
    isthmus_probe:run(whereis(news), fun() -> ${PUBSUB}:subscribe(${NAME}, <<"news">>) end), ok`);
  return beam;
}

const application = async (cluster: string, poolSize: number) => startPubSub(await node(cluster), poolSize);

/** Waits until this many of a node's groups of workers have a member on a bridge. */
const joined = (beam: Beam, count: number) =>
  eventually(
    beam,
    `length([G || G <- pg:which_groups(${PUBSUB}), lists:prefix("Elixir.Shop", atom_to_list(G)),
      pg:get_members(${PUBSUB}, G) =/= pg:get_local_members(${PUBSUB}, G)])`,
    count,
  );

/** Each number is sent by a process of its own, so that all groups are used. */
const sendNumbers = (beam: Beam, call = "broadcast(") =>
  beam.eval(`[begin {_, Ref} = spawn_monitor(fun() -> ${PUBSUB}:${call}${NAME}, <<"news">>, N) end),
    receive {'DOWN', Ref, _, _, normal} -> ok end end || N <- lists:seq(1, ${COUNT})], ok`);

const gotEachOnce = (beam: Beam) =>
  eventually(
    beam,
    "{length(isthmus_probe:collected(news)), length(lists:usort(isthmus_probe:collected(news)))}",
    `{${COUNT},${COUNT}}`,
  );

it.each([
  ["one bridge", () => clusters.bridge(["shop", "billing"], OPTIONS)],
  ["two sites with pools", () => sitePair(clusters, "bridge", { near: POOLED, far: POOLED })],
])("through %s, nodes with smaller pools get every broadcast once", async (_, link) => {
  const [shop, ...billing] = await Promise.all([
    node("shop"),
    application("billing", 1),
    application("billing", 3),
  ]);
  const [smaller, larger] = billing;
  await link();
  await startPubSub(shop, 70);
  await joined(shop, 70);
  await sendNumbers(shop);
  for (const beam of billing) await gotEachOnce(beam);

  // The groups go with their last receiver, whichever workers it had.
  await larger.kill();
  await joined(shop, 70);
  await smaller.kill();
  await joined(shop, 0);
});

it("a direct broadcast reaches a mirrored node that lacks the sender's worker", async () => {
  const [shop, billing] = await Promise.all([application("shop", 4), application("billing", 2)]);
  await clusters.bridge(["shop", "billing"], {
    groups: [phoenixPubSub({ ...ENTRY, presence: true, structs: ["Phoenix.Tracker.State"] })],
  });
  await joined(shop, 4);
  await eventually(shop, `lists:member('${billing.node}', nodes(hidden))`, "true");
  await sendNumbers(shop, `direct_broadcast('${billing.node}', `);
  await gotEachOnce(billing);
});

it("a client at another site gets every broadcast of a large pool once", async () => {
  const shop = await application("shop", 70);
  const [secret, port, clientPort] = ["a secret that both sites have", await freePort(), await freePort()];
  const listen = { host: "127.0.0.1", port };
  const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
  const cookie = "the cookie of the clients";
  const billing = { node: "door@127.0.0.1", cookie, clients: true, epmd: false } as const;
  await clusters.bridge([], {
    ...OPTIONS,
    clusters: {
      billing: { ...billing, listen: { host: "127.0.0.1", port: clientPort } },
      shop: { site: "north" },
    },
    trunk: { site: "south", listen, sites: { north: { secret } } },
  });
  await clusters.bridge(
    ["shop"],
    { ...OPTIONS, trunk: { site: "north", sites: { south: { secret, open } } } },
    { far: { billing: { site: "south" } } },
  );
  await joined(shop, 70);

  await using client = await connect(billing.node, {
    cookie,
    resolver: staticResolver({ [billing.node]: { port: clientPort } }),
  });
  const events: number[] = [];
  const subscription = client.subscribe("Shop.PubSub", "news");
  await subscription.ready();
  const reading = (async () => {
    for await (const event of subscription) events.push(event as number);
  })();
  await sendNumbers(shop);
  await expect.poll(() => [events.length, new Set(events).size], SOON).toEqual([COUNT, COUNT]);
  await client.close();
  await reading;
});
