// A bridge starts while a caller already sends, and the node that it should prefer is the last to answer.
import type { Bridge, BridgeOptions, RouteOptions } from "@isthmus/bridge";
import type { Clock } from "@isthmus/wire";
import { connectionClock } from "@isthmus/wire/internal";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { eventually } from "../support/pool-scene.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";

const BRIDGE = "'bridge@127.0.0.1'";
const SERVERS = ["ledger", "room_1", "standby", "functions"];
const COUNT = 20;
const clusters = new Clusters();
let [shop, first, second, spare]: Beam[] = [];
let bridge: Bridge;
let options: BridgeOptions["clusters"];
let elapsedMs = 0;
/**
 * Its timers run, but its time stands still, so that a slow machine cannot use up the bridge's first second.
 */
const clock: Clock = { after: (...timer) => connectionClock.after(...timer), now: () => elapsedMs };

beforeAll(async () => {
  [shop, first, second, spare] = await Promise.all(
    ["shop", "billing", "billing", "spare"].map((cluster) => clusters.beam(cluster)),
  );
  for (const beam of [first, second, spare]) {
    await beam.eval(`[isthmus_probe:collect(Name) || Name <- [${SERVERS}]]`);
  }
});
afterEach(() => bridge.close());
afterAll(() => clusters.stop());

/** Starts a bridge while `first` is paused, and sends to each server once `second` could take the signals. */
async function startAndSend(tag: string, more: Partial<BridgeOptions>): Promise<void> {
  const route = { from: "shop", to: "billing", nodes: [first.node, second.node] };
  const routes: RouteOptions[] = [
    { ...route, name: "ledger" },
    { ...route, name: "room_*", nodes: ["billing*"] },
    { ...route, name: "standby", nodes: [first.node] },
    { ...route, name: "standby", to: "spare", nodes: [spare.node], priority: 1 },
    { ...route, function: "erlang:send/2" },
    { ...route, function: "timer:sleep/1" },
  ];
  const cluster = async (id: string, ...beams: Beam[]) => ({
    node: "bridge@127.0.0.1",
    cookie: `cookie_of_${id}`,
    listen: { host: "127.0.0.1" },
    epmd: { host: "127.0.0.1", port: await clusters.epmdPort(id) },
    hosts: beams.map(({ node }) => node),
  });
  const [billing, ...others] = [
    await cluster("billing", first, second),
    await cluster("shop", shop),
    await cluster("spare", spare),
  ];
  options = { billing, shop: others[0], spare: others[1] };
  elapsedMs = 0;
  await first.pause();
  bridge = await startRiskyBridge({
    clusters: options,
    routes,
    clock,
    ...more,
  });
  const up = () => bridge.status().targets.filter(({ nodes }) => nodes.some(({ state }) => state === "up"));
  await expect.poll(() => up().length, SOON).toBe(5);
  await shop.eval(`[begin
    [gen_server:cast({Name, ${BRIDGE}}, {${tag}, N}) || Name <- [ledger, room_1, standby]],
    erpc:cast(${BRIDGE}, erlang, send, [functions, {cast, {${tag}, N}}])
  end || N <- lists:seq(1, ${COUNT})], net_adm:ping(${BRIDGE})`);
}

const got = (name: string, tag: string) => `[N || {_, {${tag}, N}} <- isthmus_probe:collected(${name})]`;

async function gotAll(beam: Beam, name: string, tag: string): Promise<void> {
  // Casts to a function run in any order.
  const numbers = name === "functions" ? `lists:sort(${got(name, tag)})` : got(name, tag);
  await eventually(beam, `${numbers} =:= lists:seq(1, ${COUNT})`, "true");
}

it.each([
  ["alone", {}],
  ["pooled", { pool: {} }],
])("the first signals wait for the first node, and for the best priority: %s", async (tag, more) => {
  await startAndSend(tag, more).finally(() => first.resume());
  for (const name of SERVERS) await gotAll(first, name, tag);
  for (const beam of [second, spare])
    for (const name of SERVERS) expect(await beam.eval(got(name, tag))).toBe("[]");
});

it("a stream waits for the first node too", async () => {
  await startAndSend("stream", {});
  const request = `[make_ref(), isthmus_stream, run, [alias(), timer, sleep, [0]]]`;
  await shop
    .eval(`spawn_request(${BRIDGE}, erpc, execute_call, ${request}, [monitor]), net_adm:ping(${BRIDGE})`)
    .finally(() => first.resume());

  // The nodes lack the package, so the one that gets the request fails it.
  const failed = () =>
    bridge
      .status()
      .targets.flatMap(({ nodes }) => nodes.filter(({ failures }) => failures > 0).map(({ node }) => node));
  await expect.poll(failed).toEqual([first.node]);
});

it("a burst of casts at a start waits for room, and so does a reload that restarts the bridge's node", async () => {
  await startAndSend("burst", { limits: { maxRelations: 400 } });
  await shop
    .eval(`[erpc:cast(${BRIDGE}, timer, sleep, [20]) || _ <- lists:seq(1, 1000)], net_adm:ping(${BRIDGE})`)
    .finally(() => first.resume());
  const { limits } = bridge.router("shop");
  await expect.poll(() => limits.casts.bytes, { interval: 1 }).toBeGreaterThan(0);

  await bridge.reload({
    clusters: { ...options, billing: { ...options["billing"], node: "renamed@127.0.0.1" } },
  });
  expect(bridge.status().traffic.find(({ name }) => name === "timer:sleep/1")).toMatchObject({
    messages: 1000,
  });
  expect([...limits.dropped]).toEqual([]);
});

it.each(["billing", "shop"])("casts that outlast the drain of a reload in %s run after it", async (id) => {
  await startAndSend(`outlast_${id}`, { limits: { maxRelations: 400 } });
  await shop
    .eval(`[erpc:cast(${BRIDGE}, timer, sleep, [100]) || _ <- lists:seq(1, 1000)], net_adm:ping(${BRIDGE})`)
    .finally(() => first.resume());
  const started = () => bridge.status().traffic.find(({ name }) => name === "timer:sleep/1")?.messages;
  await expect.poll(started, { interval: 1 }).toBeGreaterThanOrEqual(100);

  await bridge.reload({ clusters: { ...options, [id]: { ...options[id], node: "renamed@127.0.0.1" } } }, 0);
  await expect.poll(started, { timeout: 30_000 }).toBe(1000);
});

it("after a second, they go to the next node", async () => {
  try {
    await startAndSend("late", {});
    elapsedMs = 1000;
    for (const name of SERVERS) await gotAll(name === "standby" ? spare : second, name, "late");
  } finally {
    first.resume();
  }
});

it("they do not wait for a node whose dial has failed", async () => {
  await startAndSend("failed", {});
  await first.kill();
  for (const name of SERVERS) await gotAll(name === "standby" ? spare : second, name, "failed");
});
