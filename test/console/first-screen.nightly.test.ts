// The promise: if at least five and at least half of a function's recent calls or a PubSub's broadcasts fail,
// are denied or have become slow, the first screen of each view names the function or its route, and the
// cause. packages/isthmus/test/status/promise.test.ts tests how soon, and for how long.
//
// With ISTHMUS_SCREENSHOT=1, this test writes docs/console.png, and saves every screen in
// .test-cache/screens.
import { mkdirSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Company } from "./company.ts";
import { firstScreen, inTerminal, LAPTOP, launchBrowser, PHONE, ROWS, violations } from "./screens.ts";

const SOON = { timeout: 45_000, interval: 1000 };
const SCREENS = new URL("../../.test-cache/screens/", import.meta.url);
const isSaving = process.env["ISTHMUS_SCREENSHOT"] !== undefined;

const company = new Company();
let browser: Browser;
let page: Page;
let top: ReturnType<typeof inTerminal>;

beforeAll(async () => {
  await company.start();
  const { url } = company.bridges[0]!;
  browser = await launchBrowser();
  page = await browser.newPage({ reducedMotion: "reduce", viewport: LAPTOP });
  await page.goto(url);
  top = inTerminal(["top", "--url", url]);
}, 300_000);

afterAll(async () => {
  top?.kill();
  await browser?.close();
  await company.stop();
});

async function status(bridges: number): Promise<string[]> {
  const urls = company.bridges.slice(0, bridges).flatMap(({ url }) => ["--url", url]);
  const terminal = inTerminal(["status", ...urls]);
  await terminal.ended;
  return terminal.rows();
}

const joined = (rows: string[]) => rows.join(" ").replace(/\s+/g, " ");
const VIEWS = {
  console: () => firstScreen(page),
  top: async () => joined(top.rows().slice(-ROWS)),
  "status in a pager": async () => joined((await status(1)).slice(0, ROWS - 1)),
  "status once it has scrolled": async () => joined((await status(1)).slice(1 - ROWS)),
  "status of the pool": async () => joined((await status(3)).slice(1 - ROWS)),
};

/** Checks the console in its three appearances. */
async function inspect(name: string): Promise<void> {
  const looks = [
    ["narrow", "light", PHONE],
    ["dark", "dark", LAPTOP],
    ["light", "light", LAPTOP],
  ] as const;
  if (isSaving) {
    mkdirSync(SCREENS, { recursive: true });
    const screens = [top.rows(), await status(1), await status(3)].map((rows) => rows.join("\n"));
    writeFileSync(new URL(`${name}.txt`, SCREENS), screens.join("\n\n\n"));
  }
  for (const [look, colorScheme, viewport] of looks) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(viewport);
    if (isSaving) writeFileSync(new URL(`${name}, ${look}.png`, SCREENS), await page.screenshot());
    expect.soft(await violations(page)).toEqual([]);
    expect.soft(await page.evaluate("document.documentElement.scrollWidth")).toBe(viewport.width);
  }
}

async function expectNoOutageDuring(work: Promise<unknown>): Promise<void> {
  const isDone = work.then(() => true);
  do {
    expect(await VIEWS.console()).not.toMatch(/outage/i);
    expect(await VIEWS.top()).not.toMatch(/outage/i);
    expect(await page.locator("#map .bad").count()).toBe(0);
  } while (!(await Promise.race([isDone, sleep(1000, false)])));
  expect(joined(await status(3))).not.toMatch(/outage/i);
}

it("a healthy pool reads as healthy", { timeout: 180_000 }, async () => {
  await expectNoOutageDuring(sleep(40_000));
  await inspect("healthy");

  const summary = await status(3);
  expect(summary.filter((row) => / ready /.test(row))).toHaveLength(3);
  expect(summary.length, summary.join("\n")).toBeLessThanOrEqual(14);
  expect(await page.locator("#state").textContent()).toBe("Ready");
  expect(await VIEWS.console()).toContain("1 of 3 bridges");
  for (const [message, view] of Object.entries(VIEWS).filter(([name]) => !name.includes("scrolled")))
    expect(await view(), message).toMatch(/had \d+ calls, and [\d.]+ % succeeded/);
  for (const route of ["Billing.Api", "Billing.Invoices", "Stock.Api", "Accounts.Api", "Accounts.Mail"]) {
    expect(await VIEWS.console()).toContain(route);
    expect(await VIEWS.top()).toContain(route);
  }
  if (!isSaving) return;

  const { y, height } = (await page.locator(".columns").boundingBox())!;
  const clip = { x: 0, y: 0, width: LAPTOP.width, height: y + height + 20 };
  writeFileSync(new URL("../../docs/console.png", import.meta.url), await page.screenshot({ clip }));
});

