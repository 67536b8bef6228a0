// Each node has a row of facts, and a bad connection is one warning.
import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { LostBridges } from "../../../bridge/src/pool/lost-bridges.ts";
import { OK, raises } from "../../../bridge/test/balancing/service.ts";
import { isSerious } from "../../console/words.js";
import { describeStatus, listProblems } from "../admin/views.ts";
import { changed, type Scene, startScene } from "./scene.ts";

const READY = { ready: true, reasons: [] };
const statusOf = (scene: Scene): string => describeStatus(scene.status(), READY);
const factsOf = (scene: Scene, name: string) =>
  scene
    .status()
    .bridge.clusters.flatMap(({ connections }) => connections)
    .find(({ node }) => node.startsWith(`${name}@`));
const withFacts = (id: string, facts: object) =>
  changed(id, ({ connections }) => ({ connections: connections.map((one) => ({ ...one, ...facts })) }));

async function passMinutes(scene: Scene, minutes: number): Promise<void> {
  for (let i = 0; i < 30 * minutes; i++) await scene.pass(2000);
}

describe("the row of a node", () => {
  it("has its age, its round trip and its backlog", async () => {
    await using scene = await startScene({ silentAfterMs: 2000 });
    await scene.during(12);
    expect(factsOf(scene, "shop1")).toMatchObject({ connectedSeconds: 12, waitingBytes: 0, lostLastHour: 0 });
    expect(statusOf(scene)).toMatch(
      /connected +shop1@shop \(hidden\) for 12s, round trip \d+ ms, 0 B waiting, no losses/,
    );
  });

  it("stays for an hour after the node was lost", async () => {
    await using scene = await startScene();
    await scene.clusters.node("billing2").close();
    await passMinutes(scene, 59);
    expect(statusOf(scene)).toMatch(
      /lost +billing2@billing, in the last hour lost once, 5\d min ago \(closed\)/,
    );
    expect(await scene.metrics()).toContain(
      'isthmus_connections_lost_total{cluster="billing",reason="closed"} 1',
    );

    await passMinutes(scene, 2);
    expect(statusOf(scene)).not.toContain("billing2@billing, in");
  });

  it("comes first among sixty if it is unusual, while the others are folded", async () => {
    await using scene = await startScene();
    for (let i = 2; i <= 60; i++) await scene.clusters.start(`shop${i}@shop`);
    scene.edit = changed("shop", ({ connections }) => ({
      connections: connections.map((one) => ({ ...one, roundTripMs: one.node === "shop57@shop" ? 400 : 1 })),
    }));
    const rows = statusOf(scene)
      .split(/^cluster \w+\n/m)[1]!
      .trimEnd()
      .split("\n")
      .slice(1);
    expect(rows[0]).toMatch(/shop57@shop .*round trip 400 ms/);
    expect(rows.slice(20)).toEqual([
      expect.stringContaining("and 40 more nodes, with round trips of up to 1.0 ms"),
    ]);
  });
});

