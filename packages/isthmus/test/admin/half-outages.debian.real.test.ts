// Half an outage pages once and for as long as it lasts, and a third of one does not. The bridge's own
// classes judge each seeded stream of calls, and promtool evaluates the shipped rules.
import { describe, expect, it } from "vitest";
import {
  evaluate,
  firedAlerts,
  parseScrape,
  periodsOf,
  type Recording,
} from "../../../../test/support/alerts.ts";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { Causes } from "../../../bridge/src/traffic/causes.ts";
import { Traffic } from "../../../bridge/src/traffic/traffic.ts";
import { routesOf } from "../../../bridge/test/balancing/service.ts";
import {
  absent,
  changed,
  DNS_FAILS,
  dialing,
  NO_HOST,
  NO_RECORDS,
  startScene,
  WRONG_COOKIE,
} from "../status/scene.ts";
import { POOL } from "./play.ts";

const SLOW = { timeout: 120_000 };
const REPAIR = 45;

/** One function's calls. */
interface Stream {
  readonly perMinute: number;
  /** How likely a call is to fail. */
  readonly fails: (bridge: number, minute: number) => number;
  /** How likely any other call is to raise an exception that its route lists. */
  readonly listed?: number;
  /** How likely an answered call is to take two seconds. */
  readonly slow?: (minute: number) => number;
}

/** Each stream is a function that is named after its index. */
function record(streams: readonly Stream[], { bridges = 2, minutes = 55, restartAt = -1 } = {}): Recording[] {
  let seed = 1;
  const random = (): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed / 2_147_483_647;
  };
  const clock = new FakeClock();
  const start = () => ({
    causes: new Causes(clock),
    traffic: streams.map((_, at) => new Traffic("shop", "billing", `${at}`)),
  });
  let pool = Array.from({ length: bridges }, start);
  const recordings = pool.map(() => []);

  function call({ fails, listed = 0, slow }: Stream, at: number, minute: number): void {
    const bridge = Math.floor(random() * bridges);
    const { causes, traffic } = pool[bridge]!;
    const own = { from: "shop", to: "billing", target: `${at}`, reason: `${at}` };
    const hasFailed = random() < fails(bridge, minute);
    if (hasFailed || random() < listed) {
      traffic[at]!.failed(undefined);
      causes.add(
        { ...own, kind: "failed", code: hasFailed ? "logged" : "listed", reason: `${at} ${hasFailed}` },
        traffic[at],
      );
      return;
    }
    const isSlow = random() < (slow?.(minute) ?? 0);
    traffic[at]!.answered(isSlow ? 2000 : 10, 0, undefined);
    if (isSlow) causes.add({ ...own, kind: "slow", ms: 2000 }, traffic[at]);
  }

  for (let minute = 0; minute < minutes; minute++) {
    if (minute === restartAt) pool = pool.map(start);
    for (let second = 0; second < 60; second++) {
      for (const [at, stream] of streams.entries())
        for (let due = stream.perMinute / 60; due > 0; due--) if (random() < due) call(stream, at, minute);
      clock.advance(1000);
    }
    for (const [at, bridge] of pool.entries()) recordings[at]!.push(scrapeOf(bridge));
  }
  return recordings;
}

function scrapeOf({ causes, traffic }: { causes: Causes; traffic: readonly Traffic[] }): Map<string, number> {
  const recent = causes.recent(() => ({}));
  const down = recent.flatMap(({ outages }) => outages);
  const slowed = recent.flatMap(({ code, degraded = [] }) => (code === "slowed" ? degraded : []));
  return new Map(
    traffic.flatMap(({ name, successfulCalls, fastCalls, failures }) => {
      const series = (metric: string, more = "") =>
        `isthmus_${metric}{from="shop",to="billing",name="${name}"${more}}`;
      return [
        [series("route_served", ',pool="default"'), 1],
        [series("function_outage"), Number(down.includes(name))],
        [series("function_slowed"), Number(slowed.includes(name))],
        [series("function_calls_total", ',pool="default",outcome="success"'), successfulCalls],
        [series("function_calls_total", ',pool="default",outcome="failure"'), failures],
        [series("call_duration_seconds_bucket", ',le="1"'), fastCalls],
        [series("call_duration_seconds_bucket", ',le="2.5"'), successfulCalls],
        [series("call_duration_seconds_bucket", ',le="+Inf"'), successfulCalls],
      ];
    }),
  );
}

/** For each stream, when an alert fires. */
function firing(alert: string, streams: readonly Stream[], options = {}) {
  const samples = evaluate(record(streams, options), `ALERTS{alertname="${alert}",alertstate="firing"}`);
  return streams.map((_, at) => periodsOf(samples.filter(({ labels }) => labels["name"] === `${at}`)));
}

