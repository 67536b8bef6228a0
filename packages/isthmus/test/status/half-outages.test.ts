// Half an outage looks like an outage, and a clean deployment looks like nothing.
import { describe, expect, it } from "vitest";
import { OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { nodesOf } from "../../console/nodes.js";
import { POOL } from "../admin/play.ts";
import { describeStatus, listProblems } from "../admin/views.ts";
import {
  absent,
  changed,
  DNS_FAILS,
  dialing,
  NO_HOST,
  NO_RECORDS,
  type Scene,
  startScene,
  WRONG_COOKIE,
} from "./scene.ts";

const READY = { ready: true, reasons: [] };
const levelsOf = (scene: Scene) => scene.overview().problems.map(({ level, code }) => `${level} ${code}`);
const inPool = (scene: Scene, url: string, pool = POOL) => {
  const status = scene.status();
  return { ...status, bridge: { ...status.bridge, pool }, url, readiness: READY };
};

describe("a node that is locked out", () => {
  it.each([
    [WRONG_COOKIE, /wrong cookie locks out shop2@shop/],
    [{ error: "TLS_CERT_UNTRUSTED" }, /TLS error locks out shop2@shop/],
    [{ error: "HANDSHAKE_PEER_SPEAKS_TLS" }, /TLS error locks out shop2@shop/],
  ])("is an outage: %j", async (failure, title) => {
    await using scene = await startScene();
    scene.edit = dialing("shop", { "shop2@shop": failure });
    scene.expectShown("outage", title, /All calls from it fail/);
    expect(levelsOf(scene)).toEqual(["outage caller_locked_out"]);
  });

  it.each([
    ["has stopped", dialing("shop", { "shop2@shop": { error: "NODE_NOT_REGISTERED" } })],
    [
      "has closed its TLS port",
      dialing("shop", { "shop2@shop": { error: "TLS_CLOSED", systemError: "ECONNREFUSED" } }),
    ],
    ["only serves", dialing("billing", { "billing3@billing": WRONG_COOKIE })],
    ...["local-epmd", "erlang-hosts", "gossip", undefined].map((strategy) => [
      `was found by ${strategy ?? "its peers"}`,
      dialing("shop", { "shop2@shop": WRONG_COOKIE }, { strategy }),
    ]),
  ])("is only a warning if it %s", async (_, edit) => {
    await using scene = await startScene();
    scene.edit = edit;
    expect(levelsOf(scene)).toEqual(["warning node_missing"]);
    expect(await scene.metrics()).not.toMatch(/^isthmus_caller_locked_out.* 1$/m);
  });

  it("is only a warning if another bridge of the same pool reaches it", async () => {
    await using refused = await startScene();
    await using reaching = await startScene();
    refused.edit = dialing("shop", { "shop2@shop": WRONG_COOKIE });
    await reaching.clusters.start("shop2@shop");
    const levelWith = (...others) => listProblems([inPool(refused, "a"), ...others])[0];

    expect(levelWith()).toMatchObject({
      level: "outage",
      details: [expect.stringContaining("unless another"), expect.any(String)],
    });
    expect(levelWith(inPool(reaching, "b"))).toMatchObject({ level: "warning", bridges: ["a"] });
    expect(levelWith(inPool(reaching, "b", { ...POOL, name: "other" })).level).toBe("outage");
  });
});

describe("a node that has left", () => {
  const NODE = "billing2@billing";
  const unlisted = (failure: object = NO_HOST) =>
    dialing("billing", { [NODE]: failure }, { unlisted: [NODE] });
  const missing = async (scene: Scene) =>
    /"billing",topology="discovery",connected="false"\} (\d+)/.exec(await scene.metrics())![1];

  async function startLeft(restarts = 0): Promise<Scene> {
    const scene = await startScene();
    scene.discover("billing");
    for (let i = 0; i < restarts; i++) await scene.restart(2);
    await scene.clusters.node("billing2").close();
    await scene.pass(0);
    return scene;
  }

  it.each([0, 1])("keeps its row and is no problem, after %i earlier restarts", async (restarts) => {
    await using scene = await startLeft(restarts);
    scene.edit = unlisted();
    expect(levelsOf(scene)).toEqual([]);
    expect(await missing(scene)).toBe("0");
    expect(describeStatus(scene.status(), READY)).toMatch(/lost +billing2@billing, in the last hour lost/);
    expect(nodesOf(scene.status().bridge.clusters.find(({ id }) => id === "billing"))).toHaveLength(2);
  });

  const timedOut = changed("billing", ({ connections }) => ({
    connections: connections.map((one) => ({ ...one, losses: [{ reason: "timeout", secondsAgo: 1 }] })),
  }));
  const alsoInHosts = changed("billing", ({ topologies }) => ({
    topologies: [...topologies, { ...topologies[0], topology: "hosts", unlisted: undefined }],
  }));
  it.each([
    ["discovery still lists it", dialing("billing", { [NODE]: NO_HOST })],
    ["another topology lists it", (bridge) => alsoInHosts(unlisted()(bridge))],
    ["it has vanished without closing its connection", (bridge) => timedOut(unlisted()(bridge))],
    ["it is back with a wrong cookie", unlisted(WRONG_COOKIE)],
  ])("is a warning if %s", async (_, edit) => {
    await using scene = await startLeft();
    scene.edit = edit;
    expect(levelsOf(scene)).toEqual(["warning node_missing"]);
    expect(await missing(scene)).toBe("1");
  });

  it("still shows in a crash loop", async () => {
    await using scene = await startLeft(2);
    scene.edit = unlisted();
    scene.expectShown("warning", /keeps losing billing2@billing/);
    expect(await missing(scene)).toBe("1");
  });

  it("still shows if its whole cluster has gone", async () => {
    await using scene = await startLeft();
    for (const node of ["billing0", "billing1"]) await scene.clusters.node(node).close();
    await scene.during(6);
    scene.edit = absent("billing", { [NODE]: NO_HOST }, { unlisted: [NODE] });
    scene.expectShown("outage", /Connections to billing time out/);
    expect(scene.overview().problems[0].details[0]).toContain(NODE);
  });
});

