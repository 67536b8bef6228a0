// The checks of shares.test.ts with long pauses and larger bursts, and the incidents that take longer to see.
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { launchBrowser } from "./screens.ts";
import { checkEviction, checkPauses, checkStreamsAndCasts, entriesOf, summaryOf } from "./shares.ts";
import { startTopology, TOPOLOGIES } from "./topologies.ts";

const SIZES = { pauseMs: 8000, timeoutMs: 1000, callEveryMs: 5, streams: 200, casts: 10_000, holdMs: 30_000 };
const SOON = { timeout: 60_000, interval: 250 };
let browser: Browser;

beforeAll(async () => {
  browser = await launchBrowser();
});
afterAll(() => browser?.close());

it.each(TOPOLOGIES)("the figures are true with %s", async (topology) => {
  const scene = await startTopology(browser, topology, 2048);
  await checkPauses(scene, SIZES);
  await checkStreamsAndCasts(scene, SIZES);
});

it("a bridge that was evicted shows no share", async () => {
  await checkEviction(await startTopology(browser, "a pool", 2048), { ...SIZES, pauseMs: 2000 });
});

it("names the other site when its nodes die", async () => {
  const { billing, calling, serving } = await startTopology(browser, "two sites", 2048);
  await Promise.all(billing.map((node) => node.kill()));

  const named = expect.stringContaining("The site south reaches no node of billing.");
  await expect.poll(() => entriesOf(calling[0]!), SOON).toEqual([named]);
  expect(await summaryOf(serving[0]!)).toContain("The share of successes is unknown");
});

it("raises no new outage for old failures when the other site's bridge comes back", async () => {
  const scene = await startTopology(browser, "two sites", 2048);
  const [near] = scene.calling;
  const { bridge } = scene.serving[0]!;
  await scene.shop.eval("tally:keep_calling(pool, 50, 60000)");

  bridge.signal("SIGSTOP");
  await expect.poll(() => near!.page.locator("#sites").textContent(), SOON).toContain("not answering");
  await bridge.kill();
  await expect
    .poll(() => entriesOf(near!), SOON)
    .toEqual([expect.stringMatching(/trunk to the site south.*down/)]);
  await scene.shop.eval("tally:stop_calling()", { timeoutMs: 90_000 });
  await sleep(6000);

  await scene.restartServingSite();
  await scene.served();
  await expect.poll(async () => (await entriesOf(near!)).join(), SOON).not.toMatch(/site south/);
  expect(await entriesOf(near!)).toEqual([]);
});
