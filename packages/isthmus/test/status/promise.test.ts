// The promise: if at least five and at least half of a function's recent calls or a PubSub's broadcasts fail,
// are denied or have become slow, each view shows a warning or an outage within 30 seconds. Where the bridge
// knows the cause, the first screen names it. test/console/first-screen.nightly.test.ts has real nodes and a
// browser.
import { raise } from "@isthmus/core";
import { parseTerm } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { BRIDGE_FLAGS } from "../../../bridge/src/connections/membership.ts";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { RouteRates } from "../../console/routes.js";
import { Metrics } from "../../src/admin/metrics.ts";
import { changed, FUNCTIONS, PUB_SUB, type Scene, startScene, unreachable } from "./scene.ts";

const COUPON = "#{'__struct__' => 'Elixir.Shop.Coupon'}";
const notFound = () =>
  raise("error", parseTerm("#{'__struct__' => 'Elixir.Api.NotFound', '__exception__' => true}"));
const closeBilling = async ({ clusters, pass }: Scene) => {
  for (const at of [0, 1, 2]) await clusters.node(`billing${at}`).close();
  await pass(0);
};

/** Starts a bridge whose function `api:f0/0` has answered at once for a while. */
async function startHealthy(options = {}): Promise<Scene> {
  const scene = await startScene(options);
  await scene.during(10, () => scene.call(0));
  scene.expectCalm();
  return scene;
}

async function startBroadcasting(entry = PUB_SUB, options = {}): Promise<Scene> {
  const scene = await startScene({ groups: [entry], ...options });
  for (const node of ["shop1", "billing0", "billing1"]) scene.runPubSub(node);
  await scene.during(1);
  await scene.during(10, () => scene.broadcast());
  scene.expectCalm();
  return scene;
}

it("a function that has become slow is a warning with its nodes, and then an ended problem", async () => {
  await using scene = await startHealthy();
  scene.work.fill(scene.takes(4000));
  await scene.during(10, () => scene.call(0));
  scene.expectShown("warning", /slow.{0,20}api:f0\/0/, /took 4.0 s/);
  expect(scene.overview().problems[0].where).toContain("billing1@billing");

  scene.work.fill(() => OK);
  await scene.during(30, () => scene.call(0));
  scene.expectCalm();
  expect(scene.overview().ended).toMatchObject([
    { level: "notice", title: "slow: api:f0/0", details: [expect.stringContaining("took 4.0 s")] },
  ]);
  expect(scene.screens().status).toMatch(/ended slow: api:f0\/0 \(from [\d:]+ to [\d:]+\)/);
});

it("an outage that has ended keeps its cause, and is not called rare", async () => {
  await using scene = await startHealthy();
  scene.work.fill(raises);
  await scene.during(25, () => scene.call(0));
  scene.work.fill(() => OK);
  await scene.during(30, () => scene.call(0));
  scene.expectCalm();
  expect(scene.overview().ended).toMatchObject([{ details: [expect.stringMatching(/^error failed/)] }]);
  expect(scene.screens().status).toMatch(/RARE OR PAST \(counted in the last 5 minutes\) failed api:f0/);
});

it("the summary's share counts the calls that wait for a silent node, but no other waiting calls", async () => {
  await using scene = await startHealthy();
  scene.work.fill(hangs);
  await scene.during(10, () => scene.call(0, { timeoutMs: 60_000 }));
  for (const text of Object.values(scene.screens())) expect(text).toMatch(/calls, and 100 % succeeded/);

  const silence = (target) => ({
    ...target,
    nodes: target.nodes.map((one) => ({ ...one, state: "silent" })),
  });
  scene.edit = (bridge) => ({ ...bridge, targets: bridge.targets.map(silence) });
  for (const text of Object.values(scene.screens()))
    expect(text).toMatch(/had (40|80) calls, and 50 % succeeded. Callers are waiting for (20|40) answers/);
});

it("calls that have found no node do not blame `ready`, which the route may not have", async () => {
  await using scene = await startHealthy();
  for (const at of [0, 1, 2]) await scene.clusters.node(`billing${at}`).close();
  await scene.during(2, () => scene.call(0));
  for (const at of [0, 1, 2]) await scene.restart(at);
  await scene.during(11, () => scene.call(0));
  expect(scene.screens().status).toContain("the route had no node that could take the call");
});

