// Where the alerts about calls draw their lines. test/strict/incidents.debian.test.ts has real metrics.
import { expect, it } from "vitest";
import { firedAlerts, parseScrape, repeated } from "../../../../test/support/alerts.ts";

const scrape = (...lines: string[]) => parseScrape(["isthmus_build_info 1", ...lines].join("\n"));
const denied = (name: string, reason: string, count = 1) =>
  scrape(`isthmus_denied_total{cluster="shop",name="${name}",reason="${reason}"} ${count}`);
const calls = (name: string, failed: number, answered: number) =>
  scrape(
    `isthmus_call_failures_total{name="${name}"} ${failed}`,
    `isthmus_call_duration_seconds_count{name="${name}"} ${answered}`,
  );
const slow = (count: number, fast = 0) =>
  scrape(
    ...["1", "5", "+Inf"].map(
      (le) => `isthmus_call_duration_seconds_bucket{le="${le}"} ${le === "1" ? fast : fast + count}`,
    ),
  );

const STEADY = [
  ["a denial", "IsthmusSignalsDenied", scrape(), denied("api:run/1", "boundary")],
  ["a denial by a rule", "IsthmusSignalsDenied", scrape(), denied("api:*", "denied")],
  ["a denial of a rule's function", "IsthmusSignalsDenied", scrape(), denied("(rpc)", "boundary")],
  ["a broadcast that a rule denies", "IsthmusSignalsDenied", scrape(), denied("(group)", "denied")],
  ["a failure", "IsthmusCallsFail", calls("api:run/1", 0, 0), calls("api:run/1", 1, 1)],
  ["a failure under a busy pattern", "IsthmusCallsFail", calls("api:*", 0, 0), calls("api:*", 1, 1000)],
  ["a slow call", "IsthmusCallsSlow", slow(0), slow(1)],
] as const;

it.each(STEADY)(
  "%s each minute fires %s within 15 minutes, also among ten bridges",
  (_, alert, before, after) => {
    for (const bridges of [1, 10]) expect(firedAlerts(repeated(before, after, { bridges }))).toEqual([alert]);
  },
);

it.each(STEADY)("%s fires no %s if it happens once", (_, _alert, before, after) => {
  expect(firedAlerts([[before, before, ...Array(20).fill(after)]])).toEqual([]);
});

it.each([
  ["refusals by rate", "api:run/1", "more than rate"],
  ["calls to functions that nothing exports", "(rpc)", "denied"],
  ["calls to names that nothing exports", "(other)", "no route"],
])("%s fire an alert only above one a second", (_, name, reason) => {
  const perMinute = (count: number) =>
    firedAlerts(repeated(scrape(), denied(name, reason, count), { bridges: 1 }));
  expect([perMinute(50), perMinute(70)]).toEqual([[], ["IsthmusSignalsDenied"]]);
});

it("a busy function may fail now and then", () => {
  expect(firedAlerts(repeated(calls("api:run/1", 0, 0), calls("api:run/1", 1, 1000)))).toEqual([]);
});

it.each([
  ["api:find/1", { cancelled: 75, answered: 25, raised: 0 }, []],
  ["api:find/1", { cancelled: 90, answered: 10, raised: 0 }, []],
  ["api:find/1", { cancelled: 6, answered: 93, raised: 1 }, []],
  ["api:*", { cancelled: 75, answered: 25, raised: 0 }, []],
  ["api:find/1", { cancelled: 95, answered: 5, raised: 0 }, ["IsthmusCallsFail"]],
  ["api:find/1", { cancelled: 60, answered: 30, raised: 10 }, ["IsthmusCallsFail"]],
  ["api:*", { cancelled: 75, answered: 1000, raised: 1 }, ["IsthmusCallsFail"]],
])("%s with %o each minute fires %j", (name, { cancelled, answered, raised }, alerts) => {
  const after = (minutes: number) =>
    scrape(
      `isthmus_call_failures_total{name="${name}"} ${minutes * (cancelled + raised)}`,
      `isthmus_calls_abandoned_total{name="${name}"} ${minutes * cancelled}`,
      `isthmus_calls_cancelled_total{name="${name}"} ${minutes * cancelled}`,
      `isthmus_call_duration_seconds_count{name="${name}"} ${minutes * (cancelled + answered)}`,
    );
  expect(firedAlerts(repeated(after(0), after(1), { bridges: 1 }))).toEqual(alerts);
});

const overTime = (metricsAt, minutes = 30) => Array.from({ length: minutes }, (_, at) => metricsAt(at));

it("a busy pattern may fail every four minutes", () => {
  expect(firedAlerts([overTime((at) => calls("api:*", Math.floor(at / 4), 6000 * at))])).toEqual([]);
});

it("healthy bridges do not hide one whose calls fail", () => {
  const bridges = [12, 0, 0].map((failed) => overTime((at) => calls("api:run/1", failed * at, 100 * at)));
  expect(firedAlerts(bridges)).toEqual(["IsthmusCallsFail"]);
});

it("healthy bridges do not hide one whose calls are slow", () => {
  const bridges = [12, 0, 0].map((count) => overTime((at) => slow(count * at, 100 * at)));
  expect(firedAlerts(bridges)).toEqual(["IsthmusCallsSlow"]);
});

it("a busy pattern may keep its usual share of failures", () => {
  const recording = overTime((at) => calls("api:*", 3 * at, 30_000 * at), 150);
  // The first two hours show what is usual.
  expect(firedAlerts([recording], 125)).toEqual([]);
});

it.each([0, 0.02])("a function that breaks shows under a pattern with %f failures a minute", (usual) => {
  const failures = (at: number) => Math.floor(usual * at) + Math.max(0, at - 120);
  const recording = overTime((at) => calls("api:*", failures(at), 30_000 * at), 136);
  expect(firedAlerts([recording], 120)).toEqual(["IsthmusCallsFail"]);
});

it("an earlier burst of failures does not hide a function that breaks under a pattern", () => {
  const failures = (at: number) => (at > 30 ? 200 : 0) + Math.max(0, at - 250);
  const recording = overTime((at) => calls("api:*", failures(at), 600 * at), 266);
  expect(firedAlerts([recording], 250)).toEqual(["IsthmusCallsFail"]);
});
