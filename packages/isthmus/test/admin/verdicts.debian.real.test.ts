// The promise: if the pool's status shows a function's outage for ten minutes under steady calls, a critical
// alert fires, and IsthmusFunctionDown never fires without such an outage. Real bridges produce the series,
// with a clock that the test moves, and promtool evaluates the shipped rules.
import { describe, expect, it } from "vitest";
import { firedAlerts, parseScrape, type Recording } from "../../../../test/support/alerts.ts";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { changed, type Scene, startScene, unreachable } from "../status/scene.ts";
import { calling, failing, healthy, play, type Step } from "./play.ts";

const CRITICAL = ["IsthmusFunctionDown", "IsthmusRouteUnserved", "IsthmusClusterAway"];

const critical = (pool: readonly Recording[]) => firedAlerts(pool).filter((name) => CRITICAL.includes(name));

describe("an outage of ten minutes pages", { timeout: 120_000 }, () => {
  it.each([
    ["three of four calls raise", calling((_, at) => (at % 4 > 0 ? raises : () => OK))],
    ["all calls hang", calling(() => hangs)],
  ])("if %s", async (_, step) => {
    const { recordings, outageMinutes } = await play([step, step], 11);
    expect(outageMinutes).toBe(10);
    expect(critical(recordings)).toEqual(["IsthmusFunctionDown"]);
  });

  it("if all calls are denied", async () => {
    const policy = [{ action: "deny", rpc: ["api:f0/0"] }];
    const { recordings, outageMinutes } = await play([healthy], 10, { policy });
    expect(outageMinutes).toBe(10);
    expect(critical(recordings)).toEqual(["IsthmusFunctionDown"]);
  });

  it("once, if the function has no node", async () => {
    const { recordings } = await play([healthy], 12, { routes: routesOf(1, { nodes: ["nobody*"] }) });
    expect(critical(recordings)).toEqual(["IsthmusRouteUnserved"]);
  });
});

describe("nobody is paged", { timeout: 120_000 }, () => {
  it.each<[string, Step]>([
    [
      "five calls that fail at night",
      (scene, minute, at) => minute === 1 && at < 5 && failing(scene, minute, at),
    ],
    ["a batch of six minutes that fails", (scene, minute, at) => minute <= 6 && failing(scene, minute, at)],
  ])("for %s", async (_, step) => {
    const { recordings, outageMinutes } = await play([step], 14);
    expect(outageMinutes).toBeGreaterThan(3);
    expect(critical(recordings)).toEqual([]);
  });

  it("if only one of three bridges fails, and the pool's status then has no outage either", async () => {
    const { recordings, outageMinutes } = await play([failing, healthy, healthy]);
    expect(outageMinutes).toBe(0);
    expect(firedAlerts(recordings)).toEqual(["IsthmusCallsFail"]);
  });
});

describe("IsthmusCallsSlow", { timeout: 120_000 }, () => {
  const slowAt = (isSlow: (at: number) => boolean) =>
    calling((scene, at) => (isSlow(at) ? scene.takes(2000) : () => OK), 60_000);

  it("leaves out a report that has always been slow at times", async () => {
    const { recordings } = await play([slowAt((at) => at % 6 === 0)], 16);
    expect(firedAlerts(recordings)).toEqual([]);
  });

  it("fires if the median exceeds a second, although the function has always been slow", async () => {
    const step: Step = (scene) => {
      scene.work.fill(scene.takes(2000));
      return scene.call(1, { timeoutMs: 60_000 });
    };
    expect(firedAlerts((await play([step], 14)).recordings)).toEqual(["IsthmusCallsSlow"]);
  });

  it("fires if a fast function now has some slow calls", async () => {
    const step: Step = async (scene, minute, at) => {
      if (minute > 1) return slowAt((n) => n % 3 === 0)(scene, minute, at);
      return Promise.all(Array.from({ length: 30 }, () => scene.call(0)));
    };
    expect(firedAlerts((await play([step], 18)).recordings)).toEqual(["IsthmusCallsSlow"]);
  });
});

describe("a cluster that is away", { timeout: 120_000 }, () => {
  const STOPPED = { error: "NODE_NOT_REGISTERED" };

  /** The bridge is connected for some minutes, and then has the changed status for five. */
  async function recordingOf(edit: Scene["edit"], connectedMinutes: number): Promise<Recording[]> {
    await using scene = await startScene({ routes: routesOf(1) });
    const connected = parseScrape(await scene.metrics());
    scene.edit = edit;
    const away = parseScrape(await scene.metrics());
    return [[...Array(connectedMinutes).fill(connected), ...Array(6).fill(away)]];
  }

  it("pages if it calls and was usually connected", async () => {
    expect(firedAlerts(await recordingOf(unreachable("shop", STOPPED), 8))).toEqual(["IsthmusClusterAway"]);
  });

  it("only warns if it only calls, is usually absent and has stopped", async () => {
    const recordings = await recordingOf(unreachable("shop", STOPPED), 1);
    expect(firedAlerts(recordings)).toEqual(["IsthmusCallersStopped"]);
  });

  it.each([
    ["refuses the cookie", unreachable("shop", { error: "HANDSHAKE_COOKIE_REJECTED" })],
    ["serves", unreachable("billing", STOPPED)],
  ])("pages if it %s, although it is usually absent", async (_, edit) => {
    expect(firedAlerts(await recordingOf(edit, 1))).toEqual(["IsthmusClusterAway"]);
  });
});

it("a bad connection is one warning for the whole pool", { timeout: 120_000 }, async () => {
  await using scene = await startScene({ routes: routesOf(1) });
  scene.edit = changed("shop", ({ connections }) => ({
    connections: connections.map((one) => ({ ...one, isDiscovered: true, slowSeconds: 20 })),
  }));
  const recording = Array(3).fill(parseScrape(await scene.metrics()));
  expect(firedAlerts([recording, recording])).toEqual(["IsthmusConnectionBad"]);
});
