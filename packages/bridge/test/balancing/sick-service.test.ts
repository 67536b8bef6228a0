// How the functions of a service avoid a sick node. bench/service.mjs has the same scenes with real nodes.
import { describe, expect, it } from "vitest";
import { declines, hangs, OK, raises, routesOf, startService } from "./service.ts";

/** Makes the first `count` functions fail on the second node. @returns how many other calls each node gets */
function breakFunctions(service, fail, count = 1) {
  const healthy = [0, 0, 0];
  for (const at of healthy.keys())
    service.work[at] = (i) => {
      if (i < count) return at === 1 ? fail() : OK;
      healthy[at]++;
      return service.takes(250)();
    };
  return healthy;
}

it("a stuck node gets few calls, and is named, although each function is rarely called", async () => {
  await using service = await startService(routesOf(100));
  service.work[1] = hangs;
  expect((await service.run(25))[1]).toBeLessThan(0.06);
  expect(service.logged("node failing")).toMatchObject([{ node: "billing1@billing" }]);
});

it("a node that returns errors soon gets few calls", async () => {
  await using service = await startService(routesOf(1));
  service.work[1] = declines;
  await service.run(5, { choose: () => 0 });
  expect((await service.run(5, { choose: () => 0 }))[1]).toBeLessThan(0.15);
});

