// Checks the Prometheus alerts and the Grafana dashboard in monitoring/ with promtool.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { evaluate, parseScrape, repeated, replayAlerts } from "../../../../test/support/alerts.ts";
import { SCRAPERS } from "../../../../test/support/scrapers.ts";
import { Metrics } from "../../src/admin/metrics.ts";
import { RUNNING } from "./sample.ts";

const folder = fileURLToPath(new URL("../../monitoring/", import.meta.url));
const dashboard = JSON.parse(readFileSync(`${folder}grafana.json`, "utf8")) as {
  readonly panels: readonly {
    readonly title: string;
    readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[];
  }[];
};

function promtool(args: readonly string[], input = ""): string {
  const { status, stdout, stderr, error } = spawnSync("promtool", args, { input, encoding: "utf8" });
  if (error !== undefined) throw error;
  expect(status, `${stdout}${stderr}`).toBe(0);
  return stdout;
}

async function metrics(): Promise<string> {
  const all = new Metrics();
  const text = await all.collect(RUNNING, { ready: true, state: "running", reasons: [] });
  all.close();
  return text;
}

it("the alert rules are valid, and fire as their tests expect", () => {
  expect(promtool(["check", "rules", `${folder}alerts.yaml`])).toContain("SUCCESS");
  const tests = fileURLToPath(new URL("alerts.test.yaml", import.meta.url));
  promtool(["test", "rules", tests]);
  const tested = [
    "alerts.test.yaml",
    "pools.debian.real.test.ts",
    "verdicts.debian.real.test.ts",
    "half-outages.debian.real.test.ts",
  ]
    .map((file) => readFileSync(new URL(file, import.meta.url), "utf8"))
    .join();
  const alerts = readFileSync(`${folder}alerts.yaml`, "utf8").matchAll(/alert: (\w+)/g);
  expect(Array.from(alerts, ([, name]) => name!).filter((name) => !tested.includes(name))).toEqual([]);
});

const { tests } = parse(readFileSync(new URL("alerts.test.yaml", import.meta.url), "utf8"));
for (const { name = "a pair of bridges", input_series: series, interval, ...checks } of tests)
  it(`the labels that scrapers add change no alert: ${name}`, { timeout: 120_000 }, () => {
    const times = (checks.alert_rule_test ?? checks.promql_expr_test).map(({ eval_time }) => eval_time);
    const minutes = [...new Set<string>(times)].map((time) => Number.parseInt(time, 10));
    replayAlerts({ series, interval }, 'ALERTS{alertstate="firing"}', minutes);
  });

it("the dashboard names BEAM nodes, and not the machines that scrapers add", { timeout: 120_000 }, () => {
  const own = 'cluster="shop",node="shop1@h"';
  const scrape = (calls: number) =>
    parseScrape(
      [
        `isthmus_node_calls_in_flight{${own}} 1`,
        `isthmus_node_silent{${own}} 1`,
        `isthmus_node_call_failures_total{${own}} ${calls}`,
        `isthmus_caller_locked_out{${own}} 1`,
        'isthmus_caller_locked_out{cluster="shop",node="shop2@h"} 0',
        'isthmus_pool_left_out_node{node="shop1@h"} 1',
      ].join("\n"),
    );
  const pool = repeated(scrape(0), scrape(5), { bridges: 2, minutes: 4 });
  const queries = dashboard.panels.flatMap(({ targets }) =>
    targets.filter(({ legendFormat }) => legendFormat.includes("{{node}}")),
  );
  expect(queries).toHaveLength(5);
  for (const scraper of Object.values(SCRAPERS))
    for (const { expr } of queries) {
      const query = expr.replaceAll("$instance", ".*").replaceAll("$__rate_interval", "4m");
      const nodes = evaluate(pool, query, [4], scraper).map(({ labels }) => labels["node"]);
      expect(nodes, expr).toEqual(["shop1@h"]);
    }
});

it("the queries of the dashboard are valid", () => {
  const queries = dashboard.panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));
  expect(queries.length).toBeGreaterThan(10);
  const rules = queries.map((expr, i) => ({
    record: `query:${i}`,
    expr: expr.replaceAll("$__rate_interval", "1m"),
  }));
  const work = mkdtempSync(join(tmpdir(), "isthmus-"));
  // promtool reads YAML, and JSON is valid YAML.
  writeFileSync(join(work, "rules.yaml"), JSON.stringify({ groups: [{ name: "dashboard", rules }] }));
  expect(promtool(["check", "rules", join(work, "rules.yaml")])).toContain(`${queries.length} rules found`);
  rmSync(work, { recursive: true });
});

it("rules and dashboard use only metrics and labels that the bridge has", async () => {
  const text = await metrics();
  const own = text.split("\n").filter((line) => /^(# \w+ )?isthmus_/.test(line));
  promtool(["check", "metrics"], `${own.join("\n")}\n`);
  const labels = new Map<string, Set<string>>();
  for (const [, name, list = ""] of text.matchAll(/^(\w+)(?:\{(.*)\})? /gm))
    labels.set(name!, new Set([...list.matchAll(/(\w+)="/g)].map(([, label]) => label!)));
  for (const file of readdirSync(folder)) {
    const used = readFileSync(folder + file, "utf8").matchAll(/\b((?:isthmus|nodejs)_\w+)(?:\{(.*?)\})?/g);
    for (const [, name, matchers = ""] of used) {
      expect(labels.has(name!), `${name} in ${file}`).toBe(true);
      for (const [, label] of matchers.matchAll(/(\w+)\\?!?=/g))
        expect(["instance", "job", "exported_cluster", ...labels.get(name!)!]).toContain(label);
    }
  }
});