describe("calls", () => {
  it.each([
    ["one node takes 3 s", "warning", (scene) => scene.work.fill(scene.takes(3000), 1, 2), /took 3.0 s/],
    ["all raise", "outage", (scene) => scene.work.fill(raises), /error failed/],
    ["all time out", "outage", (scene) => scene.work.fill(hangs), /stopped waiting/],
  ] as const)("show when %s", async (_, level, cause, named) => {
    await using scene = await startHealthy();
    cause(scene);
    await scene.during(25, () => scene.call(0));
    scene.expectShown(level, /api:f0\/0/, named);
  });

  it.each([
    ["all", hangs],
    ["half", (at: number) => (at % 2 ? hangs() : OK)],
  ])("show when %s of them hang, although their callers wait for minutes", async (_, work) => {
    await using scene = await startHealthy();
    let calls = 0;
    scene.work.fill(() => work(calls++));
    await scene.during(28, () => scene.call(0, { timeoutMs: 600_000 }));
    scene.expectShown("warning", /api:f0\/0 has become slow, or hangs/, /waiting on billing/);
  });

  it("show when they hang a second time", async () => {
    await using scene = await startHealthy();
    scene.work.fill(hangs);
    await scene.during(20, () => scene.call(0, { timeoutMs: 15_000 }));
    scene.work.fill(() => OK);
    await scene.during(60, () => scene.call(0));
    scene.expectCalm();

    scene.work.fill(hangs);
    await scene.during(28, () => scene.call(0, { timeoutMs: 600_000 }));
    scene.expectShown("warning", /api:f0\/0 has become slow, or hangs/);
  });

  it("are a warning if a rate refuses half of them, but not if it refuses a few", async () => {
    await using scene = await startHealthy({ routes: routesOf(1, { rate: { perSecond: 4, burst: 4 } }) });
    const calls = (count: number) => Promise.all(Array.from({ length: count }, () => scene.call(0)));
    await scene.during(20, (at) => calls(at % 8 === 0 ? 5 : 1));
    scene.expectCalm();

    await scene.during(10, () => calls(8));
    scene.expectShown("warning", /api:f0\/0/, /rate of/);
    expect(scene.screens().status).toContain("WARNING");
  });

  it("show when all that a pattern exports hang, and count as traffic", async () => {
    await using scene = await startHealthy({ routes: [{ ...FUNCTIONS[0], function: "api:*" }] });
    scene.work.fill(hangs);
    await scene.during(28, () => scene.call(0, { timeoutMs: 600_000 }));
    scene.expectShown("warning", /has become slow, or hangs/);

    await scene.during(45, () => scene.call(0, { timeoutMs: 600_000 }));
    scene.expectShown("warning", /had no finished calls. Callers are waiting for \d+ answers/);
  });

  it.each([
    ["TRUNK_GRACE_OVER", "outage"],
    ["TRUNK_CLOSED", "warning"],
  ] as const)("that come from a site whose trunk has ended with %s are an %s", async (code, level) => {
    await using scene = await startHealthy();
    const lost = changed("shop", () => ({ site: "north", connected: [], topologies: [] }));
    const trunk = { peer: "north", link: "shop billing", state: "down", lastReason: { code, message: "" } };
    scene.edit = (bridge) => ({ ...lost(bridge), sites: [trunk] });
    await scene.during(6);
    scene.expectShown(level, /The trunk to the site north/);
  });

  it("show when a server hangs whose callers never give up", async () => {
    await using scene = await startScene({
      routes: [{ from: "shop", to: "billing", name: "orders", nodes: ["billing0@billing"] }],
    });
    let answer: () => unknown = () => OK;
    scene.clusters.node("billing0").serve("orders", { call: () => answer() });
    const orders = { name: "orders", node: scene.clusters.bridgeNode };
    const call = () =>
      scene.clusters
        .node("shop1")
        .call(orders, 1, { timeoutMs: 1e9 })
        .catch(() => undefined);
    await scene.during(10, call);
    answer = hangs;
    await scene.during(28, call);
    scene.expectShown("warning", /orders has become slow, or hangs/, /waiting on billing0@billing/);
  });

  it("name the slow function first, although others have each had a slow call", async () => {
    await using scene = await startScene({ routes: routesOf(5, { position: 0 }) });
    await scene.during(10, () => Promise.all([0, 1, 2, 3, 4].map((i) => scene.call(i))));
    scene.work.fill(scene.takes(2000));
    await scene.during(10, (at) => scene.call(Math.min(at, 4)));
    scene.work.fill((i) => (i === 4 ? scene.takes(2000)() : OK));
    await scene.during(20, (at) => Promise.all([scene.call(at % 4), scene.call(4)]));
    scene.expectShown("warning", /slow.{0,20}api:f4\/0 on /);
  });

  it("stay a warning while they are slow for longer than they were fast", async () => {
    await using scene = await startHealthy();
    scene.work.fill(scene.takes(1500));
    for (let round = 0; round < 40; round++) {
      void scene.call(0);
      for (const ms of [0, 1500, 4000, 4500]) await scene.pass(ms);
    }
    scene.expectShown("warning", /slow.{0,20}api:f0\/0/);
  });

  it("show when a function becomes slow whose first call was slow too", async () => {
    await using scene = await startScene();
    scene.work.fill(scene.takes(2000));
    await scene.during(3, (at) => at === 0 && scene.call(0));
    scene.work.fill(() => OK);
    await scene.during(15, () => scene.call(0));
    scene.work.fill(scene.takes(2000));
    await scene.during(10, () => scene.call(0));
    scene.expectShown("warning", /slow.{0,20}api:f0\/0/);
  });

  it("blame a bridge that lacks CPU time, and not their nodes", async () => {
    await using scene = await startHealthy();
    scene.work.fill(hangs);
    for (let stalls = 0; stalls < 12; stalls++) {
      void scene.call(0);
      await scene.pass(0);
      scene.clock.stall(1000);
    }
    await scene.pass(0);
    scene.expectShown("outage", /bridge lacks CPU time/);
    expect(Object.values(scene.screens()).join()).not.toMatch(/ on billing\d/);
  });

  it.each([
    ["by its exact name", "Api.NotFound", "warning"],
    ["by a pattern", "Api.*", "outage"],
  ] as const)("that raise an exception which is listed %s", async (_, listed, level) => {
    await using scene = await startHealthy({ routes: routesOf(1, { structs: [listed] }) });
    scene.work.fill(notFound);
    await scene.during(5, () => scene.call(0));
    scene.expectShown(level, /api:f0\/0/, /Api.NotFound/);
  });

  it("are an outage if every caller gives up before a quick function returns", async () => {
    await using scene = await startHealthy();
    scene.work.fill(scene.takes(500));
    await scene.during(10, () => scene.call(0, { timeoutMs: 200 }));
    scene.expectShown("outage", /api:f0\/0/, /stopped waiting/);
  });

  it("are an outage if the functions that callers give up on then fail or hang", async () => {
    await using scene = await startHealthy();
    scene.work.fill(hangs, 0, 1).fill(() => scene.takes(500)().then(raises), 1, 2);
    await scene.during(10, () => scene.call(0, { timeoutMs: 200 }));
    scene.expectShown("outage", /api:f0\/0/, /stopped waiting/);
  });
});

