// The promise: each figure in the console's summary equals the callers' own count, or is not shown.
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { firedAlerts, parseScrape, repeated, type Scrape, total } from "../support/alerts.ts";
import { command, start } from "../support/bridge-command.ts";
import type { Scene, Watched } from "./topologies.ts";

export interface Sizes {
  /** A pause lasts this long, and a caller waits for `timeoutMs`. */
  readonly pauseMs: number;
  readonly timeoutMs: number;
  readonly callEveryMs: number;
  readonly streams: number;
  readonly casts: number;
  /** For how long the streams and casts stay, without any other traffic. */
  readonly holdMs: number;
}

const SOON = { timeout: 25_000, interval: 250 };
const STUCK_CALLS = 3;
const FLAKY_CASTS = 80;
const NO_SHARE = "The share of successes is unknown, because callers in shop";

export async function summaryOf({ page }: Watched): Promise<string> {
  return (await page.locator("#problems .summary").allTextContents()).join(" ");
}

/** The entries that colour the page. A busy test machine may rightly be told that it lacks CPU time. */
export async function entriesOf({ page }: Watched, selector = ":is(.warning, .outage)"): Promise<string[]> {
  const texts = await page.locator(`#problems article${selector}`).allTextContents();
  return texts.filter((text) => !text.includes("lacks CPU time"));
}

/** The sum of the numbers that a pattern finds in the summaries. */
async function totalIn(bridges: readonly Watched[], pattern: RegExp): Promise<number> {
  const summaries = await Promise.all(bridges.map(summaryOf));
  return summaries.reduce((sum, text) => sum + Number(pattern.exec(text)?.[1] ?? 0), 0);
}

/** A share is rounded down to a thousandth, so the successes lie in a range. */
async function expectTally(
  bridges: readonly Watched[],
  [calls, successes]: readonly number[],
): Promise<void> {
  const shown = async () => {
    const all = { calls: 0, least: 0, most: 0 };
    for (const text of await Promise.all(bridges.map(summaryOf))) {
      const [, own = 0, share = 0] = (/had (\d+) calls?, and ([\d.]+) % succeeded/.exec(text) ?? []).map(
        Number,
      );
      all.calls += own;
      all.least += Math.ceil((own * share) / 100 - 1e-6);
      all.most += Math.min(own, Math.ceil((own * (share + 0.1)) / 100 - 1e-6) - Math.sign(own));
    }
    return { calls: all.calls, successes: Math.min(Math.max(successes!, all.least), all.most) };
  };
  await expect.poll(shown, SOON).toEqual({ calls, successes });
}

/** Makes steady calls around an incident. @returns the callers' count of their calls and their successes */
async function callingDuring(scene: Scene, sizes: Sizes, incident: () => Promise<void>): Promise<number[]> {
  await scene.shop.eval(`tally:keep_calling(${scene.via}, ${sizes.callEveryMs}, ${sizes.timeoutMs})`);
  await sleep(500);
  await incident();
  await sleep(1500);
  const tally = await scene.shop.eval("[integer_to_binary(N) || N <- tally:stop_calling()]");
  return tally.match(/\d+/g)!.map(Number);
}

async function pause(pids: readonly number[], ms: number): Promise<void> {
  for (const pid of pids) process.kill(pid, "SIGSTOP");
  await sleep(ms);
  for (const pid of pids) process.kill(pid, "SIGCONT");
  await sleep(500);
}

/** Pauses the nodes, and then each bridge in turn. It must be the first traffic in the summary's minute. */
export async function checkPauses(scene: Scene, sizes: Sizes): Promise<void> {
  const { topology, billing, calling, serving } = scene;
  // The other bridge of a pool would evict a paused one, which `checkEviction` covers.
  const bridges = topology === "a pool" ? [] : [...new Set([...serving, ...calling])];
  const tally = await callingDuring(scene, sizes, async () => {
    await pause(
      billing.map(({ pid }) => pid),
      sizes.pauseMs,
    );
    for (const { bridge } of bridges) await pause([bridge.pid], sizes.pauseMs);
  });

  expect(tally[1]).toBeGreaterThan(0);
  expect(tally[0]! - tally[1]!).toBeGreaterThan(5);
  await expectTally(calling, tally);
  await expectTally(serving, tally);
}

export async function checkStreamsAndCasts(scene: Scene, sizes: Sizes): Promise<void> {
  const { shop, billing, via, calling, serving, hasSites } = scene;
  const { streams, casts } = sizes;
  const all = [...new Set([...calling, ...serving])];
  for (const node of billing) await node.eval("tally:close_gate()");
  await shop.eval(`Readers = tally:read_streams(${via}, ${streams}),
    [spawn(tally, call, [${via}, stuck, [], infinity]) || _ <- lists:seq(1, ${STUCK_CALLS})], ok`);
  await expect.poll(() => totalIn(serving, /(\d+) streams? (?:is|are) open/), SOON).toBe(streams);
  // One process would send all its casts through the same bridge.
  await shop.eval(`[spawn(tally, cast, [${via}, job, []]) || _ <- lists:seq(1, ${casts})], ok`);
  await sleep(sizes.holdMs);

  for (const side of [calling, serving]) {
    await expect.poll(() => totalIn(side, /waiting for (\d+) answer/), SOON).toBe(STUCK_CALLS);
    expect(await totalIn(side, /(\d+) streams? (?:is|are) open/)).toBe(streams);
  }
  const differences = async () => {
    const onNodes = await Promise.all(
      billing.map(async (node) => Number(await node.eval("tally:running_jobs()"))),
    );
    const running = onNodes[0]! + onNodes[1]!;
    return {
      running: (await totalIn(serving, /(\d+) casts are running/)) - running,
      waiting: (await totalIn(all, /(\d+) casts? (?:is|are) waiting/)) - (casts - running),
      someWait: running > 0 && running < casts,
    };
  };
  await expect.poll(differences, SOON).toEqual({ running: 0, waiting: 0, someWait: true });
  for (const one of all) expect(await summaryOf(one)).not.toMatch(/no traffic|tally:job.* silent/);
  if (hasSites)
    expect(await calling[0]!.page.locator("main").textContent()).not.toMatch(/casts?.{0,5}running/);
  await checkOtherViews(serving[0]!);

  for (const node of billing) await node.eval("tally:open_gate()");
  await shop.eval("tally:halt_streams(Readers)");
  for (const one of all) await expect.poll(() => summaryOf(one), SOON).not.toMatch(/open|running|waiting/);
}

