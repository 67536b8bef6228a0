// Compares the console's figures with the callers' own count, while nodes and bridges pause and stop.
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { launchBrowser } from "./screens.ts";
import {
  alertsFor,
  checkCrashingCasts,
  checkLostBridge,
  checkPauses,
  checkStreamsAndCasts,
} from "./shares.ts";
import { startTopology, TOPOLOGIES } from "./topologies.ts";

const SIZES = { pauseMs: 1500, timeoutMs: 300, callEveryMs: 50, streams: 10, casts: 2500, holdMs: 0 };
let browser: Browser;

beforeAll(async () => {
  browser = await launchBrowser();
});
afterAll(() => browser?.close());

it.each(TOPOLOGIES)("the figures are true with %s", async (topology) => {
  const scene = await startTopology(browser, topology, 1024);
  await checkPauses(scene, SIZES);
  await checkStreamsAndCasts(scene, SIZES);
  if (topology === "one bridge") {
    const alerts = await alertsFor(scene, () => checkCrashingCasts(scene));
    expect(alerts).toEqual(["IsthmusCastsCrash", "IsthmusFunctionDown"]);
    // Without a pool, callers name their bridge, which therefore counts all their calls.
    return;
  }
  await checkCrashingCasts(scene);
  await checkLostBridge(scene, SIZES);
});