describe("broadcasts", () => {
  it.each([
    ["an unlisted struct", {}, COUPON, /Shop.Coupon/],
    ["max_bytes", { maxBytes: 200 }, `<<"${"x".repeat(300)}">>`, /max_bytes/],
    ["a payload that is a request", {}, "{'$gen_cast', 1}", /operations: cast/],
  ])("that are denied for %s are a warning, until they cross again", async (_, keys, payload, named) => {
    await using scene = await startBroadcasting({ ...PUB_SUB, ...keys });
    await scene.during(5, () => scene.broadcast(payload));
    scene.expectShown("warning", /broadcast of Shop.PubSub/, named);
    expect(scene.screens().top).toContain("shop -> billing Shop.PubSub");

    await scene.during(25, () => scene.broadcast());
    scene.expectCalm();
  });

  it("that exceed their rate are a warning", async () => {
    await using scene = await startBroadcasting({ ...PUB_SUB, rate: { perSecond: 4, burst: 4 } });
    await scene.during(10, () => Array.from({ length: 8 }, () => scene.broadcast()));
    scene.expectShown("warning", /broadcast of Shop.PubSub/, /rate of/);
  });

  it("to a renamed topic show as silence, beside the count of filtered ones", async () => {
    await using scene = await startBroadcasting();
    await scene.during(30, () => scene.broadcast("hello", "order:1"));
    scene.expectCalm();
    for (const text of Object.values(scene.screens()))
      expect(text).toMatch(/Shop.PubSub .* has been silent since [\d:]+\. Its topics have filtered out 60 /);
  });

  it("show when a limit leaves members of a group out", async () => {
    await using scene = await startScene({ groups: [{ ...PUB_SUB, maxMembers: 1 }] });
    for (const node of ["shop1", "billing0"]) scene.runPubSub(node);
    await scene.during(1);
    scene.runPubSub("billing1");
    await scene.during(6);
    scene.expectShown("warning", /limit leaves members of Shop.PubSub out/);

    await scene.clusters.node("billing1").close();
    await scene.during(1);
    scene.expectCalm();
  });
});

