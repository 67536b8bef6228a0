// The dashboard's first panels agree with `isthmus status`. Real bridges produce the series.
import { readFileSync } from "node:fs";
import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { DOWN, evaluate, parseScrape, type Recording, repeated } from "../../../../test/support/alerts.ts";
import { isNightly } from "../../../../test/support/nightly.ts";
import { OPEN_PIDS } from "../../../../test/support/open-pids.ts";
import { SCRAPERS } from "../../../../test/support/scrapers.ts";
import { hangs, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { absent, dialing, NO_RECORDS, type Scene, startScene, WRONG_COOKIE } from "../status/scene.ts";

const { panels } = JSON.parse(
  readFileSync(new URL("../../monitoring/grafana.json", import.meta.url), "utf8"),
);
const ORDERS = { from: "shop", to: "billing", name: "orders", nodes: ["billing0@billing"] };
const ROUTES = [...routesOf(1), { ...routesOf(2)[1], rate: { perSecond: 1, burst: 2 } }, ORDERS];
const COUPON = new Map([[atom("__struct__"), atom("Elixir.Shop.Coupon")]]);
const SHARE = "Successful calls";
const UNSERVED = "Routes that no bridge serves";

/** @param legend a part of the query's legend, if that is not the panel's first query */
function shown(title: string, pool: readonly Recording[], legend = ""): number[] {
  const { targets } = panels.find((one) => one.title === title);
  const { expr } = targets.find(({ legendFormat }) => legendFormat.includes(legend));
  const query = expr.replaceAll("$instance", ".*").replaceAll("$__rate_interval", "4m");
  const [plain, ...labelled] = [undefined, ...(isNightly ? Object.values(SCRAPERS) : [])].map((scraper) =>
    evaluate(pool, query, [pool[0]!.length - 1], scraper).map(({ value }) => Number(value.toFixed(3))),
  );
  for (const values of labelled) expect(values, "with the labels that scrapers add").toEqual(plain);
  return plain!;
}

const times = (count: number, run: (at: number) => unknown) =>
  Promise.allSettled(Array.from({ length: count }, (_, at) => run(at)));
const scrape = async (scene: Scene) => parseScrape(await scene.metrics());
const orders = ({ clusters }: Scene) => ({ name: "orders", node: clusters.bridgeNode });
const casts = (scene: Scene, count: number, denied: number) =>
  times(count, (at) => scene.clusters.node("shop1").cast(orders(scene), at < denied ? COUPON : at));

/** Calls a process of billing by its pid. It answers only even numbers. */
async function callPid(scene: Scene, requests: readonly unknown[]): Promise<void> {
  const shop = scene.clusters.node("shop1");
  const pid = await shop.call(orders(scene), "pid");
  const waiting = new AbortController();
  const calls = times(requests.length, (at) => shop.call(pid, requests[at], { signal: waiting.signal }));
  for (const ms of [0, 2000]) await scene.pass(ms);
  waiting.abort();
  await calls;
}

describe("the share of successes", { timeout: 60_000 }, () => {
  it.each<[string, number | undefined, (scene: Scene) => unknown, object?]>([
    ["a quiet night", undefined, () => undefined],
    [
      "calls that raise",
      0.75,
      (scene) => {
        let calls = 0;
        scene.work.fill(() => (calls++ < 2 ? raises() : OK));
        return times(8, () => scene.call(0));
      },
    ],
    ["a flood that meets a rate", 0.2, (scene) => times(10, () => scene.call(1))],
    [
      "denied calls",
      0.5,
      (scene) => times(8, (at) => scene.clusters.node("shop1").call(orders(scene), at % 2 ? COUPON : 0)),
    ],
    ["casts", undefined, (scene) => casts(scene, 20, 0)],
    ["casts of which a few are denied", 0.95, (scene) => casts(scene, 20, 1)],
    ["casts that are all denied", 0, (scene) => casts(scene, 20, 20)],
    [
      "casts beside calls that raise",
      0,
      (scene) => {
        scene.work.fill(raises);
        return Promise.all([casts(scene, 20, 0), scene.call(0)]);
      },
    ],
    ["calls to a pid", 0.6, (scene) => callPid(scene, [0, 1, 2, 3]), { policy: [OPEN_PIDS] }],
  ])("is that of the status for %s", async (_, share, traffic, options) => {
    await using scene = await startScene({ routes: ROUTES, ...options });
    const billing = scene.clusters.node("billing0");
    const worker = billing.serve("worker", { call: (n) => (n % 2 ? hangs() : OK) });
    billing.serve("orders", {
      call: (request) => (typeof request === "number" ? OK : worker.pid),
      cast: () => undefined,
    });
    await scene.during(2);
    const before = await scrape(scene);
    await traffic(scene);
    await scene.pass(0);

    // For casts, the status has the two counts in place of a share.
    const { calls, successes, messages, refusedMessages } = scene.overview().evidence;
    const delivered = refusedMessages > 0 ? messages / (messages + refusedMessages) : undefined;
    expect(calls > 0 ? successes / calls : delivered).toBe(share);
    const pool = repeated(before, await scrape(scene), { bridges: 1, minutes: 6 });
    expect(shown(SHARE, pool)).toEqual(share === undefined ? [] : [share]);
  });

  it.each([
    ["the service is away", undefined, 0, [0], [1]],
    ["the callers have stopped, who were usually there", absent("shop", {}, NO_RECORDS), 10, [0], [1]],
    ["nightly jobs are away by day", absent("shop", {}, NO_RECORDS), 1, [], [0]],
  ])("tells an outage from a quiet night if %s", async (_, edit, minutesBefore, share, unserved) => {
    await using scene = await startScene({ routes: routesOf(1) });
    const before = await scrape(scene);
    if (edit !== undefined) scene.edit = edit;
    else for (const at of [0, 1, 2]) await scene.clusters.node(`billing${at}`).close();
    await scene.during(6);
    const pool = [[...Array(minutesBefore).fill(before), ...Array(6).fill(await scrape(scene))]];
    expect([shown(SHARE, pool), shown(UNSERVED, pool)]).toEqual([share, unserved]);
  });
});

it("a node that is locked out is a problem, unless a bridge reaches it", { timeout: 60_000 }, async () => {
  await using refused = await startScene({ routes: routesOf(1) });
  await using reaching = await startScene({ routes: routesOf(1) });
  refused.edit = dialing("shop", { "shop2@shop": WRONG_COOKIE });
  await reaching.clusters.start("shop2@shop");
  const [one, other] = [[await scrape(refused)], [await scrape(reaching)]];
  expect(shown("Pool problems", [one, one], "locked out")).toEqual([1]);
  expect(shown("Pool problems", [one, other], "locked out")).toEqual([]);
});

it("a bridge that is down is not ready, and a replaced one has gone", { timeout: 60_000 }, async () => {
  await using scene = await startScene({ routes: routesOf(1) });
  const up = await scrape(scene);
  const gone = new Map();
  expect(
    shown("Ready", [
      [up, up, up],
      [up, DOWN, DOWN],
    ]).sort(),
  ).toEqual([0, 1]);
  expect(
    shown("Ready", [
      [gone, up, up],
      [up, DOWN, gone],
    ]),
  ).toEqual([1]);
});