describe("a share of failures", () => {
  /** Makes 20 calls a second, of which this share fails. @returns the level after each second */
  async function levelsDuring(scene: Scene, seconds: number, share: number): Promise<string[]> {
    let calls = 0;
    scene.work.fill(() => (Math.floor(++calls * share) > Math.floor((calls - 1) * share) ? raises() : OK));
    const levels = [];
    for (let second = 0; second < seconds; second++) {
      await Promise.all(Array.from({ length: 20 }, () => scene.call(0)));
      await scene.pass(1000);
      levels.push(scene.overview().problems[0]?.level);
    }
    return levels;
  }

  it("is an outage from 42 % on, and stays one a little below that", { tags: ["long"] }, async () => {
    await using scene = await startScene({ routes: routesOf(1) });
    expect(new Set(await levelsDuring(scene, 20, 0.39))).toEqual(new Set(["warning"]));
    expect((await levelsDuring(scene, 20, 0.45)).at(-1)).toBe("outage");
    expect(new Set(await levelsDuring(scene, 20, 0.39))).toEqual(new Set(["outage"]));
    expect((await levelsDuring(scene, 40, 0.3)).at(-1)).toBe("warning");
  });

  it.each([
    [0.9, "outage"],
    [0.7, "warning"],
  ])("of %d on one bridge of two is the pool's %s", async (share, level) => {
    await using broken = await startScene({ routes: routesOf(1) });
    await using working = await startScene({ routes: routesOf(1) });
    await levelsDuring(broken, 3, share);
    await levelsDuring(working, 3, 0);
    expect(listProblems([inPool(broken, "a"), inPool(working, "b")])[0].level).toBe(level);
  });
});

describe("the headline of a cluster that is away", () => {
  const OLD = { "old@10.0.0.1": NO_HOST };
  it.each([
    ["billing", OLD, DNS_FAILS, "outage", /Discovery fails for billing/],
    ["billing", { "old@10.0.0.1": { error: "NODE_NOT_REGISTERED" } }, DNS_FAILS, "outage", /Discovery fails/],
    ["billing", { "new@10.0.0.2": WRONG_COOKIE }, DNS_FAILS, "outage", /billing refuse the bridge's cookie/],
    ["billing", OLD, NO_RECORDS, "outage", /billing have stopped, or have no DNS records/],
    ["shop", OLD, NO_RECORDS, "warning", /shop have stopped, or have no DNS records/],
    ["shop", {}, NO_RECORDS, "warning", /shop have stopped, or have no DNS records/],
  ] as const)("names the cause: %s, %j, %j", async (id, nodes, topology, level, title) => {
    await using scene = await startScene();
    for (const { node } of scene.status().bridge.clusters.find((one) => one.id === id).connected)
      await scene.clusters.node(node.split("@")[0]).close();
    await scene.during(6);
    scene.edit = absent(id, nodes, topology);
    scene.expectShown(level, title);
    const isRefused = "new@10.0.0.2" in nodes;
    expect(scene.overview().problems[0].details[1]).toBe(
      isRefused ? WRONG_COOKIE.reason : topology.discoveryReason,
    );
  });
});

describe("a rate", () => {
  async function startLimited(): Promise<Scene> {
    const scene = await startScene({ routes: routesOf(1, { rate: { perSecond: 2, burst: 2 } }) });
    for (const node of ["shop2@shop", "shop3@shop"]) await scene.clusters.start(node);
    return scene;
  }
  /** @param counts how many calls each node makes every half second */
  const load = (scene: Scene, seconds: number, counts: readonly number[]) =>
    scene.during(seconds, () =>
      counts.map((count, at) =>
        Array.from({ length: count }, () => scene.call(0, { from: `shop${at + 1}` })),
      ),
    );

  it("names the node that floods it now, and not the one that did earlier", { tags: ["long"] }, async () => {
    await using scene = await startLimited();
    await load(scene, 10, [2, 60, 2]);
    scene.expectShown("warning", /shop2@shop sent 9\d % of what was recently refused/);
    await load(scene, 65, [2, 0, 6]);
    scene.expectShown("warning", /shop3@shop sent [78]\d %/);
  });

  it("names nobody if all nodes call alike", async () => {
    await using scene = await startLimited();
    await load(scene, 5, [6, 6, 6]);
    scene.expectShown("warning", /rate of \S+ Raise that limit/);
  });

  it("adds up the refusals of a pool", async () => {
    await using one = await startLimited();
    await using other = await startLimited();
    await load(one, 5, [6, 2, 0]);
    await load(other, 5, [0, 30, 2]);
    expect(listProblems([inPool(one, "a"), inPool(other, "b")])[0].details[0]).toMatch(
      /shop2@shop sent 8\d %/,
    );
  });
});

it("a pool does not present the few calls that have reached it as the size of an outage", async () => {
  await using scene = await startScene();
  for (const at of [0, 1, 2]) await scene.clusters.node(`billing${at}`).close();
  await scene.call(0);
  expect(listProblems([inPool(scene, "a")])[0].affected.at(-1)).toBe(
    "Calls from shop to billing have failed, and no bridge can count them all.",
  );
});
