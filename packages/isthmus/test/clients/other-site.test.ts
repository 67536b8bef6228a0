// The clients are at one site and the broadcasting node at another, with a trunk that is behind.
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { freePort } from "../../../../test/support/epmd.ts";
import { startRiskyBridge } from "../../../../test/support/risky-bridges.ts";
import { PubSubWatcher } from "../../../bridge/src/clients/pubsub-watcher.ts";
import { SiteReports } from "../../../bridge/src/clients/site-reports.ts";
import { stateOf } from "../../../bridge/src/router/state-of.ts";
import { webSocket } from "../../../trunk/src/ws-client.ts";
import { listen, PUBSUB, Scene, toWeb } from "./scene.ts";

const secret = "a secret of the two sites, which is long enough";
const [HEAVY, OVERSIZED] = ["x".repeat(10_000), Buffer.alloc(2 ** 22)];

/** Starts a relay that passes on about 2 MB/s from a port. @returns its own port */
async function slowLine(port: number): Promise<number> {
  async function* slowly(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) yield await sleep(chunk.length / 2000, chunk);
  }
  const relay = createServer((near) => pipeline(near, connect(port, "127.0.0.1"), slowly, near, () => {}));
  onTestFinished(() => void relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return (relay.address() as AddressInfo).port;
}

/**
 * Starts both sites. Heavy signals from the shop get no share of the trunk until `release` is called.
 * With `hasLocalSource`, a cluster at the clients' site feeds the same PubSub.
 */
async function startSites({ hasLocalSource = false } = {}) {
  const scene = new Scene();
  const [shop, port] = [await scene.shop(), await freePort()];
  const { clusters } = scene.options();
  const south = await startRiskyBridge({
    clusters: { shop: clusters.shop, web: { site: "north", clients: true } },
    routes: [{ from: "shop", to: "web", name: "sink" }],
    groups: [toWeb()],
    limits: { maxMessageBytes: OVERSIZED.length },
    trunk: { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret } } },
  });
  onTestFinished(() => south.close());
  const open = [webSocket({ url: `ws://127.0.0.1:${await slowLine(port)}/trunk`, environment: {} })];
  const local = {
    ...clusters.shop,
    node: "to_local@127.0.0.1",
    cookie: "of-the-local",
    hosts: ["local1@127.0.0.1"],
  };
  const north = await scene.bridge({
    clusters: { web: clusters.web, shop: { site: "south", joins: "web" }, ...(hasLocalSource && { local }) },
    routes: [{ from: "shop", to: "web", name: "sink", nodes: ["*"] }],
    groups: hasLocalSource ? [toWeb(), toWeb({ from: "local" })] : [toWeb()],
    trunk: { site: "north", sites: { south: { secret, open } } },
  });
  await expect.poll(() => north.status().clusters[1]!.connected).toHaveLength(1);
  const seen = await listen(await scene.client());
  if (hasLocalSource) {
    // It starts late, because a subscription is ready as soon as one of its sources is.
    await scene.shop("local1", local.cookie);
    await expect.poll(() => seen.pop()).toBe("gap");
  }
  const web = south.router("web");
  const { scheduler } = stateOf(web.connectionsOf(web.node)[0]!);
  const held: (() => void)[] = [];
  const isBehind = vi.spyOn(scheduler, "isBehind", "get").mockReturnValue(true);
  const wait = vi
    .spyOn(scheduler, "wait")
    .mockImplementation((_hop, size) =>
      size < HEAVY.length
        ? undefined
        : { reason: "share", until: new Promise<void>((wake) => held.push(wake)) },
    );
  const release = (): void => {
    isBehind.mockRestore();
    wait.mockRestore();
    for (const wake of held) wake();
  };
  onTestFinished(release);
  return { ...shop, seen, held, release, south, north, scene };
}

it("a gap does not wait for another process's casts", { tags: ["long"] }, async () => {
  const { node, pubSub, seen, held } = await startSites();
  node.spawn().send({ name: "sink", node: "back_a@127.0.0.1" }, HEAVY);
  await expect.poll(() => held).toHaveLength(1);
  pubSub.broadcast("orders:1", OVERSIZED);
  await expect.poll(() => seen).toEqual(["gap"]);
});

