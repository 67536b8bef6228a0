import { describe, expect, it } from "vitest";
import type { ClusterOptions } from "../../../bridge/src/plan/options.ts";
import { Metrics } from "../../src/admin/metrics.ts";
import { readiness } from "../../src/admin/readiness.ts";
import type { DaemonStatus } from "../../src/admin/status.ts";
import { RUNNING } from "./sample.ts";

const CLUSTERS: Readonly<Record<string, ClusterOptions>> = {
  shop: { node: "bridge@10.0.0.5", cookie: "a" },
  billing: { site: "south" },
};

async function collect(metrics: Metrics, status: DaemonStatus): Promise<string[]> {
  return (await metrics.collect(status, readiness(CLUSTERS, status))).split("\n");
}

describe("the metrics", () => {
  it("cover the whole status", async () => {
    const metrics = new Metrics();
    const lines = await collect(metrics, RUNNING);
    for (const line of [
      'isthmus_build_info{version="1.2.3"} 1',
      "isthmus_ready 1",
      'isthmus_state{state="running"} 1',
      'isthmus_state{state="standby"} 0',
      "isthmus_activations_total 2",
      "isthmus_config_last_reload_successful 0",
      "isthmus_log_lines_lost_total 7",
      'isthmus_name_nodes{from="shop",to="billing",name="orders",state="registered"} 1',
      'isthmus_name_nodes{from="shop",to="billing",name="stock",state="registered"} 0',
      'isthmus_route_nodes{from="shop",to="billing",name="Billing.Api.*",kind="function",state="starting"} 1',
      'isthmus_node_calls_in_flight{cluster="billing",node="billing1@h"} 4',
      'isthmus_node_call_failures_total{cluster="billing",node="billing1@h"} 7',
      'isthmus_node_failing{from="shop",to="billing",name="orders",node="billing1@h"} 1',
      'isthmus_node_silent{cluster="shop",node="shop1@10.0.0.11"} 0',
      'isthmus_route_served{from="shop",to="billing",name="orders",pool="default"} 1',
      'isthmus_route_served{from="shop",to="billing",name="stock",pool="default"} 0',
      'isthmus_pool_bridges{pool="default"} 2',
      'isthmus_pool_held{pool="default"} 0',
      'isthmus_pool_seats{cluster="shop"} 2',
      "isthmus_lease_losses_total 1",
      'isthmus_cluster_connections{cluster="shop",kind="visible"} 1',
      'isthmus_cluster_connections{cluster="shop",kind="hidden"} 1',
      'isthmus_cluster_connections{cluster="billing",kind="visible"} 0',
      'isthmus_cluster_registered{cluster="shop"} 1',
      'isthmus_cluster_identities{cluster="shop"} 3',
      'isthmus_cluster_forwarded_total{cluster="shop"} 1000',
      'isthmus_cluster_undeliverable_total{cluster="shop"} 2',
      'isthmus_limit_usage{cluster="shop",limit="atoms"} 0.25',
      'isthmus_over_limit_total{cluster="shop",code="NAME_LIMIT"} 3',
      'isthmus_discovery_nodes{cluster="shop",topology="hosts",connected="false"} 1',
      'isthmus_discovery_failed{cluster="shop",topology="hosts"} 1',
      'isthmus_discovery_age_seconds{cluster="shop",topology="hosts"} 1.5',
      'isthmus_rule_decisions_total{rule="routes[0]",decision="allowed"} 9',
      'isthmus_denied_total{cluster="shop",name="orders",reason="more than rate"} 5',
      'isthmus_denied_total{cluster="billing",name="(other)",reason="no route"} 0',
      'isthmus_messages_total{from="shop",to="billing",name="orders"} 12',
      'isthmus_message_bytes_total{from="shop",to="billing",name="orders",kind="answer"} 800',
      'isthmus_call_failures_total{from="shop",to="billing",name="orders"} 2',
      'isthmus_call_duration_seconds_bucket{from="shop",to="billing",name="orders",le="0.0005"} 1',
      'isthmus_call_duration_seconds_bucket{from="shop",to="billing",name="orders",le="0.0025"} 4',
      'isthmus_call_duration_seconds_bucket{from="shop",to="billing",name="orders",le="+Inf"} 5',
      'isthmus_call_duration_seconds_sum{from="shop",to="billing",name="orders"} 6.01',
      'isthmus_call_duration_seconds_count{from="shop",to="billing",name="orders"} 5',
      'isthmus_cluster_slow_nodes{cluster="shop"} 1',
      "isthmus_would_be_denied_total 6",
      "isthmus_relations 12",
      'isthmus_groups{entry="0",from="shop",to="billing",scope="pg",mode="fan_out"} 2',
      'isthmus_group_members_left_out_total{entry="0",from="shop",to="billing",scope="pg",mode="fan_out"} 1',
      'isthmus_mirrors{from="shop",to="audit"} 1',
      'isthmus_mirrors_failed{from="shop",to="audit"} 2',
      'isthmus_trunk_state{site="south",link="shop billing",state="suspended"} 1',
      'isthmus_trunk_state{site="south",link="shop billing",state="up"} 0',
      'isthmus_trunk_denied{site="south",link="shop billing"} 1',
      'isthmus_trunk_resumptions_total{site="south",link="shop billing"} 4',
      'isthmus_trunk_queued_bytes{site="south",link="shop billing",direction="out"} 512',
      'isthmus_trunk_bytes_total{site="south",link="shop billing",direction="in"} 400',
      'isthmus_trunk_resent_total{site="south",link="shop billing"} 5',
    ]) {
      expect(lines).toContain(line);
    }
    expect(lines.some((line) => line.startsWith("nodejs_eventloop_lag_p99_seconds "))).toBe(true);
    expect(lines.some((line) => line.startsWith("process_resident_memory_bytes "))).toBe(true);
    expect(lines.some((line) => line.startsWith('isthmus_cluster_registered{cluster="billing"}'))).toBe(
      false,
    );
    metrics.close();
  });

  it("drop the series of removed clusters", async () => {
    const metrics = new Metrics();
    await collect(metrics, RUNNING);
    const { bridge } = RUNNING;
    const again = await collect(metrics, { ...RUNNING, bridge: { ...bridge!, relations: 6 } });
    expect(again).toContain("isthmus_relations 6");
    const standby = await collect(metrics, { ...RUNNING, state: "standby", bridge: undefined });
    expect(standby).toContain('isthmus_state{state="standby"} 1');
    expect(standby).toContain("isthmus_ready 1");
    expect(standby.filter((line) => line.includes('cluster="shop"'))).toEqual([]);
    expect(standby.filter((line) => line.startsWith("isthmus_state_saved"))).toEqual([]);
    metrics.close();
  });

  it("label a route the way the configuration writes it", async () => {
    const metrics = new Metrics();
    const bridge = RUNNING.bridge!;
    const names = [{ ...bridge.names[0]!, name: "Elixir.Billing.Orders" }];
    const targets = [{ ...bridge.targets[0]!, name: "Billing.Orders" }];
    const lines = await collect(metrics, { ...RUNNING, bridge: { ...bridge, names, targets } });
    expect(lines).toContain(
      'isthmus_name_nodes{from="shop",to="billing",name="Billing.Orders",state="registered"} 1',
    );
    metrics.close();
  });
});

