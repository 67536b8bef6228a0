// The console in a real browser.
import { atom, tuple } from "@isthmus/etf";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { startLiveBridge } from "./live-bridge.ts";
import { firstScreen, LAPTOP, launchBrowser, PHONE, violations } from "./screens.ts";

let browser: Browser;
let live: Awaited<ReturnType<typeof startLiveBridge>>;

beforeAll(async () => {
  live = await startLiveBridge();
  browser = await launchBrowser();
});
afterAll(async () => {
  await browser?.close();
  await live?.close();
});

/**
 * The status lists only the routes to names. Without this function's route, its steady calls would be
 * denied.
 */
function usualRoutes() {
  const invoices = {
    from: "shop",
    to: "billing",
    function: "Billing.Invoices.create/2",
    nodes: ["billing*"],
  };
  return [...live.clusters.bridge.status().routes.filter(({ name }) => name !== "archive"), invoices];
}

/** Opens the console, and collects what the browser complains about. */
async function open(options: BrowserContextOptions): Promise<{ page: Page; complaints: string[] }> {
  const page = await (await browser.newContext({ reducedMotion: "reduce", ...options })).newPage();
  const complaints: string[] = [];
  page.on("console", (message) => void (message.type() === "error" && complaints.push(message.text())));
  page.on("pageerror", (error) => void complaints.push(error.message));
  page.on(
    "request",
    (request) => void (request.url().startsWith(live.url) || complaints.push(request.url())),
  );
  await page.goto(live.url);
  await page.getByText("Ready", { exact: true }).waitFor();
  return { page, complaints };
}

it("shows what crosses and what is denied, with the rule that would allow it", async () => {
  const { clusters } = live;
  const refunds = { name: "refunds", node: clusters.bridgeNode };
  clusters.node("stock1").send({ ...refunds, name: "audit" }, 1);
  await expect(clusters.node("shop2").call(refunds, 1)).rejects.toThrow();
  const { page, complaints } = await open({ viewport: { width: 1120, height: 1400 } });
  const orders = page.locator("#traffic tr.route", { hasText: "orders" });
  const rate = async () => Number(await orders.locator("[data-label='calls/s']").textContent());
  await expect.poll(rate).toBeGreaterThan(10);
  await expect.poll(() => orders.locator("[data-label=median]").textContent()).toMatch(/ ms$/);
  await orders.click();
  await page.locator("#traffic tr", { hasText: "Billing.Invoices.create/2" }).click();
  const nodes = page.locator("#traffic tr.node", { hasText: "billing2@billing" });
  await expect
    .poll(() => nodes.allTextContents())
    .toEqual(Array(2).fill(expect.stringMatching(/in flight.*mean /)));
  const denied = page.locator("#problems article", { hasText: "refunds" });
  expect(await denied.locator("pre").textContent()).toContain("name: refunds");
  await expect
    .poll(() => page.locator(".rate").allTextContents())
    .toContainEqual(expect.stringMatching(/\/s$/));
  // a few values for the lines
  await expect
    .poll(async () => (await orders.locator("polyline").getAttribute("points"))!.split(" ").length)
    .toBeGreaterThan(8);

  await denied.getByRole("button").click();
  await expect(clusters.node("shop2").call(refunds, 1)).rejects.toThrow();
  await denied.getByText("2 times").waitFor();
  expect(await page.locator(":focus").textContent()).toBe("Copied");
  expect(await nodes.count()).toBe(2);
  expect(await violations(page)).toEqual([]);
  expect(complaints).toEqual([]);
  await page.context().close();
});

