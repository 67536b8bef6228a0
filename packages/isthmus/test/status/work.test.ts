// What the views say about casts that run for long or come in a burst, and about when problems began.
import { describe, expect, it } from "vitest";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { RouteRates } from "../../console/routes.js";
import { changed, type Scene, startScene, unreachable, WRONG_COOKIE } from "./scene.ts";

const FULL_TRUST = { pairs: [{ clusters: ["shop", "billing"], trust: "full" }] };

async function castMany(scene: Scene, count: number): Promise<void> {
  for (let i = 0; i < count; i++) scene.cast(0);
  await scene.during(1);
}

describe("casts that run for minutes", () => {
  it("are in each view, and their route is not silent until they have ended", async () => {
    await using scene = await startScene();
    scene.work.fill(scene.takes(100_000));
    await castMany(scene, 50);
    await scene.during(80);

    const screens = scene.screens();
    for (const view of ["console", "status", "top"]) expect(screens[view]).toContain("50 casts are running.");
    expect(screens["status of a pool"]).toContain("100 casts are running.");
    expect(screens.top).toMatch(/failed\/s p95 casts shop -> billing api [–\d ]+ 50/);
    expect(Object.values(screens).join()).not.toMatch(/silent|no traffic/);
    expect(await scene.metrics()).toMatch(/^isthmus_casts_running\{.*api:f0.*\} 50$/m);
  });

  it("have no figure under full trust, and their route is not called silent either", async () => {
    await using scene = await startScene(FULL_TRUST);
    scene.work.fill(hangs);
    await castMany(scene, 50);
    await scene.during(30);

    expect(scene.screens().console).toContain("50 one-way messages crossed.");
    expect(Object.values(scene.screens()).join()).not.toMatch(/silent|casts/);
    expect(await scene.metrics()).not.toMatch(/isthmus_casts_(running|total)/);
  });
});

it("a cast on a Node.js node is never called a success, because a failure there ends in the same way", async () => {
  await using scene = await startScene();
  scene.work.fill(() => OK);
  await castMany(scene, 10);
  expect(scene.status().bridge.traffic[0].casts).toEqual({ running: 0, finished: 0, crashed: 0 });
});

describe("a burst beyond max_running", () => {
  const routes = routesOf(2, { position: 0, balance: "round_robin", maxRunning: 5 });

  it("stops being an outage once the route has room, and does not count among the calls", async () => {
    await using scene = await startScene({ routes });
    await scene.call(1);
    scene.work.fill(scene.takes(3000));
    await castMany(scene, 100);
    scene.expectShown("outage", /is at its max_running/);
    expect(scene.screens().console).toContain(
      "1 call, and 100 % succeeded. 15 one-way messages crossed, and 85 were refused.",
    );

    await scene.during(16);
    scene.expectCalm();
    expect(scene.screens().console).toContain("was at its max_running");
  });

  it("stays one while its functions still fill the route", async () => {
    await using scene = await startScene({ routes });
    scene.work.fill(hangs);
    await castMany(scene, 100);
    await scene.during(30);
    scene.expectShown("outage", /is at its max_running/);
  });
});

it.each([6, 9, 12.5])(
  "an outage that begins after %f s is dated then, whenever the samples are",
  async (at) => {
    await using scene = await startScene();
    await scene.during(at);
    const beganAt = Date.parse(scene.status().recent.readAt);
    scene.work.fill(raises);

    for (const seconds of [3, 10]) {
      await scene.during(seconds, () => scene.call(0));
      const lateMs = Date.parse(scene.overview().problems[0].since) - beganAt;
      expect(lateMs).toBeGreaterThanOrEqual(0);
      expect(lateMs).toBeLessThan(1000);
    }
  },
);

it("a success that a sample has seen is taken back, although no later call makes up for it", async () => {
  await using scene = await startScene();
  await Promise.all([scene.call(0), scene.call(0)]);
  await scene.during(6);

  // This is what a demonitor does that comes after its result.
  scene.clusters.bridge.router("shop").routes.served()[0].target.calls.takeBackSuccess();
  for (const seconds of [0, 6]) {
    await scene.during(seconds);
    expect(scene.screens().console).toContain("had 2 calls, and 50 % succeeded");
  }
  expect(await scene.metrics()).toMatch(/^isthmus_function_calls_total\{.*api:f0.*"success"\} 2$/m);
});

it("two routes of one module have different names", async () => {
  const routes = routesOf(4).map((route, at) => ({ ...route, position: at >> 1 }));
  await using scene = await startScene({ routes });
  scene.work.fill((i) => (i === 2 ? scene.takes(500)() : OK));
  await scene.during(2, (at) => scene.call(at));

  const names = new RouteRates().next(scene.overview(), 0).map(({ name }) => name);
  expect(names).toEqual(["api:f0/0 and 1 more", "api:f2/0 and 1 more"]);
  expect(scene.screens().console).toContain("The slowest route is api:f2/0 and 1 more");
});

it.each([
  [0, /The site south reaches no node of billing/],
  [2, /The site south does not serve a route to billing/],
])("a route that a site with %i nodes does not list names that site", async (nodesAtSite, title) => {
  await using scene = await startScene();
  const remote = changed("billing", () => ({ site: "south", nodesAtSite, port: undefined }));
  const unlisted = (target) => ({ ...target, nodes: [{ ...target.nodes[0], state: "missing" }] });
  scene.edit = (bridge) => ({ ...remote(bridge), targets: bridge.targets.map(unlisted) });
  await scene.during(6);
  scene.expectShown("outage", title);
});

it("the share of successes is back a minute after a calling cluster is", async () => {
  await using scene = await startScene();
  await scene.during(5, () => scene.call(0));
  scene.edit = unreachable("shop", WRONG_COOKIE);
  await scene.during(6);
  scene.edit = (bridge) => bridge;

  await scene.during(50, () => scene.call(0));
  expect(scene.screens().console).toMatch(/had \d+ calls\. The share of successes is unknown/);
  await scene.during(15, () => scene.call(0));
  expect(scene.screens().console).toMatch(/had \d+ calls, and 100 % succeeded\.$/);
});
