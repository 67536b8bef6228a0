// What the console says about real nodes and bridges that are replaced, killed or frozen.
//
// With ISTHMUS_SCREENSHOT=1, this test saves the screens in .test-cache/screens.
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { RunningBridge } from "../support/bridge-command.ts";
import { root } from "../support/pages.ts";
import { SERVICES, startDeployment } from "./deployment.ts";
import { LAPTOP, launchBrowser } from "./screens.ts";

const SOON = { timeout: 45_000, interval: 500 };
const STREAMS = 40;
let browser: Browser;

beforeAll(async () => {
  browser = await launchBrowser();
});
afterAll(() => browser?.close());

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ reducedMotion: "reduce", viewport: LAPTOP });
  onTestFinished(() => page.close());
  await page.goto(url);
  await expect.poll(() => page.title(), SOON).toMatch(/^Ready/);
  await expect.poll(() => entries(page), SOON).toEqual([]);
  return page;
}

async function save(page: Page, name: string): Promise<void> {
  if (process.env["ISTHMUS_SCREENSHOT"])
    await page.screenshot({ path: `${root}.test-cache/screens/${name}.png` });
}

/** The texts of the entries. A busy test machine may rightly be told that it lacks CPU time. */
async function entries(page: Page, selector = ":is(.warning, .outage)"): Promise<string[]> {
  const texts = await page.locator(`#problems article${selector}`).allTextContents();
  return texts.filter((text) => !text.includes("lacks CPU time"));
}

/** The streams that are open on all nodes, or on one. */
async function openStreams(bridges: readonly RunningBridge[], only?: string): Promise<number> {
  const answers = await Promise.all(bridges.map((bridge) => bridge.get("/status")));
  return answers
    .flatMap(({ text }) => JSON.parse(text).bridge.targets.flatMap(({ nodes }) => nodes))
    .filter(({ node }) => node === (only ?? node))
    .reduce((sum, node) => sum + (node.openStreams ?? 0), 0);
}

/** Collects the warnings and outages that appear until `work` has ended. */
async function seenDuring(page: Page, work: Promise<unknown>): Promise<string[]> {
  const seen = new Set<string>();
  const ended = work.then(() => true);
  while (!(await Promise.race([ended, sleep(300, false)])))
    for (const text of await entries(page)) seen.add(text);
  return [...seen];
}

it("stays green through a rolling deployment, but not after a crash", { timeout: 300_000 }, async () => {
  const { shop, bridges, roll, start, stop, unlist } = await startDeployment();
  const page = await open(bridges[0]!.url);

  // These come from the nodes of stock, which are found through DNS. Both bridges and both nodes get some.
  await shop.eval(`'Elixir.Demo.Api':keep_reading(${STREAMS})`);
  await expect.poll(() => openStreams(bridges), SOON).toBe(STREAMS);
  expect(await openStreams(bridges, "stock@127.0.1.2")).toBeGreaterThan(0);

  const rolled = Promise.all(["shop", ...SERVICES].map(roll)).then(() => sleep(6000));
  expect(await seenDuring(page, rolled)).toEqual([]);
  expect(await entries(page, "")).toEqual([]);
  expect(await shop.eval("'Elixir.Demo.Api':failures()")).toBe("0");
  await expect.poll(() => openStreams(bridges), SOON).toBe(STREAMS);
  expect(await page.locator("#problems .summary").textContent()).toMatch(
    /100 % succeeded.* streams are open/,
  );
  await save(page, "deployed");

  // DNS still lists this node, and its counters in the bridge outlast its restart.
  const route = page.locator("tr.route", { hasText: "shop → stock" });
  await route.click();
  await stop("stock", 1);
  await page.locator("tr.node", { hasText: "deploying" }).waitFor({ timeout: 45_000 });
  expect(await route.locator("[data-label=nodes]").textContent()).toBe("1 of 2");
  await save(page, "one node stopped");
  await sleep(5000);
  await start("stock", 1);
  const rate = page.locator("tr.node", { hasText: "stock@127.0.1.1" }).locator("[data-label='calls/s']");
  const rates: number[] = [];
  for (; rates.length < 16; await sleep(500)) rates.push(Number(await rate.textContent()) || 0);
  expect(Math.max(...rates)).toBeLessThan(25);
  expect(await entries(page)).toEqual([]);

  for (const id of SERVICES) {
    await stop(id, 3, "SIGKILL");
    unlist(id, 3);
  }
  const crashed = expect.stringContaining("went away without stopping in good order");
  await expect.poll(() => entries(page), SOON).toEqual([crashed, crashed, crashed]);
  await save(page, "crashed");
  await expect.poll(() => entries(page), { ...SOON, timeout: 90_000 }).toEqual([]);
  await expect.poll(() => entries(page, ".notice"), SOON).toContainEqual(crashed);
});

it("names a function without a route, and a bridge that was frozen", { timeout: 300_000 }, async () => {
  const { shop, bridges } = await startDeployment();
  const pages = await Promise.all(bridges.map(({ url }) => open(url)));

  bridges[0]!.signal("SIGSTOP");
  await sleep(8000);
  bridges[0]!.signal("SIGCONT");
  const seen = await seenDuring(pages[0]!, sleep(20_000));
  await save(pages[0]!, "frozen bridge");
  expect(seen.join("\n")).toMatch(/The bridge did not run for [\d.]+ s/);
  expect([...seen, ...(await entries(pages[0]!, ""))].join("\n")).not.toMatch(/@127\.0\.[01]\.\d|no node/);

  await shop.eval("isthmus_pool:try_call('Elixir.Demo.Api', refund, [1])");
  const told = pages.map(async (page) => {
    await page
      .locator("#problems article.warning", { hasText: "Demo.Api.refund/1" })
      .waitFor({ timeout: 45_000 });
    return page;
  });
  const page = await Promise.any(told);
  await save(page, "no route");
  expect(await page.locator("#problems pre").textContent()).toContain('function: "Demo.Api.refund/1"');
  expect(await page.locator("#problems .summary").textContent()).not.toContain("100 %");
});
