// The views blame those who are at fault, for as long as they are, and their figures and times are right.
import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { RouteRates } from "../../console/routes.js";
import { search } from "../../console/search.js";
import { isSerious, modulesOf } from "../../console/words.js";
import { changed, dialing, type Scene, startScene } from "./scene.ts";

const serious = (scene: Scene) => scene.overview().problems.filter(isSerious);
const READY = routesOf(1, { balance: "round_robin", ready: "ready" });
const GONE = { error: "NODE_NOT_REGISTERED", reason: "Check the `name`." };

/** The rows of a console that has looked before and after `work`. */
async function routesAfter(scene: Scene, work: () => Promise<unknown>, rates = new RouteRates()) {
  rates.next(scene.overview(), scene.clock.now());
  await work();
  return rates.next(scene.overview(), scene.clock.now());
}

describe("blame", { timeout: 60_000 }, () => {
  it("counts calls that nothing exports in the summary", async () => {
    await using scene = await startScene();
    await scene.during(6, (at) => scene.call(at % 4 === 0 ? 0 : 99));
    for (const text of Object.values(scene.screens()))
      expect(text).toMatch(/had (12|24) calls, and 25 % succeeded/);
  });

  it("stops naming a node that was repaired", async () => {
    await using scene = await startScene();
    scene.work.fill(raises, 0, 2);
    await scene.during(20, () => [0, 0, 0].map(() => scene.call(0)));
    expect(scene.status().bridge.causes[0].nodes).toEqual(["billing0@billing", "billing1@billing"]);
    scene.work[0] = () => OK;
    await scene.during(20, () => [0, 0, 0].map(() => scene.call(0)));
    expect(scene.status().bridge.causes[0].nodes).toEqual(["billing1@billing"]);
  });

  it("does not bring back old timeouts when their node fails in another way", async () => {
    await using scene = await startScene();
    scene.work[0] = hangs;
    await scene.during(3, () => scene.call(0));
    scene.work[0] = () => OK;
    await scene.during(60, () => scene.call(0));
    scene.work[0] = raises;
    await scene.during(20, () => [1, 1, 1].map(scene.call));
    expect(serious(scene).map(({ code }) => code)).toEqual(["node_failing", "calls_failed"]);
  });

  it("lists a burst of denials once, and keeps its beginning", async () => {
    await using scene = await startScene({
      routes: [{ from: "shop", to: "billing", name: "orders", nodes: ["billing0@billing"] }],
    });
    const orders = { name: "orders", node: scene.clusters.bridgeNode };
    const call = (request) =>
      scene.clusters
        .node("shop1")
        .call(orders, request)
        .catch(() => undefined);
    scene.clusters.node("billing0").serve("orders", { call: () => OK });
    await scene.during(12);
    await scene.during(1, () =>
      [1, 2, 3, 4].map(() => call(new Map([[atom("__struct__"), atom("unlisted")]]))),
    );
    const [{ since }] = serious(scene);
    await scene.during(6);
    expect(serious(scene)[0].since).toBe(since);

    await scene.during(30, () => call(1));
    expect(scene.overview()).toMatchObject({ problems: [{ level: "notice" }], ended: [] });
  });

  it("proposes a route for a denied name with spaces", async () => {
    await using scene = await startScene();
    const shop = scene.clusters.node("shop1");
    shop.send({ name: "my orders", node: scene.clusters.bridgeNode }, 1);
    void shop.processes.erpc
      .call(scene.clusters.bridgeNode, "Elixir.Billing.Api", "get it", [])
      .catch(String);
    await scene.during(1);
    const entries = scene
      .overview()
      .problems.map(({ entry }) => entry)
      .join();
    expect(entries).toContain('name: "my orders"');
    expect(entries).toContain(String.raw`function: "Billing.Api.\"get it\"/0"`);
  });
});