it("keeps an earlier denial below the services, where its route can still be copied", async () => {
  const { page, complaints } = await open({ viewport: LAPTOP });
  await expect(
    live.clusters.node("shop2").call({ name: "reports", node: live.clusters.bridgeNode }, 1),
  ).rejects.toThrow();
  await page.locator("#problems article", { hasText: "reports" }).waitFor();
  expect(await page.getByText("Earlier denials").isVisible()).toBe(false);

  const status = live.clusters.bridge.status();
  const denials = status.denials.map((one) => ({ ...one, secondsAgo: 9 * 3600 }));
  const later = vi.spyOn(live.clusters.bridge, "status").mockReturnValue({ ...status, denials, causes: [] });
  onTestFinished(() => later.mockRestore());

  await page.getByText("last seen more than 5 minutes ago").click();
  const card = page.locator("#earlier article", { hasText: "reports" });
  await card.getByRole("button").click();
  expect(await card.textContent()).toMatch(/name: reports.*Copied.*9 h ago/s);
  expect(await page.locator("#problems .summary").textContent()).toMatch(
    /had \d+ calls, and [\d.]+ % succeeded/,
  );
  expect(await page.locator("#problems article", { hasText: "reports" }).count()).toBe(0);
  expect(await violations(page)).toEqual([]);
  expect(complaints).toEqual([]);
  await page.context().close();
});

it("names the server whose caller stopped waiting, and its node", async () => {
  const { clusters } = live;
  const { page, complaints } = await open({ viewport: PHONE });
  const server = clusters.node("billing1").serve("archive", { call: () => new Promise(() => undefined) });
  const route = { from: "shop", to: "billing", name: "archive", nodes: ["billing1@billing"] };
  await clusters.bridge.reload({ routes: [...usualRoutes(), route] });

  const archive = { name: "archive", node: clusters.bridgeNode };
  await expect(clusters.node("shop1").call(archive, 1, { timeoutMs: 500 })).rejects.toThrow();

  const card = page.locator("#problems article", { hasText: "archive" });
  await page.getByText("1 abandoned call").click();
  await card.waitFor();
  expect(await card.textContent()).toMatch(/on billing1@billing.*the caller stopped waiting after/);
  expect(complaints).toEqual([]);
  await clusters.bridge.reload({ routes: usualRoutes() });
  server.exit(atom("normal"));
  await page.context().close();
});

it("has a row for each of sixty nodes, with the unusual one first and the rest folded", async () => {
  const { clusters } = live;
  for (let i = 4; i <= 60; i++) await clusters.start(`stock${i}@stock`);
  clusters.bridge.router("stock").dials = () => true;
  for (let losses = 0; losses < 2; losses++) {
    await clusters.node("stock57").close();
    await clusters.start("stock57@stock");
  }

  for (const viewport of [LAPTOP, PHONE]) {
    const { page, complaints } = await open({ viewport });
    const card = page.locator("#clusters article", { hasText: "stock57@stock" });
    const rows = card.locator("tbody tr:visible");
    await expect.poll(() => rows.first().textContent()).toMatch(/^stock57@stock.*2 times, last .*\(closed\)/);

    await card.getByText(/\d+ more nodes/).click();
    expect(await rows.count()).toBe(60);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(viewport.width);
    expect(await violations(page)).toEqual([]);
    expect(complaints).toEqual([]);
    await page.context().close();
  }
});

it("asks once a minute in a hidden tab, whose title says when the bridge does not answer", async () => {
  const page = await browser.newPage();
  await page.clock.install();
  await page.goto(live.url);
  await expect.poll(() => page.title()).toBe("Ready · Isthmus");

  await page.evaluate(`Object.defineProperty(document, "hidden", { value: true });
    document.dispatchEvent(new Event("visibilitychange"))`);
  let requests = 0;
  await page.route("**/console.json", (route) => {
    requests++;
    return route.abort();
  });
  await page.clock.runFor(30_000);
  await page.clock.runFor(31_000);
  await expect.poll(() => page.title()).toBe("No answer · Isthmus");
  expect(requests).toBe(1);
  await page.close();
});

it("says at any place of a phone's page that a proxy answers in the bridge's place, and hides the old figures", async () => {
  const { page } = await open({ viewport: PHONE });
  await page.locator("tr.route", { hasText: "orders" }).click();
  const figure = page.locator("tr.function [data-label='calls/s']").first();
  await expect.poll(() => figure.textContent()).toMatch(/\d/);
  expect(
    await page.evaluate(`getComputedStyle(document.querySelector("tr.function td"), "::after").content`),
  ).toBe('"calls/s"');

  await page.evaluate("scrollTo(0, document.body.scrollHeight)");
  await page.route("**/console.json", (route) =>
    route.fulfill({ status: 503, json: { error: "no upstream" } }),
  );
  await expect.poll(() => page.title()).toBe("No answer · Isthmus");
  expect(await page.locator("#stale").textContent()).toMatch(/Its last answer came at \d\d:\d\d:\d\d\.$/);
  expect((await page.locator("#stale").boundingBox())!.y).toBeGreaterThanOrEqual(0);
  expect(await figure.textContent()).toBe("–");
  if (process.env["ISTHMUS_SCREENSHOT"]) await page.screenshot({ path: ".test-cache/screens/no answer.png" });

  await page.unrouteAll();
  await expect.poll(() => figure.textContent()).toMatch(/\d/);
  await page.context().close();
});

