// A false alarm teaches people to look away. These scenes must show no outage and no warning at any moment,
// and their summary must state only what the bridge has seen.
import { describe, expect, it } from "vitest";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { RouteRates } from "../../console/routes.js";
import { stateOf } from "../../console/words.js";
import { changed, FUNCTIONS, type Scene, startScene } from "./scene.ts";

function calmlyDuring(scene: Scene, seconds: number, each: (at: number) => unknown): Promise<void> {
  return scene.during(seconds, (at) => {
    scene.expectCalm();
    return each(at);
  });
}

function expectEverywhere(scene: Scene, text: RegExp): void {
  for (const [view, screen] of Object.entries(scene.screens())) expect(screen, view).toMatch(text);
}

it("a night without calls is ready, and says since when the route has been silent", async () => {
  await using scene = await startScene();
  expectEverywhere(scene, /had no traffic/);

  scene.work.fill(scene.takes(250));
  await calmlyDuring(scene, 20, (at) => scene.call(at % 3));
  expectEverywhere(scene, /had (40|80) calls, and 100 % succeeded. The slowest route is api .* 250 ms/);
  expect(scene.screens().status).not.toContain("silent");

  for (let i = 0; i < 20; i++) await scene.pass(5000);
  expectEverywhere(scene, /had no traffic. api \(shop to billing\) was busy, and has been silent since/);
  expect(scene.screens()["status of a pool"]).toContain("In the last minute, the 2 bridges had");
  expect(stateOf(scene.overview())).toEqual({ colour: "good", text: "Ready" });

  await scene.during(1, () => scene.call(0));
  expect(scene.screens().status).not.toContain("silent");
});

describe("no alarm comes from", () => {
  it.each([
    ["a function that is always slow", 0],
    ["long polls, half of which are answered at once", 0.5],
    ["long polls, most of which are answered at once", 0.8],
  ])("%s", async (_, quickShare) => {
    await using scene = await startScene();
    scene.work.fill((i) => (i > 0 || scene.random() < quickShare ? OK : scene.takes(15_000)()));
    await calmlyDuring(scene, 60, (at) => scene.call(at % 4 === 3 ? 1 : 0, { timeoutMs: 60_000 }));
    expectEverywhere(scene, /The slowest route is api/);
  });

  it.each([
    ["in turn", (_: Scene, at: number) => at % 4 < 3],
    ["at random", (scene: Scene, at: number) => at > 0 && scene.random() < 0.75],
  ])("a search box that cancels three of four calls %s", async (_, isCancelled) => {
    await using scene = await startScene();
    scene.work.fill(scene.takes(400));
    await calmlyDuring(scene, 60, (at) => scene.call(0, { timeoutMs: isCancelled(scene, at) ? 100 : 5000 }));
    expect(scene.overview().problems).toMatchObject([{ level: "notice", code: "calls_cancelled" }]);
    expectEverywhere(scene, /calls, and 2[\d.]+ % succeeded. Callers cancelled \d+ of them/);
  });

  it("cancelled calls, although a route's row does not count them as successes", async () => {
    await using scene = await startScene();
    scene.work.fill(scene.takes(250));
    await calmlyDuring(scene, 4, () => scene.call(0));
    const rates = new RouteRates();
    rates.next(scene.overview(), 0);

    scene.work.fill(scene.takes(400));
    await calmlyDuring(scene, 8, (at) => scene.call(0, { timeoutMs: at % 4 < 3 ? 100 : 5000 }));
    const [{ figures }] = rates.next(scene.overview(), 8000);
    expect(figures).toMatchObject({ calls: 2, failures: 0, success: 0.25 });
  });

  it("clients that scale to zero, even if they serve a name", async () => {
    const renderer = { from: "shop", to: "partner", name: "renderer", nodes: ["partner*"] };
    await using scene = await startScene({ routes: [renderer, ...routesOf(1, { from: "partner" })] });
    scene.edit = changed("partner", () => ({ clients: true, port: 9100 }));
    await scene.clusters.node("partner1").close();
    await calmlyDuring(scene, 10, () => undefined);
  });

  it("long polls under a pattern whose other functions are fast, but not called at night", async () => {
    await using scene = await startScene({ routes: [{ ...FUNCTIONS[0], function: "api:*" }] });
    await scene.during(10, () => scene.call(0));
    scene.work.fill(hangs);
    await calmlyDuring(scene, 30, (at) => at < 8 && scene.call(0, { timeoutMs: 600_000 }));
  });

  it("a rolling deployment", async () => {
    await using scene = await startScene();
    for (const node of [0, 1, 2]) {
      await calmlyDuring(scene, 3, () => scene.call(0));
      await scene.restart(node);
    }
    await calmlyDuring(scene, 3, () => scene.call(0));
  });

  it("a single stall of the bridge", async () => {
    await using scene = await startScene();
    scene.clock.stall(8000);
    await calmlyDuring(scene, 2, () => scene.call(0));
  });
});

describe("a problem is not listed as ended", () => {
  it("if its calls have merely stopped", async () => {
    await using scene = await startScene();
    await scene.during(2);
    scene.work.fill(raises);
    await scene.during(5, () => scene.call(0));
    for (let i = 0; i < 58; i++) await scene.pass(5000);
    scene.expectShown("outage", /api:f0\/0/);

    for (let i = 0; i < 4; i++) await scene.pass(5000);
    expect(scene.overview()).toMatchObject({ problems: [], ended: [] });
  });

  it("if its rare failures expire one by one", async () => {
    await using scene = await startScene();
    await scene.during(2);
    scene.work.fill(raises);
    await scene.during(50, (at) => at % 20 === 0 && scene.call(0));
    scene.expectShown("outage", /api:f0\/0/);

    for (let i = 0; i < 62; i++) await scene.pass(5000);
    expect(scene.overview().ended).toEqual([]);
  });

  it("if the bridge has started with it", async () => {
    await using scene = await startScene();
    scene.edit = changed("shop", () => ({ connected: [] }));
    await scene.during(20);
    scene.expectShown("warning", /no node of shop/);

    scene.edit = (bridge) => bridge;
    await scene.during(6);
    expect(scene.overview()).toMatchObject({ problems: [], ended: [] });
  });

  it("beyond the latest twenty", async () => {
    await using scene = await startScene();
    await scene.during(2);
    const leftOut = Array.from({ length: 15 }, (_, at) => ({ from: "billing", node: `node${at}@h` }));
    for (const to of ["shop", "partner"]) {
      const pool = { clusters: [], leftOut: leftOut.map((one) => ({ ...one, to, node: to + one.node })) };
      scene.edit = (bridge) => ({ ...bridge, pool });
      await scene.during(5);
    }
    scene.edit = (bridge) => bridge;
    await scene.during(5);
    expect(scene.status().recent.ended).toHaveLength(20);
  });
});