describe("readiness", () => {
  const bridge = RUNNING.bridge!;
  const of = (status: Partial<DaemonStatus>, clusters = CLUSTERS) =>
    readiness(clusters, { ...RUNNING, ...status });

  it("requires one healthy cluster, and reports what is missing in the others", () => {
    expect(of({})).toEqual({
      ready: true,
      state: "running",
      reasons: [{ cluster: "billing", reason: "has no session with the bridge of site south" }],
    });
    expect(readiness(CLUSTERS, RUNNING, "shop")).toMatchObject({ ready: true, reasons: [] });
    expect(readiness(CLUSTERS, RUNNING, "billing")).toMatchObject({ ready: false });
    expect(readiness(CLUSTERS, RUNNING, "crm")).toMatchObject({
      ready: false,
      reasons: [{ reason: "is not in the configuration" }],
    });
    const none = bridge.clusters.map((cluster) => ({ ...cluster, connected: [] }));
    expect(of({ bridge: { ...bridge, clusters: none } }).ready).toBe(false);
    const [shop, billing] = bridge.clusters;
    const connected = [{ node: "isthmus@south", hidden: true, waitingBytes: 0, slow: false, silent: false }];
    expect(of({ bridge: { ...bridge, clusters: [shop!, { ...billing!, connected }] } }).ready).toBe(true);
    const lost = [
      { ...shop!, registered: false, connected: [] },
      { ...billing!, connected },
    ];
    expect(of({ bridge: { ...bridge, clusters: lost } }).reasons).toEqual([
      { cluster: "shop", reason: "is not registered with epmd" },
      { cluster: "shop", reason: "is connected to no node" },
    ]);
    const unregistered = { ...CLUSTERS, shop: { ...CLUSTERS["shop"]!, epmd: false } as ClusterOptions };
    expect(of({ bridge: { ...bridge, clusters: lost } }, unregistered).reasons.length).toBe(1);
  });

  it("is ready in standby, but not while starting or shutting down", () => {
    expect(of({ state: "standby", bridge: undefined }).ready).toBe(true);
    expect(of({ state: "starting", bridge: undefined }).reasons).toEqual([{ reason: "is starting" }]);
    expect(of({ state: "stopping" }).ready).toBe(false);
  });
});

it("the metrics count abandoned calls and omitted reports", async () => {
  const traffic = [{ ...RUNNING.bridge.traffic[0], abandoned: 1, omittedReports: 3 }];
  const lines = await collect(new Metrics(), { ...RUNNING, bridge: { ...RUNNING.bridge, traffic } });

  expect(lines).toContain('isthmus_calls_abandoned_total{from="shop",to="billing",name="orders"} 1');
  expect(lines).toContain('isthmus_failure_reports_omitted_total{from="shop",to="billing",name="orders"} 3');
});

it("a node's failures do not fall when a reload removes one of its routes, or brings it back", async () => {
  const metrics = new Metrics();
  const [target] = RUNNING.bridge.targets;
  const scrape = async (failuresByRoute) => {
    const targets = Object.entries(failuresByRoute).map(([name, failures]) => ({
      ...target,
      name,
      nodes: [{ ...target.nodes[0], failures }],
    }));
    const lines = await collect(metrics, { ...RUNNING, bridge: { ...RUNNING.bridge, targets } });
    return lines.find((line) => line.startsWith("isthmus_node_call_failures_total{")).split(" ")[1];
  };

  expect(await scrape({ orders: 7, stock: 2 })).toBe("9");
  expect(await scrape({ stock: 3 })).toBe("10");
  expect(await scrape({ orders: 1, stock: 3 })).toBe("11");
  expect(await scrape({ orders: 1, stock: 1 })).toBe("12");
});