it("says that it is out of date if a bridge of 0.9.0 answers, as after a rollback", async () => {
  const { page } = await open({ viewport: LAPTOP });
  await page.route("**/console.json", async (route) => {
    const { ended: _, evidence: __, ...overview } = await (await route.fetch()).json();
    await route.fulfill({ json: { ...overview, version: "0.9.0" } });
  });

  await expect.poll(() => page.title()).toBe("Out of date · Isthmus");
  expect(await page.locator("#stale").textContent()).toMatch(/bridge, which runs 0\.9\.0\. Reload/);
  await page.context().close();
});

it("shows hostile names as text, on a telephone without scrolling sideways", async () => {
  const { page, complaints } = await open({ viewport: PHONE, colorScheme: "dark", deviceScaleFactor: 2 });
  // a stream that carried a single late message has no rate
  await page.locator(".rate", { hasText: "/s" }).first().waitFor();

  const { clusters } = live;
  const node = clusters.bridgeNode;
  const evil = clusters.node("stock3").spawn();
  const names = [
    "<img src=x onerror=document.title='owned'>",
    "'\"><script>document.title='owned'</script>",
    `${"long".repeat(60)}`,
    "orders\u202e\u0000\u001b[2J",
  ];
  for (const name of names) evil.send({ name, node }, 1);
  evil.send({ name: "shell", node }, tuple(atom("system"), tuple(evil.pid, 1), atom("suspend")));
  const cards = page.locator("#problems article");
  await expect
    .poll(() => cards.locator("h3").allTextContents())
    .toEqual(
      expect.arrayContaining(
        [names[0], `:"${names[1]}"`, names[2].slice(0, 160), "orders\\u202e\\u0000\\u001b[2J"].map(
          (name) => `denied: info to ${name}`,
        ),
      ),
    );
  expect(await page.locator("main img, main script").count()).toBe(0);
  expect(await page.title()).toBe("Ready · Isthmus");
  expect(await cards.filter({ hasText: "shell" }).locator("pre").count()).toBe(0);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
  expect(complaints).toEqual([]);
  await page.context().close();
});

it("shows the outage of one function in a thousand, and finds it", async () => {
  const { clusters } = live;
  const route = { from: "shop", to: "billing", nodes: ["billing*"], position: 9 };
  const functions = Array.from({ length: 1000 }, (_, at) => ({ ...route, function: `Billing.Api.f${at}/0` }));
  await clusters.bridge.reload({ routes: [...usualRoutes(), ...functions] });
  const { page, complaints } = await open({ viewport: LAPTOP });

  const { erpc } = clusters.node("shop1").processes;
  for (let calls = 0; calls < 5; calls++)
    await expect(erpc.call(clusters.bridgeNode, "Elixir.Billing.Api", "f777", [])).rejects.toThrow();
  await expect
    .poll(() => firstScreen(page))
    .toMatch(/Outage.*Billing.Api.f777.0.*does not have that function.*1000 functions/s);
  expect(await page.locator("#map .bad").count()).toBe(1);

  await page.getByRole("button", { name: "1000 functions" }).press("Enter");
  expect(await page.locator("tr.function").count()).toBe(1000);
  expect(await page.locator("tr.route:has([aria-expanded=true]) + tr").textContent()).toContain("f777/0");
  await page.getByRole("searchbox").fill("Elixir.Billing.Api:f777/0");
  expect(await page.locator("tr.function th").allTextContents()).toEqual([
    expect.stringMatching(/^Billing.Api.f777\/0outage/),
  ]);
  expect(await violations(page)).toEqual([]);
  expect(complaints).toEqual([]);
  await page.context().close();
});