describe("a node that discovery still lists", { timeout: 60_000 }, () => {
  async function withoutFirstNode(givesUpName: boolean): Promise<Scene> {
    const scene = await startScene({ routes: READY });
    scene.discover("billing");
    const names = [0, 1, 2].map((at) => scene.clusters.node(`billing${at}`).spawn({ name: "ready" }));
    await scene.during(12);
    if (givesUpName) names[0]!.exit();
    await scene.pass(0);
    // A node in memory would stop its processes first.
    scene.clusters.node("billing0").disconnect(scene.clusters.bridge.router("billing").self.text);
    scene.edit = dialing("billing", { "billing0@billing": GONE });
    await scene.during(2);
    return scene;
  }

  it("is no problem for a minute if its ready name went first, but counts for its route", async () => {
    await using scene = await withoutFirstNode(true);
    scene.expectCalm();
    const [route] = await routesAfter(scene, () => scene.during(1));
    expect(route.nodes.map(({ state }) => state)).toEqual(["deploying", "up", "up"]);
    await scene.during(60);
    scene.expectShown("warning", /billing0@billing/, /Start it again/);
  });

  it("has crashed otherwise, which outlasts its listing and then ends", async () => {
    await using scene = await withoutFirstNode(false);
    scene.edit = (bridge) => bridge;
    scene.expectShown("warning", /billing0@billing went away without stopping/);
    await scene.during(70);
    scene.expectCalm();
    expect(scene.overview().ended).toMatchObject([{ code: "node_crashed" }]);
  });

  it.each([4, 20])(
    "has one entry, which begins with its crash, if it is back after %i s",
    async (seconds) => {
      await using scene = await withoutFirstNode(false);
      const crashedAt = Date.parse(scene.status().recent.readAt) - 2000;
      await scene.during(seconds - 2);
      await scene.restart(0);
      // Nodes in memory keep their creation, so the bridge would take this restart for a reconnection.
      scene.edit = changed("billing", ({ connections }) => ({
        connections: connections.map((facts) => ({
          ...facts,
          losses: facts.losses.map((loss) => ({ ...loss, lastState: "ready" })),
        })),
      }));
      await scene.during(6);

      const { problems, ended } = scene.overview();
      const entries = [...problems, ...ended].filter(({ title }) => title.includes("billing0"));
      expect(entries.map(({ since }) => Date.parse(since) - crashedAt)).toEqual([0]);
    },
  );
});

describe("figures", { timeout: 60_000 }, () => {
  it("give calls that all take 1.5 s that median and that 95th percentile", async () => {
    await using scene = await startScene();
    scene.work.fill(scene.takes(1500));
    const [{ figures }] = await routesAfter(scene, () => scene.during(8, () => scene.call(0)));
    expect([figures.median, figures.slowest]).toEqual([1500, 1500]);
  });

  it("stay with a route that moves in the file", async () => {
    const [one, other] = routesOf(2);
    await using scene = await startScene({ routes: [one, other] });
    const rates = new RouteRates();
    await routesAfter(scene, () => scene.during(4, () => scene.call(0)), rates);
    const routes = await routesAfter(
      scene,
      () => scene.clusters.bridge.reload({ routes: [other, one] }),
      rates,
    );
    expect(routes.map(({ name, history }) => [name, history[0]])).toEqual([
      ["api:f1/0", 0],
      ["api:f0/0", 2],
    ]);
  });
});

it.each([
  ["Billing.Api:charge", "Billing.Api.charge/1"],
  ["'Elixir.Billing.Api':charge/1", "Billing.Api.charge/1"],
  ['Billing.Api."get it"', "Billing.Api.get it/0"],
  [":ledger.post", "ledger:post/2"],
  ["Stock.Api.reserve/2", "Stock.Api.*"],
  ["reserve", "Stock.Api.*"],
  ["charge", "Billing.Api.charge/1"],
  ["Billing.Api.refund", ""],
])("a search for %s finds %j", (filter, expected) => {
  const names = ["Billing.Api.charge/1", "Billing.Api.get it/0", "ledger:post/2", "Stock.Api.*"];
  const routes = names.map((name) => ({ from: "shop", to: "billing", functions: [{ name }] }));
  expect(
    search(routes, filter)
      .map(({ found }) => found[0].name)
      .join(),
  ).toBe(expected);
});

it("a function's dots and colons make no module", () => {
  const names = ['Billing.Api."a.b:c"/1', "Billing.Api.a.b:c/1", "ledger:'x.y'/0", "Stock.Api.*", "orders"];
  expect(modulesOf(names)).toEqual(["Billing.Api", "ledger", "Stock.Api", "orders"]);
});