it("a gap waits for the older events", async () => {
  const { pubSub, seen, release, south } = await startSites();
  const { queuedBroadcasts } = south.router("shop").direction(south.router("web"));
  const ended = vi.spyOn(queuedBroadcasts, "ended");
  for (const event of [HEAVY, OVERSIZED]) pubSub.broadcast("orders:1", event);
  await expect.poll(() => ended).toHaveBeenCalled();
  release();
  await expect.poll(() => seen).toEqual([HEAVY, "gap"]);
});

it("a gap does not overtake the fragments of a large event", { tags: ["long"] }, async () => {
  const { pubSub, seen, release } = await startSites();
  release();
  for (const event of ["x".repeat(3_000_000), OVERSIZED]) pubSub.broadcast("orders:1", event);
  await expect.poll(() => seen).toHaveLength(2);
  expect(seen.indexOf("gap")).toBe(1);
});

it("the gap for a node that has stopped does not overtake its last event", { tags: ["long"] }, async () => {
  // Clients hold a gap back while no events flow, so only a second source lets them see this one.
  const { node, pubSub, seen, release, south } = await startSites({ hasLocalSource: true });
  release();
  pubSub.broadcast("orders:1", "x".repeat(3_000_000));
  await node.flushed();
  // Once the node's answer has arrived, the bridge has read the whole event.
  const shop = south.router("shop");
  await shop.confirmed(shop.connectionsOf(shop.node)[0]!);
  await node.close();
  await expect.poll(() => seen.slice(-2).map((one) => String(one).slice(0, 3))).toEqual(["xxx", "gap"]);
});

it("a node that starts and stops while the trunk is behind causes a gap", { tags: ["long"] }, async () => {
  const { node, seen, south, scene } = await startSites({ hasLocalSource: true });
  await node.close();
  await expect.poll(() => seen).toContain("gap");
  let catchUp = (): void => undefined;
  const behind = new Promise<void>((resolve) => (catchUp = resolve));
  vi.spyOn(south.router("web"), "confirmed").mockReturnValue(behind);
  const reportLoss = vi.spyOn(SiteReports.prototype, "reportLoss");
  onTestFinished(() => reportLoss.mockRestore());
  const again = await scene.shop();
  await expect.poll(() => reportLoss).toHaveBeenCalled();
  reportLoss.mockClear();
  await again.node.close();
  await expect.poll(() => reportLoss).toHaveBeenCalled();
  seen.length = 0;
  catchUp();
  await expect.poll(() => seen).toContain("gap");
});

it("a gap waits for the events that are queued at the clients' site", { tags: ["long"] }, async () => {
  const { pubSub, seen, north } = await startSites();
  vi.spyOn(north.router("shop"), "admit").mockImplementationOnce(() => ({
    reason: "share",
    until: sleep(1000),
  }));
  for (const event of ["older", OVERSIZED]) pubSub.broadcast("orders:1", event);
  await expect.poll(() => seen).toHaveLength(2);
  expect(seen).toEqual(["older", "gap"]);
});

it("ready() waits while the other site's pool sends the broadcasts to another bridge", {
  tags: ["long"],
}, async () => {
  const client = await (await startSites()).scene.client();
  const realReport = Object.getOwnPropertyDescriptor(PubSubWatcher.prototype, "report")!.get!;
  const report = vi.spyOn(PubSubWatcher.prototype, "report", "get").mockImplementation(function (
    this: PubSubWatcher,
  ) {
    return this.shared.to.isRemote ? { state: "flowing", here: 0, elsewhere: 1 } : realReport.call(this);
  });
  onTestFinished(() => report.mockRestore());

  const orders = client.subscribe(PUBSUB, "orders:1");
  await expect.poll(() => orders.ready(1000).catch(({ code }) => code)).toBe("CALL_TIMEOUT");
  report.mockRestore();
  await orders.ready();
});