describe("a cluster that cannot be reached", () => {
  const SILENT = changed("shop", ({ connected }) => ({
    connected: connected.map((one) => ({ ...one, silent: true })),
  }));

  it.each([
    ["are silent", "outage", SILENT, /nodes of shop do not answer/],
    ["time out", "outage", unreachable("shop", { error: "NO_CONNECTION" }), /to shop time out/],
    ["refuse the cookie", "outage", unreachable("shop", { error: "HANDSHAKE_COOKIE_REJECTED" }), /cookie/],
    [
      "have expired certificates",
      "outage",
      unreachable("shop", { error: "TLS_CERT_EXPIRED" }),
      /CERT_EXPIRED/,
    ],
    ["have stopped", "warning", unreachable("shop", { error: "NODE_NOT_REGISTERED" }), /shop have stopped/],
    [
      "have stopped with their epmd",
      "warning",
      unreachable("shop", { error: "EPMD_UNREACHABLE", systemError: "ECONNREFUSED" }),
      /shop have stopped/,
    ],
  ] as const)("shows if the calling nodes %s", async (_, level, edit, named) => {
    await using scene = await startScene();
    scene.edit = edit;
    scene.expectShown(level, named, /shop cannot call api:f0/);
  });

  it("shows although discovery has found another bridge there, which still answers", async () => {
    await using scene = await startHealthy();
    await scene.clusters.raw("shop", "other_bridge", { flags: BRIDGE_FLAGS });
    await scene.clusters.node("shop1").close();
    await scene.during(6);

    expect(scene.status().bridge.clusters[0].connected).toMatchObject([{ node: "other_bridge@shop" }]);
    scene.expectShown("warning", /connected to no node of shop/, /shop cannot call api:f0/);
    expect(scene.screens().top).toContain("shop 0 nodes");
    expect(scene.screens()["status of a pool"]).toContain("shop 0,");

    const metrics = new Metrics();
    const text = await metrics.collect(scene.status(), { ready: true, state: "running", reasons: [] });
    metrics.close();
    expect(text).toContain('isthmus_cluster_connections{cluster="shop",kind="hidden"} 0');
    expect(text).not.toContain("other_bridge");
    expect(text).toMatch(/^isthmus_route_served\{from="shop".* 0$/m);
  });

  it("is one entry that leads with the reason, and lists all that depends on it", async () => {
    const routes = [...FUNCTIONS, { ...FUNCTIONS[0], from: "partner", position: 1 }];
    await using scene = await startBroadcasting(PUB_SUB, { routes });
    await closeBilling(scene);
    scene.edit = unreachable("billing", {
      error: "HANDSHAKE_COOKIE_REJECTED",
      reason: "The cookies differ.",
    });
    await scene.during(6, () => scene.call(0));

    scene.expectShown(
      "outage",
      /billing refuse the bridge's cookie/,
      /shop cannot call api:f0\/0 and 2 more/,
    );
    expect(scene.overview().problems).toMatchObject([
      {
        affected: [
          "shop cannot call api:f0/0 and 2 more in billing.",
          "partner cannot call api:f0/0 in billing.",
          "No message to Shop.PubSub crosses from shop to billing.",
          "12 calls from shop to billing failed in the last 5 minutes.",
        ],
      },
    ]);
  });

  it("has ended once its nodes are back, even before anybody has called again", async () => {
    await using scene = await startHealthy();
    await closeBilling(scene);
    await scene.during(10, () => scene.call(0));
    for (const at of [0, 1, 2]) await scene.restart(at);
    await scene.during(11);
    scene.expectCalm();
    expect(scene.status().problems).toEqual([]);
    expect(scene.overview().ended.map(({ code }) => code)).toContain("cluster_unreachable");

    await scene.pass(300_000);
    expect(scene.overview().ended).toEqual([]);
  });

  it("is only a warning if it is a standby", async () => {
    const standby = { ...FUNCTIONS[0], to: "partner", nodes: ["partner*"], position: 1, priority: 1 };
    await using scene = await startHealthy({ routes: [...FUNCTIONS, standby] });
    await scene.clusters.node("partner1").close();
    await scene.during(1);
    scene.expectShown("warning", /no node of partner/, /Another route or bridge takes/);
    expect(scene.overview().problems).toMatchObject([{ code: "standby_unreachable" }]);
  });

  it("is no standby if the policy keeps callers from the other route", async () => {
    const other = { ...FUNCTIONS[0], to: "partner", nodes: ["partner*"], position: 1, weight: 1 };
    const policy = [{ action: "deny", from: ["shop"], to: ["billing"], fromNodes: ["shop1*"] }];
    await using scene = await startScene({ routes: [{ ...FUNCTIONS[0], weight: 1 }, other], policy });
    await scene.clusters.node("partner1").close();
    await scene.during(6);
    await scene.during(1, () => scene.call(0));
    scene.expectShown("outage", /no node of partner/);
    expect(scene.screens().status).not.toContain("Another route");
  });

  it("is only a warning for a held bridge", async () => {
    await using scene = await startHealthy();
    await closeBilling(scene);
    const clusters = [
      { cluster: "shop", others: ["b@h"], holds: ["cannot serve api:f0/0 to shop, although b@h can"] },
    ];
    scene.edit = (bridge) => ({ ...bridge, pool: { name: "default", size: 2, held: true, clusters } });
    expect(scene.overview().problems.map(({ level }) => level)).toEqual(["warning", "warning"]);
    for (const text of Object.values(scene.screens())) expect(text).toMatch(/is held.*although b@h can/);
  });
});

describe("a condition", () => {
  const REFUSED = [{ peer: "web@h", address: "10.0.0.7", count: 5 }];
  const TRUNK = { peer: "south", link: "shop billing", state: "suspended" };
  const MIRROR = { from: "shop", node: "billing2@billing", error: "MIRROR_LIMIT" };

  it.each([
    [
      "a wrong cookie",
      changed("shop", () => ({ wrongCookies: REFUSED })),
      /wrong cookie.*web@h from 10.0.0.7/,
    ],
    [
      "a client that reads too slowly",
      changed("shop", ({ connected }) => ({ connected: [{ ...connected[0], behind: true }] })),
      /lose events.*shop1@shop/,
    ],
    [
      "a dead name server",
      changed("shop", () => ({ topologies: [{ topology: "dns", nodes: [], discoveryError: "DNS_FAILED" }] })),
      /cannot discover.*DNS_FAILED/,
    ],
    ["a suspended trunk", (bridge) => ({ ...bridge, sites: [TRUNK] }), /trunk to south .* is suspended/],
    [
      "a node without its mirror",
      (bridge) => ({ ...bridge, unmirrored: [MIRROR] }),
      /no mirror \(MIRROR_LIMIT/,
    ],
  ])("is a warning: %s", async (_, edit, named) => {
    await using scene = await startScene();
    await scene.during(5);
    scene.edit = edit;
    scene.expectShown("warning", named);
  });

  it("of merged clusters comes before every outage", async () => {
    await using scene = await startHealthy();
    await closeBilling(scene);
    const direct = { cluster: "shop", node: "shop1@shop", to: "partner", peer: "partner1@partner" };
    scene.edit = (bridge) => ({ ...bridge, directConnections: [direct] });
    scene.expectShown("outage", /partner and shop have merged.*no node of billing/);
    expect(scene.screens()["status of a pool"]).not.toContain("The boundary is strict");
  });
});

describe("a route without a node", () => {
  it("is an outage if its name is a pattern, before anybody calls it", async () => {
    const workers = { from: "shop", to: "billing", name: "worker_*", nodes: ["jobs*"] };
    await using scene = await startScene({ routes: [...FUNCTIONS, workers] });
    await scene.during(6);
    scene.expectShown("outage", /No connected node of billing matches/, /worker_\*/);
  });

  it("is only a warning if the route that stands in has a node that is still starting", async () => {
    const first = { ...FUNCTIONS[0], to: "partner", nodes: ["nobody*"], priority: 0 };
    await using scene = await startScene({ routes: [first, { ...FUNCTIONS[0], position: 1, priority: 1 }] });
    const starting = (target) => ({
      ...target,
      nodes: target.nodes.map((one) => ({ ...one, state: "starting" })),
    });
    scene.edit = (bridge) => ({ ...bridge, targets: bridge.targets.map(starting) });
    await scene.during(6);
    scene.expectShown("warning", /Another route or bridge takes these calls/);
    const routes = new RouteRates().next(scene.overview(), 0);
    expect(routes.find(({ to }) => to === "billing")!.nodes.map(({ isWorking }) => isWorking)).toContain(
      true,
    );
  });
});