it("a rolling deployment is no outage", { timeout: 240_000 }, async () => {
  for (const name of ["billing1", "billing2", "billing3"]) await expectNoOutageDuring(company.redeploy(name));
});

async function refuseClient(): Promise<void> {
  for (let attempts = 0; attempts < 5; attempts++) expect(await company.connect("old")).toBe(false);
}

async function expectEverywhere(name: string, named: RegExp): Promise<void> {
  for (const [message, view] of Object.entries(VIEWS))
    await expect.poll(view, { ...SOON, message }).toMatch(named);

  await expect.poll(() => page.locator("#state").textContent(), SOON).not.toBe("Ready");
  expect(await page.title()).toMatch(/^(Outage|Ready, with problems)/);
  // `top` can be one refresh behind the console, so it may not show the problem yet.
  await expect.poll(() => top.rows()[0], SOON).toMatch(/OUTAGE|with problems/);
  expect(top.rows().length).toBeLessThanOrEqual(ROWS);
  await inspect(name);
}

it.each([
  ["a function becomes slow", () => company.cause("slow charge"), /Billing.Api.charge.{0,200}usually/],
  ["a wrong cookie", refuseClient, /wrong cookie.{0,200}remsh-js/],
  ["a CPU limit", () => void company.starve(), /lacks CPU time/],
  ["the callers are cut off", () => company.freeze("shop"), /outage.*nodes of shop do not answer/is],
])("%s, and then ends", { timeout: 300_000 }, async (name, cause, named) => {
  await cause();
  await expectEverywhere(name, named);

  company.cause("nothing");
  company.thaw();
  expect(await company.connect("cookie_of_shop")).toBe(true);
  await expect.poll(() => page.locator("#state").textContent(), { ...SOON, timeout: 120_000 }).toBe("Ready");
  await expect.poll(VIEWS.console, SOON).toMatch(/ended.* from [\d:]+ to /s);
  await inspect(`${name}, ended`);
});

it("denied broadcasts show on the bridges that forward them", { timeout: 120_000 }, async () => {
  company.cause("coupon broadcast");
  const named = /broadcast of Shop.PubSub.{0,300}Shop.Coupon/;
  await expect.poll(VIEWS["status of the pool"], SOON).toMatch(named);
});

// The incidents follow each other, so each must also get past the remains of the earlier ones.
it.each([
  ["an unlisted struct", () => company.cause("coupon charge"), /Billing.Api.charge.{0,200}Shop.Coupon/],
  ["a function hangs", () => company.cause("hang quote"), /Billing.Api.quote.{0,200}stopped waiting/],
  ["one node raises", () => company.cause("raise billing2"), /Billing.{0,100}billing2@.{0,200}DatabaseDown/],
  ["a cluster is killed", () => company.kill("stock"), /outage.*stock have stopped.{0,400}Stock.Api/is],
  [
    "all of billing raises",
    () => company.cause("raise billing"),
    /Billing.Invoices.{0,100}billing1@.{0,200}DatabaseDown/,
  ],
  ["two clusters merge", () => company.cause("merge"), /accounts and shop have merged/],
])("%s", { timeout: 300_000 }, async (name, cause, named) => {
  company.cause("nothing");
  await cause();
  await expectEverywhere(name, named);
});

it("a route opens to show its nodes and functions", { timeout: 120_000 }, async () => {
  await page.getByRole("button", { name: "Billing.Invoices" }).click();
  expect(await page.locator("tr.node").count()).toBe(3);
  expect(await page.locator("tr.function").count()).toBe(8);
  await page.locator("tr.function").last().scrollIntoViewIfNeeded();
  await inspect("an open route");
});

it("q ends top", async () => {
  top.type("q");
  expect(await top.ended).toBe(0);
});
