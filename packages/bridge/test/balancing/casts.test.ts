// A cast has no result, so under `least_busy` casts take turns. `cast-backlogs.test.ts` has the exception.
import { expect, it } from "vitest";
import { declines, hangs, OK, raises, routesOf, startService } from "./service.ts";

const CAST = 1;
const pattern = (keys = {}) => [{ ...routesOf(1, keys)[0], function: "api:*" }];

/** Sends sixty casts, and runs `between` after each. @returns how many of them each node got */
async function sendCasts(service, between = () => {}) {
  const got = [0, 0, 0];
  for (const [at, work] of [...service.work.entries()])
    service.work[at] = (i) => {
      if (i === CAST) got[at]++;
      return work(i);
    };

  for (let i = 0; i < 60; i++) {
    service.cast(CAST);
    await service.pass(5);
    await between();
  }
  return got;
}

it("casts take turns although two nodes are busier", async () => {
  await using service = await startService(routesOf(2));
  service.work.fill((i) => (i === CAST ? OK : hangs()));
  void service.call(0);
  void service.call(0);
  expect(await sendCasts(service)).toEqual([20, 20, 20]);
});

it("calls and casts that alternate under one pattern both reach both nodes", async () => {
  await using service = await startService(pattern({ nodes: ["billing0*", "billing1*"] }));
  service.work.fill(() => OK);
  expect(await sendCasts(service, () => service.call(0))).toEqual([30, 30, 0]);
  expect(service.started()).toEqual([60, 60, 0]);
});

it("a throttled node gets few casts", async () => {
  await using service = await startService(routesOf(100));
  service.work.fill(() => OK);
  service.work[1] = declines;
  await service.run(5);
  expect((await sendCasts(service, () => service.call(0)))[1]).toBeLessThan(5);
});

it("an ejected node gets no casts", async () => {
  await using service = await startService(pattern({ ejectFailing: true }));
  service.work.fill(() => OK);
  service.work[1] = raises;
  for (let i = 0; i < 30; i++) await service.call(0);
  expect(await sendCasts(service)).toEqual([30, 0, 30]);
});

it("a full node's casts go to the others", async () => {
  await using service = await startService(pattern({ maxRunning: 2 }));
  service.work.fill(() => OK);
  service.work[1] = hangs;
  expect(await sendCasts(service)).toEqual([29, 2, 29]);
});