describe("a bad connection", () => {
  it("is a node that was lost three times in five minutes, until those have passed", async () => {
    await using scene = await startScene();
    scene.discover("billing");
    for (let losses = 0; losses < 3; losses++) {
      await scene.during(6);
      scene.expectCalm();
      await scene.restart(1);
    }
    await scene.during(6);
    scene.expectShown("warning", /keeps losing billing1@billing/, /lost 3 times, last \d+ s ago \(closed\)/);
    expect(await scene.metrics()).toMatch(
      /^isthmus_connection_bad\{.*node="billing1@billing",reason="lost"\} 1/m,
    );

    await passMinutes(scene, 5);
    scene.expectCalm();
    expect(factsOf(scene, "billing1").lostLastHour).toBe(3);
  });

  it.each(["an undiscovered node", "a client"])("is never %s", async (peer) => {
    await using scene = await startScene();
    if (peer === "a client") {
      scene.discover("billing");
      scene.clusters.bridge.router("billing").hasClients = true;
    }
    for (let losses = 0; losses < 4; losses++) await scene.restart(1);
    await scene.during(6);
    scene.expectCalm();
    expect(factsOf(scene, "billing1").lostLastHour).toBe(4);
  });

  it("is not a node that reloads or discovery have removed and added again", async () => {
    await using scene = await startScene();
    for (let losses = 0; losses < 3; losses++) await scene.restart(1);
    scene.discover("billing");
    await scene.restart(1);
    await scene.during(6);
    scene.expectCalm();
    expect(factsOf(scene, "billing1")).toMatchObject({ isDiscovered: true, lostLastHour: 4 });
  });

  it("is a node that was cut off for not reading, even once", async () => {
    await using scene = await startScene();
    scene.discover("billing");
    await scene.during(2);
    scene.clusters.bridge
      .node("billing")
      .connection(atom("billing1@billing"))
      .close({ code: "PEER_STALLED" });
    await scene.during(6);
    scene.expectShown("warning", /cut off billing1@billing for not reading/);
  });

  it("is a node whose round trips have been slow for 15 seconds, unless the bridge lacks CPU time", async () => {
    await using scene = await startScene();
    scene.discover("shop");
    scene.edit = withFacts("shop", { slowSeconds: 14, roundTripMs: 4000 });
    await scene.during(6);
    scene.expectCalm();

    scene.edit = withFacts("shop", { slowSeconds: 15, roundTripMs: 4000 });
    await scene.during(6);
    scene.expectShown("warning", /connection to shop1@shop is slow/, /round trip of 4.0 s/);

    const status = scene.status();
    const starved = { ...status, recent: { ...status.recent, delayMs: 900 }, readiness: READY };
    expect(listProblems([starved]).map(({ code }) => code)).toEqual(["bridge_busy"]);
  });

  it("is one entry for many nodes", async () => {
    await using scene = await startScene();
    for (let i = 2; i <= 8; i++) await scene.clusters.start(`shop${i}@shop`);
    scene.edit = withFacts("shop", { isDiscovered: true, slowSeconds: 20, roundTripMs: 4000 });
    await scene.during(6);
    expect(scene.overview().problems.filter(isSerious)).toMatchObject([
      { title: expect.stringMatching(/and 5 more is slow/) },
    ]);
  });

  it("is a pool from which three bridges have vanished in five minutes without announcing a stop", async () => {
    await using scene = await startScene();
    const lost = new LostBridges(scene.clock, () => undefined);
    const node = { bridges: new Map(), readings: { isSteady: () => true } };
    const comeAndGo = (name: string, isStopping: boolean) => {
      node.bridges.set(atom(name), { isStopping });
      lost.round([node]);
      node.bridges.clear();
      for (let round = 0; round < 10; round++) lost.round([node]);
    };
    scene.edit = (bridge) => {
      const facts = { others: [], lost: lost.names(), recentLosses: lost.recentLosses() };
      const clusters = ["shop", "billing"].map((cluster) => ({ cluster, ...facts }));
      return { ...bridge, pool: { name: "default", size: 1, evictions: 0, clusters } };
    };
    const titles = () => scene.overview().problems.map(({ title }) => title);

    for (const isStopping of [false, true, true, false]) comeAndGo("b@h", isStopping);
    expect(titles()).toEqual(["The pool has lost 1 bridge."]);
    comeAndGo("b@h", false);
    expect(titles()).toEqual(["The pool keeps losing bridges."]);
    await passMinutes(scene, 5);
    expect(titles()).toEqual(["The pool has lost 1 bridge."]);
  });
});

describe("a failure names its caller", () => {
  async function failFor(failing: readonly string[], callers: readonly string[], options = {}) {
    await using scene = await startScene(options);
    await scene.clusters.start("shop2@shop");
    for (let i = 0; i < 8; i++)
      for (const from of callers) {
        scene.work.fill(failing.includes(from) ? raises : () => OK);
        await scene.call(0, { from });
      }
    return scene.overview().problems[0]!.where;
  }

  it("if one of several causes all of it", async () => {
    expect(await failFor(["shop2"], ["shop1", "shop2"])).toMatch(/^from shop2@shop on billing/);
  });

  it("but not if several fail, or if no other node calls", async () => {
    expect(await failFor(["shop1", "shop2"], ["shop1", "shop2"])).toMatch(/^on billing/);
    expect(await failFor(["shop2"], ["shop2"])).toMatch(/^on billing/);
  });
});
