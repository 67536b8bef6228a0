// Evaluates the alerts and the dashboard's queries with promtool, for two pools that one Prometheus job
// scrapes.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";

const folder = fileURLToPath(new URL("../../monitoring/", import.meta.url));
const { panels } = JSON.parse(readFileSync(`${folder}grafana.json`, "utf8"));
const ROUTE = 'isthmus_route_served{pool="default",from="shop",to="billing",name="orders"}';
const CONNECTIONS = 'isthmus_cluster_connections{cluster="shop",kind="visible"}';
const HELD = 'isthmus_pool_held{pool="default"}';
const entry = (metric: string) => `isthmus_${metric}{entry="0",from="shop",to="billing",scope="pg"}`;

/** The values of series in promtool's notation, one a minute. */
type Series = Readonly<Record<string, string>>;

describe.each(["namespace", "cluster"])("two pools with one name, whose targets differ in %s", (label) => {
  function bridge(pool: string, id: number, changed: Series = {}) {
    const all: Series = {
      'isthmus_build_info{version="1"}': "1x30",
      "isthmus_ready{}": "1x30",
      'isthmus_pool_bridges{pool="default"}': "2x30",
      [`isthmus_config_info{sha256="${pool}"}`]: "1x30",
      [HELD]: "0x30",
      [ROUTE]: "1x30",
      [CONNECTIONS]: "2x30",
      ...changed,
    };
    return Object.entries(all).map(([series, values]) => ({
      series: (label === "cluster" ? series.replace("{cluster=", "{exported_cluster=") : series).replace(
        "{",
        `{job="pods",${label}="${pool}",instance="${pool}${id}",`,
      ),
      values,
    }));
  }

  /**
   * Expects the results of queries after 20 minutes, in which the pool `eu` is healthy and `us` has these
   * bridges.
   */
  function check(
    us: readonly Series[],
    results: Readonly<Record<string, Record<string, number>>>,
    at = "20m",
  ): void {
    const input_series = [
      bridge("eu", 0),
      bridge("eu", 1),
      ...us.map((one, id) => bridge("us", id, one)),
    ].flat();
    const promql_expr_test = Object.entries(results).map(([expr, samples]) => ({
      expr,
      eval_time: at,
      exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels, value })),
    }));
    const work = mkdtempSync(join(tmpdir(), "isthmus-"));
    const tests = [{ interval: "1m", input_series, promql_expr_test }];
    writeFileSync(join(work, "test.yaml"), JSON.stringify({ rule_files: [`${folder}alerts.yaml`], tests }));
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", join(work, "test.yaml")]);
    rmSync(work, { recursive: true });
    expect(status, `${stdout}${stderr}`).toBe(0);
  }

  const FIRING = `count by (alertname, severity, ${label}) (ALERTS{alertstate="firing"})`;
  const alert = (name: string, severity: string) => ({
    [`{alertname="${name}",severity="${severity}",${label}="us"}`]: 1,
  });
  const panel = (title: string, target = 0): string =>
    panels
      .find((one) => one.title === title)
      .targets[target].expr.replaceAll("$instance", ".*")
      .replaceAll("$__rate_interval", "5m");
  const perPool = (title: string, target = 0) => `sum by (${label}) (${panel(title, target)})`;
  const each = (eu: number, us: number) => ({ [`{${label}="eu"}`]: eu, [`{${label}="us"}`]: us });
  const UNSERVED = panel("Routes that no bridge serves");

  it("raise no alert while one bridge of each serves the route", () => {
    check([{}, { [ROUTE]: "0x30" }], {
      [FIRING]: {},
      [UNSERVED]: { "{}": 0 },
      [perPool("Bridges that serve each route")]: each(2, 1),
      [perPool("Connected nodes")]: each(2, 2),
      [perPool("Pool size", 2)]: each(1, 1),
    });
  });

  it("raise one alert for each pair of clusters when a node is scaled away", () => {
    const up = (name: string) => `isthmus_route_nodes{from="shop",to="billing",name="${name}",state="up"}`;
    const fewer = { [up("a")]: "2x59 1x20", [up("b")]: "2x59 1x20" };
    const degraded = `count by (${label}) (ALERTS{alertname="IsthmusRouteDegraded",alertstate="firing",state="up"})`;
    check([fewer, fewer], { [degraded]: { [`{${label}="us"}`]: 1 } }, "76m");
  });

  it("do not hide each other's outage", () => {
    check([{ [ROUTE]: "0x30" }, { [ROUTE]: "0x30" }], {
      [FIRING]: alert("IsthmusRouteUnserved", "critical"),
      [UNSERVED]: { "{}": 1 },
    });
    check([{ 'isthmus_build_info{version="1"}': "1x5 stale" }], {
      [FIRING]: alert("IsthmusMissing", "critical"),
    });
  });

  it("leave out a bridge's warning about a function only where the pool's alert fires", () => {
    const nodes = 'isthmus_route_nodes{from="shop",to="billing",name="orders",kind="function",state="up"}';
    const serving = (values: string) => ({ [ROUTE]: values, [nodes]: values });
    const ever = FIRING.replace(/ALERTS.*}/, "last_over_time($&[20m])");
    const unserved = alert("IsthmusRouteUnserved", "critical");
    const warning = alert("IsthmusFunctionWithoutNode", "warning");

    check([serving("0x30"), serving("0x30")], { [ever]: unserved });
    check([serving("0x30"), {}], { [FIRING]: warning });
    check([serving("0x30"), serving("0 1 ".repeat(15).trim())], { [FIRING]: warning });
    check([{ ...serving("0x30"), [nodes.replace("orders", "other")]: "0x30" }], {
      [FIRING]: { ...unserved, ...warning },
    });
    // The second bridge is scraped later.
    check([serving("1x5 0x25"), serving("1x6 0x24")], { [ever]: unserved });

    // A pool with another name has the same target labels, and only one of its bridges has lost the function.
    const inOtherPool = (values: string) => ({
      [ROUTE]: "_x30",
      [ROUTE.replace("default", "other")]: values,
      [nodes]: values,
    });
    for (const lost of ["0x30", "1x18 0x12"])
      check([serving("0x30"), inOtherPool(lost), inOtherPool("1x30")], {
        [FIRING]: { ...unserved, ...warning },
      });
  });

  it("open the dashboard with the share of successful calls, and the denials", () => {
    const calls = (metric: string) => `isthmus_${metric}{from="shop",to="billing",name="orders"}`;
    const counters = {
      [calls("call_duration_seconds_count")]: "0+420x30",
      [calls("call_failures_total")]: "0+120x30",
      [calls("calls_abandoned_total")]: "0+60x30",
      'isthmus_denied_total{cluster="shop",name="orders",reason="denied"}': "0+180x30",
    };
    check([counters], {
      [perPool(panels[0].title)]: { [`{${label}="us"}`]: 0.75 },
      [perPool(panels[1].title)]: each(0, 3),
    });
  });

  it("blame the calling cluster when it stops, and the route while any bridge reaches that cluster", () => {
    const alone = { [ROUTE]: "0x30", [CONNECTIONS]: "0x30" };
    const away = alert("IsthmusClusterAway", "critical");
    check([alone], { [FIRING]: away });
    check([alone, { [ROUTE]: "0x30" }], {
      [FIRING]: { ...away, ...alert("IsthmusRouteUnserved", "critical") },
    });
  });

  it("raise only a warning for a held bridge, even if it has a new route or misses a cluster", () => {
    const held = {
      [HELD]: "1x30",
      "isthmus_ready{}": "0x30",
      [CONNECTIONS]: "0x30",
      [ROUTE.replace("orders", "new")]: "0x30",
    };
    check([{}, {}, held], {
      [FIRING]: alert("IsthmusRolloutHeld", "warning"),
      [UNSERVED]: { "{}": 0 },
      [perPool("Pool problems", 4)]: { [`{${label}="us"}`]: 1 },
    });
  });

  it("report an entry that has lost its members, and a PubSub that never had any", () => {
    const members = entry("group_members");
    const empty = { [FIRING]: alert("IsthmusGroupEmpty", "warning") };
    check([{ [members]: "3x5 stale" }, { [members]: "_x6 0x24" }], empty);
    check([{ [members]: "0x30", [entry("broadcasts_filtered_total")]: "0x30" }], empty);
    check([{ [members]: "0x30" }], { [FIRING]: {} });
    check([{ [members]: "3x5 0x25" }, { [members]: "3x30" }], { [FIRING]: {} });
  });

  it("report dropped broadcasts as such, and not as denied signals", () => {
    const denied = 'isthmus_denied_total{cluster="shop",name="(group)",reason="BROADCAST_LIMIT"}';
    check([{ [entry("broadcasts_dropped_total")]: "0+600x30", [denied]: "0+600x30" }], {
      [FIRING]: alert("IsthmusBroadcastsDropped", "warning"),
    });
  });
});

it("every stat panel has thresholds, and shows only the bridges that run now", () => {
  for (const { fieldConfig, targets } of panels.filter(({ type }) => type === "stat")) {
    expect(fieldConfig.defaults.thresholds.steps).not.toEqual([]);
    expect(targets).toMatchObject([{ instant: true }]);
  }
});