describe("over many calls", { tags: ["long"] }, () => {
  it.each([
    ["returns errors", 1, declines],
    ["returns errors", 100, declines],
    ["raises", 1, raises],
    ["raises", 100, raises],
  ])("a node that %s is avoided until it recovers (%i functions)", async (_, count, sick) => {
    await using service = await startService(routesOf(count));
    const run = async (seconds) =>
      (await service.run(seconds, { choose: () => Math.floor(count * service.random()) }))[1];
    await run(5);

    service.work[1] = sick;
    await run(10);
    expect(await run(20)).toBeLessThan(0.1);

    service.work[1] = service.work[0];
    await run(50);
    expect(await run(10)).toBeGreaterThan(0.28);
  });

  it.each([0.05, 0.5, 0.95, 1])(
    "nodes that all decline %d of their calls share them evenly",
    async (share) => {
      await using service = await startService(routesOf(100));
      service.work.fill(() => (service.random() < share ? declines() : service.takes(250)()));
      for (const got of await service.run(60)) expect(got).toBeCloseTo(1 / 3, 1);
    },
  );

  it("ordinary errors do not push calls to a slow node", async () => {
    await using service = await startService(routesOf(100));
    const declining = (ms) => () =>
      service
        .takes(ms)()
        .then(() => (service.random() < 0.2 ? declines() : OK));
    service.work.splice(0, 3, declining(250), declining(2500), declining(250));
    expect((await service.run(60))[1]).toBeLessThan(0.1);
  });

  it("a returned error is no failure, and ejects no node", async () => {
    await using service = await startService(routesOf(100, { ejectFailing: true }));
    service.work[1] = declines;
    await service.run(20);
    const nodes = service.clusters.bridge.status().targets.flatMap((target) => target.nodes);
    expect(nodes.filter(({ failures, failing, ejected }) => failures > 0 || failing || ejected)).toEqual([]);
  });

  it.each(["least_busy", "round_robin"])("a list with %s ejects a node", async (balance) => {
    await using service = await startService(routesOf(100, { balance, ejectFailing: true, position: 0 }));
    service.work[0] = raises;
    await service.run(10);
    expect((await service.run(20))[0]).toBeLessThan(0.01);
  });

  it.each([
    ["two routes", routesOf(2), 1],
    ["many routes", routesOf(100), 99],
    ["a pattern", [{ ...routesOf(1)[0], function: "api:*" }], 99],
  ])("a busy function's errors do not keep the others from a node: %s", async (_, routes, others) => {
    await using service = await startService(routes);
    const healthy = breakFunctions(service, declines);

    const choose = () => (service.random() < 0.8 ? 0 : 1 + Math.floor(others * service.random()));
    await service.run(60, { choose });
    expect(healthy[1]).toBeGreaterThan(0.8 * healthy[0]);
  });

  it.each(["least_busy", "round_robin"])("%s pins no function of a list to one node", async (balance) => {
    await using service = await startService(routesOf(3, { balance, position: 0 }));
    service.work.fill((i) => (i === 0 ? raises() : OK));
    let calls = 0;
    await service.run(10, { choose: () => calls++ % 3 });

    const [, healthy] = service.clusters.bridge.status().targets;
    for (const { answered } of healthy.nodes) expect(answered).toBeGreaterThan(15);
    expect(service.logged("node failing")).toEqual([]);
  });

  it("one function's failures do not move a first_up list to its standby", async () => {
    await using service = await startService(
      routesOf(2, { balance: "first_up", ejectFailing: true, position: 0 }),
    );
    service.work.fill((i) => (i === 0 ? raises() : OK));
    for (let i = 0; i < 6; i++) await service.call(0);
    expect(await service.run(1, { choose: () => 1 })).toEqual([1, 0, 0]);
  });

  it("only the routes with ejectFailing eject", async () => {
    await using service = await startService(
      routesOf(100).map((one, i) => ({ ...one, ejectFailing: i < 3 })),
    );
    service.work[1] = raises;
    await service.run(10);
    const ejecting = service.clusters.bridge.status().targets.filter(({ nodes }) => nodes[1].ejected);
    expect(ejecting.map(({ id }) => id)).toEqual(["routes[0]", "routes[1]", "routes[2]"]);
  });

  it("one function that fails on one node is named and ejected alone", async () => {
    await using service = await startService(routesOf(20, { ejectFailing: true, position: 0 }));
    service.work[1] = (i) => (i === 7 ? raises() : service.work[0]());
    await service.run(90, { choose: () => Math.floor(20 * service.random()) });
    const ejecting = service.clusters.bridge.status().targets.filter(({ nodes }) => nodes[1].ejected);
    expect(ejecting).toMatchObject([{ name: "api:f7/0" }]);
    expect(service.logged("node failing")).toMatchObject([{ name: "api:f7/0" }]);
  });

  it("a busy function that fails on one node does not eject that node for the others", async () => {
    await using service = await startService(routesOf(10, { ejectFailing: true }));
    const healthy = breakFunctions(service, raises);

    // A job calls the broken function in bursts.
    for (let burst = 0; burst < 4; burst++) {
      await Promise.all(Array.from({ length: 60 }, () => service.call(0)));
      await service.run(5, { choose: () => 1 + Math.floor(9 * service.random()) });
    }

    expect(healthy[1]).toBeGreaterThan(0.8 * healthy[0]);
    expect(service.logged("node failing")).toMatchObject([{ name: "api:f0/0" }]);
  });

  it.each([1, 2, 3, 4])("a node returns after an outage with %i of 10 functions broken", async (count) => {
    await using service = await startService(routesOf(10, { ejectFailing: true }));
    const choose = () => Math.floor((service.random() < 0.7 ? count : 10) * service.random());
    service.work[1] = raises;
    await service.run(5, { choose });

    const healthy = breakFunctions(service, raises, count);
    await service.run(90, { choose });
    healthy.fill(0);
    await service.run(30, { choose });
    expect(healthy[1]).toBeGreaterThan(0.8 * healthy[0]);
  });

  it.each([2, 4, 10])("a node on which all %i functions raise stays ejected", async (count) => {
    await using service = await startService(routesOf(count, { ejectFailing: true }));
    const choose = () => Math.floor(count * service.random());
    service.work[1] = raises;
    await service.run(10, { choose });
    expect((await service.run(90, { choose }))[1]).toBeLessThan(0.02);
    expect(service.logged("node no longer failing")).toEqual([]);
  });

  it("an ejected node soon has its share again when its calls succeed", async () => {
    await using service = await startService(routesOf(100, { ejectFailing: true }));
    service.work.fill(service.takes(1000));
    await service.run(5);

    service.work[1] = raises;
    await Promise.all([service.run(2), ...Array.from({ length: 60 }, (_, i) => service.call(i))]);
    expect(service.logged("node failing")).toHaveLength(1);

    service.work[1] = service.work[0];
    await service.run(8);
    expect((await service.run(5))[1]).toBeGreaterThan(0.28);
  });

  it("a reload keeps the load, so a stuck node gets no new calls", async () => {
    await using service = await startService(routesOf(100));
    service.work[1] = hangs;
    for (let i = 0; i < 30; i++) void service.call(i);
    await expect.poll(service.started).toEqual([10, 10, 10]);
    await service.pass(250);

    await service.clusters.bridge.reload({ routes: routesOf(100).toReversed() });
    expect((await service.run(2))[1]).toBe(0);
  });

  it("a function that hangs on one node avoids it, although the other functions even out the load", async () => {
    await using service = await startService(routesOf(2));
    let hanging = 0;
    service.work.fill(service.takes(2000));
    service.work[1] = (i) => {
      if (i !== 0) return service.takes(2000)();
      hanging++;
      return hangs();
    };

    for (let i = 0; i < 60; i++) {
      void service.call(0, { timeoutMs: 600_000 });
      await service.run(0.5, { choose: () => 1 });
    }
    expect(hanging).toBeLessThan(6);
  });

  it("a function and its service never eject most nodes together", async () => {
    await using service = await startService(routesOf(100, { ejectFailing: true }));
    service.work[0] = (i) => (i === 0 ? raises() : OK);
    service.work[1] = (i) => (i === 0 ? OK : raises());
    service.work[2] = () => OK;
    for (let i = 0; i < 30; i++) await service.call(0);
    await service.run(15, { choose: () => 1 + Math.floor(99 * service.random()) });

    const ejected = service.clusters.bridge
      .status()
      .targets.map(({ nodes }) => nodes.map((one) => one.ejected));
    expect(ejected.slice(0, 2)).toEqual([
      [true, false, false],
      [false, true, false],
    ]);
  });

  it("a partner's failures do not steer another cluster's calls", async () => {
    await using service = await startService([...routesOf(100), ...routesOf(100, { from: "partner" })]);
    service.work[1] = raises;
    await service.run(10, { from: "partner1" });
    service.work[1] = service.work[0];
    for (const got of await service.run(3)) expect(got).toBeCloseTo(1 / 3, 1);
  });

  it("long polls neither drive calls to a restarted node nor keep them away", async () => {
    await using service = await startService(routesOf(2));
    service.work.fill((i) => (i === 0 ? hangs() : service.takes(250)()));
    for (let i = 0; i < 90; i++) void service.call(0, { timeoutMs: 600_000 });
    await service.run(6, { choose: () => 1 });
    // A call that the restart fails would make the node suspect, which alone limits it to a third.
    await service.pass(250);
    await service.restart(1);
    for (const got of await service.run(3, { choose: () => 1 })) expect(got).toBeCloseTo(1 / 3, 1);
  });
});

it("the nodes are ranked once for all functions of a service", async () => {
  await using service = await startService(routesOf(3));
  const served = service.clusters.bridge.router("shop").routes.served();
  expect(served).toHaveLength(3);
  expect(new Set(served.map(({ nodes }) => nodes)).size).toBe(1);
});