/** The rows, the status and the metrics have the summary's figures. */
async function checkOtherViews(watched: Watched): Promise<void> {
  const { bridge, page } = watched;
  const running = await totalIn([watched], /(\d+) casts are running/);
  const route = page.locator("tr.route", { hasText: "tally:job/0 and 1 more" });
  expect(await route.textContent()).toContain(`${running} casts running`);
  await route.click();
  expect(await page.locator("tr.function", { hasText: "job" }).textContent()).toContain(
    `${running} casts running`,
  );
  expect(await page.locator("tr.node").first().textContent()).toMatch(/0 in flight.*\d+ casts running/);
  if (process.env["ISTHMUS_SCREENSHOT"]) await page.screenshot({ path: ".test-cache/screens/casts.png" });

  const status = start([command, "status", "--url", bridge.url]);
  await status.ended;
  expect(status.output).toContain(`in progress shop -> billing tally:job/0: ${running} casts running`);
  const { text } = await bridge.get("/metrics");
  expect(/^isthmus_casts_running\{.*tally:job.*\} (\d+)$/m.exec(text)?.[1]).toBe(String(running));
}

/** These casts crash at once, so a monitor that followed the spawn reply would miss them. */
export async function checkCrashingCasts({ shop, via, calling, serving, hasSites }: Scene): Promise<void> {
  await shop.eval(
    `[tally:cast(${via}, flaky, [Divisor]) || Divisor <- [0, 0, 0, 1], _ <- lists:seq(1, ${FLAKY_CASTS / 4})], ok`,
  );

  await expect.poll(() => totalIn(serving, /(\d+) casts? crashed/), SOON).toBe(0.75 * FLAKY_CASTS);
  const entries = await Promise.all(serving.map((one) => entriesOf(one, ".outage")));
  expect(entries.flat()).toContainEqual(
    expect.stringMatching(/crashed: cast to tally:flaky\/1.*error badarith at erlang:div\/2/),
  );
  if (hasSites) expect(await summaryOf(calling[0]!)).not.toContain("crashed");
}

/** Repeats real traffic once a minute for the shipped alert rules. */
export async function alertsFor(scene: Scene, traffic: () => Promise<void>): Promise<string[]> {
  const { bridge } = scene.serving[0]!;
  const scrape = async () => parseScrape((await bridge.get("/metrics")).text);
  const before = await scrape();
  await traffic();
  // The admin server caches its responses.
  const ended = (one: Scrape): number => total(one, /^isthmus_casts_total.*flaky/);
  await expect.poll(async () => ended(await scrape()), SOON).toBe(ended(before) + FLAKY_CASTS);
  return firedAlerts(repeated(before, await scrape(), { bridges: 1 }));
}

/** Takes away what lets the callers find a bridge, and brings it back. */
export async function checkLostBridge(scene: Scene, sizes: Sizes): Promise<void> {
  const [first] = scene.calling as [Watched];
  const tally = await callingDuring(scene, sizes, async () => {
    if (scene.hasSites) scene.serving[0]!.bridge.signal("SIGTERM");
    else await Promise.all(scene.billing.map((node) => node.kill()));
    await expect.poll(() => first.page.title(), SOON).toMatch(/^Outage/);
    await expect.poll(() => summaryOf(first), SOON).toContain(NO_SHARE);
    expect(await summaryOf(first)).not.toContain("%");

    if (scene.hasSites) {
      await scene.serving[0]!.bridge.ended;
      await scene.restartServingSite();
    } else scene.billing = await Promise.all(["billing1", "billing2"].map(scene.startNode));
    await scene.served();
  });

  expect(tally[1]).toBeLessThan(tally[0]!);
  await expect
    .poll(async () => (await entriesOf(first, ".outage")).join(), SOON)
    .not.toMatch(/trunk|nodes of/);
  expect(await summaryOf(first)).toContain(NO_SHARE);
  expect(await summaryOf(first)).not.toContain("%");
  if (scene.hasSites)
    expect(await first.page.locator("#clusters").textContent()).toMatch(/once, .* \(closed\)/);
}

/** The other bridge evicts a paused one, and the calls that it had then fail uncounted. */
export async function checkEviction(scene: Scene, sizes: Sizes): Promise<void> {
  const [paused, other] = scene.calling as [Watched, Watched];
  await callingDuring(scene, sizes, async () => {
    paused.bridge.signal("SIGSTOP");
    await expect.poll(() => other.bridge.output, SOON).toMatch(/evict/);
    await sleep(sizes.pauseMs);
    paused.bridge.signal("SIGCONT");
  });
  await expect.poll(() => summaryOf(paused), SOON).toContain(NO_SHARE);
}