describe("IsthmusFunctionDown", SLOW, () => {
  const RATES = [30, 80, 600];
  /** The fault lasts from the fifth minute until the repair. One call in 100 fails at all times. */
  const broken = (share: (bridge: number) => number, more = {}): Stream[] =>
    RATES.map((perMinute) => ({
      perMinute,
      fails: (bridge, minute) => Math.max(0.01, minute >= 5 && minute < REPAIR ? share(bridge) : 0),
      ...more,
    }));
  const oneBridge = (bridge: number): number => Number(bridge === 0);

  it("pages once for one broken bridge or caller of two, until the repair", () => {
    const streams = [
      ...broken(oneBridge),
      ...broken(() => 0.5),
      ...broken(() => 1),
      ...broken(() => 0.5, { listed: 0.3 }),
    ];
    for (const [at, periods] of firing("IsthmusFunctionDown", streams).entries()) {
      expect(periods, `stream ${at}`).toHaveLength(1);
      expect(periods[0]!.first, `stream ${at}`).toBeLessThan(5 + 15);
      expect(periods[0]!.last, `stream ${at}`).toBeGreaterThanOrEqual(REPAIR - 1);
      expect(periods[0]!.last, `stream ${at}`).toBeLessThan(REPAIR + 4);
    }
  });

  it("does not page for one of three", () => {
    const streams = [...broken(oneBridge), ...broken(() => 1 / 3), ...broken(() => 0.25)];
    expect(firing("IsthmusFunctionDown", streams, { bridges: 3 }).flat()).toEqual([]);
  });

  it("does not flap near its threshold", () => {
    const shares = [0.38, 0.4, 0.42, 0.44, 0.46];
    const streams = shares.flatMap((share) => [
      ...broken((bridge) => 2 * share * oneBridge(bridge)),
      ...broken(() => share),
    ]);
    const counts = firing("IsthmusFunctionDown", streams).map(({ length }) => length);
    expect(new Set(counts)).toEqual(new Set([0, 1]));
  });
});

describe("IsthmusCallsSlow", SLOW, () => {
  const slowStreams = (slow: Stream["slow"]): Stream[] =>
    [30, 150].map((perMinute) => ({ perMinute, fails: () => 0, slow }));

  it.each([
    ["an hour", -1],
    ["a restart", 80],
    ["a restart while it is pending", 65],
  ])("outlasts %s, and ends with the slowdown", (_, restartAt) => {
    const streams = slowStreams((minute) => (minute >= 60 && minute < 150 ? 1 / 3 : 0.002));
    for (const periods of firing("IsthmusCallsSlow", streams, { bridges: 1, minutes: 160, restartAt }))
      expect(periods).toEqual([{ first: expect.closeTo(71, -0.7), last: expect.closeTo(153, -0.7) }]);
  });

  it.each([
    ["with", 60],
    ["without", 0],
  ])(
    "ends with the bridge's verdict if a function that is always partly slow begins fast, %s a history",
    (_, restartAt) => {
      const streams = slowStreams((minute) => (minute === restartAt ? 0 : 0.2)).slice(1);
      const [scrapes] = record(streams, { bridges: 1, minutes: restartAt + 80, restartAt });
      // Chance decides when the bridge takes such calls for usual ones, so the test chooses that moment.
      const usualAt = restartAt + 60;
      const recording = scrapes!.map((scrape, minute) =>
        minute < usualAt
          ? scrape
          : new Map(Array.from(scrape, ([name, value]) => [name, name.includes("slowed") ? 0 : value])),
      );
      const samples = evaluate([recording], 'ALERTS{alertname="IsthmusCallsSlow",alertstate="firing"}');
      expect(samples.at(-1)!.minute).toBe(usualAt + 1);
    },
  );
});

/** A bridge of the pool whose status is changed in this way for seven minutes. */
async function bridgeWith(edit, pool: object = {}): Promise<Recording> {
  await using scene = await startScene({ routes: routesOf(1) });
  scene.edit = (bridge) => ({ ...edit(bridge), pool: { ...POOL, ...pool } });
  return Array(8).fill(parseScrape(await scene.metrics()));
}

describe("a calling node that is locked out", SLOW, () => {
  const refusing = dialing("shop", { "shop2@shop": WRONG_COOKIE });
  const reaching = changed("shop", ({ connected }) => ({
    connected: [...connected, { ...connected[0], node: "shop2@shop" }],
  }));
  const LOCKED_OUT = ["IsthmusCallerLockedOut"];

  it("pages after five minutes, with one alert for the pool", async () => {
    const bridge = await bridgeWith(refusing);
    const samples = evaluate([bridge, bridge], 'ALERTS{severity="critical",alertstate="firing"}');
    expect(samples).toMatchObject([5, 6, 7].map((minute) => ({ minute, labels: { node: "shop2@shop" } })));
  });

  it("does not page while a bridge of its pool reaches it, even a held one", async () => {
    const refused = await bridgeWith(refusing);
    const other = await bridgeWith(reaching);
    expect(firedAlerts([refused, other])).toEqual([]);
    expect(firedAlerts([refused, await bridgeWith(reaching, { held: true })])).toEqual([
      "IsthmusRolloutHeld",
    ]);
    expect(firedAlerts([refused, await bridgeWith(reaching, { name: "other" })])).toEqual(LOCKED_OUT);
  });

  it("does not page if only a held bridge finds it", async () => {
    const pool = [await bridgeWith(refusing, { held: true }), await bridgeWith((bridge) => bridge)];
    expect(firedAlerts(pool)).toEqual(["IsthmusRolloutHeld"]);
  });

  it("leaves the page to IsthmusClusterAway if all nodes are", async () => {
    const bridge = await bridgeWith(absent("shop", { "shop2@shop": WRONG_COOKIE }));
    expect(firedAlerts([bridge, bridge])).toEqual(["IsthmusClusterAway"]);
  });
});

it.each([
  ["only warns if its name has no records", NO_RECORDS, "IsthmusCallersStopped"],
  ["pages if its discovery fails otherwise", DNS_FAILS, "IsthmusClusterAway"],
])("a calling cluster that is usually absent %s", SLOW, async (_, topology, alert) => {
  for (const nodes of [{}, { "job@10.0.0.1": NO_HOST }])
    expect(firedAlerts([await bridgeWith(absent("shop", nodes, topology))])).toEqual([alert]);
});
