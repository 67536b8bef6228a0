// Plays the metrics of bridges to the shipped alert rules, with promtool.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import { isNightly } from "./nightly.ts";
import { root } from "./pages.ts";
import { type InputSeries, ownLabels, SCRAPERS, type Scraper } from "./scrapers.ts";

/** The value of each series of one bridge. */
export type Scrape = ReadonlyMap<string, number>;
/** One bridge's scrape for each minute. */
export type Recording = readonly Scrape[];

export const DOWN: Scrape = new Map([["up", 0]]);
const COUNTER = /^\w+_(total|count|sum|bucket)(\{|$)/;

/** Leaves out the metrics of Node.js, which say only how busy the test's machine is. */
export function parseScrape(text: string): Scrape {
  const samples = Array.from(
    text.matchAll(/^(isthmus_.*) (\S+)$/gm),
    ([, series, value]) => [series!, Number(value)] as const,
  );
  return new Map([["up", 1], ...samples]);
}

/** The sum of the series that match. */
export function total(scrape: Scrape, pattern: RegExp): number {
  return [...scrape].reduce((sum, [series, value]) => (pattern.test(series) ? sum + value : sum), 0);
}

/** Repeats what has happened between two scrapes once a minute, on each bridge of a pool in turn. */
export function repeated(before: Scrape, after: Scrape, { bridges = 3, minutes = 15 } = {}): Recording[] {
  const afterTimes = (times: number): Scrape => {
    const scrape = new Map(after);
    for (const [series, value] of after) {
      if (!COUNTER.test(series)) continue;

      const start = before.get(series) ?? 0;
      if (times === 0 && !before.has(series)) scrape.delete(series);
      else scrape.set(series, start + times * (value - start));
    }
    return scrape;
  };

  return Array.from({ length: bridges }, (_, bridge) =>
    Array.from({ length: minutes + 1 }, (_, minute) => afterTimes(Math.ceil((minute - bridge) / bridges))),
  );
}

/**
 * The sorted names of the alerts that fire at any time, or from the given minute on. At night, it also
 * checks that the labels that scrapers add make no difference.
 */
export function firedAlerts(pool: readonly Recording[], from = 0): string[] {
  const minutes = pool[0]!.length - 1;
  const expr = `last_over_time(ALERTS{alertstate="firing"}[${minutes - from}m])`;
  const fired = (isNightly ? replayAlerts : query)({ series: pool.flatMap(seriesOf) }, expr, [minutes]);
  return [...new Set(fired.map(({ labels }) => labels["alertname"]!))].sort();
}

/** What Prometheus has scraped. By default, it has done so once a minute. */
interface Input {
  readonly series: readonly InputSeries[];
  readonly interval?: string;
}

/** Evaluates a query for alerts, and checks that they say the same behind each kind of scraper. */
export function replayAlerts(input: Input, expr: string, minutes: readonly number[]): Sample[] {
  const said = (samples: readonly Sample[]) =>
    samples.map(({ minute, labels }) => `${minute} ${JSON.stringify(ownLabels(labels))}`).sort();
  const plain = query(input, expr, minutes);
  for (const [name, scraper] of Object.entries(SCRAPERS))
    expect(said(query({ ...input, series: input.series.map(scraper) }, expr, minutes)), name).toEqual(
      said(plain),
    );
  return plain;
}

export interface Sample {
  readonly minute: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The results of a query at these minutes, or else at each one. */
export function evaluate(
  pool: readonly Recording[],
  expr: string,
  minutes = [...pool[0]!.keys()],
  scraper: Scraper = (series) => series,
): Sample[] {
  return query({ series: pool.flatMap(seriesOf).map(scraper) }, expr, minutes);
}

function query({ series, interval = "1m" }: Input, expr: string, minutes: readonly number[]): Sample[] {
  // promtool can only compare, so we expect nothing and read the results from its complaints.
  const test = {
    interval,
    input_series: series,
    promql_expr_test: minutes.map((minute) => ({ expr, eval_time: `${minute}m`, exp_samples: [] })),
  };

  const folder = mkdtempSync(join(tmpdir(), "isthmus-"));
  const file = join(folder, "test.yaml");
  const rules = `${root}packages/isthmus/monitoring/alerts.yaml`;
  writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: "30s", tests: [test] }));
  const { status, stdout, stderr, error } = spawnSync("promtool", ["test", "rules", file]);
  rmSync(folder, { recursive: true });

  const complaints = [
    ...`${stdout}${stderr}`.matchAll(/time: (?:(\d+)h)?(?:(\d+)m)?.*\n.*exp: nil\n.*got: (.*)/g),
  ];
  if (status !== 0 && complaints.length === 0)
    throw error ?? new Error(`promtool failed: ${stdout}${stderr}`);
  return complaints.flatMap(([, hours = 0, rest = 0, samples]) =>
    Array.from(samples!.matchAll(/\{(.*?)\} ([^\s,]+)/g), ([, labels, value]) => ({
      minute: 60 * Number(hours) + Number(rest),
      labels: Object.fromEntries(Array.from(labels!.matchAll(/(\w+)="(.*?)"/g), (pair) => pair.slice(1))),
      value: Number(value),
    })),
  );
}

/** The first and the last minute of each unbroken run of samples. */
export function periodsOf(samples: readonly Sample[]): { first: number; last: number }[] {
  const periods: { first: number; last: number }[] = [];
  for (const minute of new Set(samples.map((one) => one.minute))) {
    const open = periods.at(-1);
    if (open?.last === minute - 1) open.last = minute;
    else periods.push({ first: minute, last: minute });
  }
  return periods;
}

function seriesOf(recording: Recording, bridge: number): InputSeries[] {
  const names = new Set(recording.flatMap((scrape) => [...scrape.keys()]));
  return Array.from(names, (name) => ({
    series: (name.includes("{") ? name : `${name}{}`).replace("{", `{job="isthmus",instance="${bridge}",`),
    values: recording.map((scrape) => scrape.get(name)?.toFixed(3) ?? "stale").join(" "),
  }));
}
