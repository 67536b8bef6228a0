// The views say each thing once, and only while it matters.
import { expect, it } from "vitest";
import { NOT_LISTED } from "../../../bridge/src/pool/cluster-list.ts";
import { OK, raises } from "../../../bridge/test/balancing/service.ts";
import { isSerious } from "../../console/words.js";
import { listProblems } from "../admin/views.ts";
import { changed, FUNCTIONS, type Scene, startScene, unreachable } from "./scene.ts";

const AWAY = "billing9@h";
const NOT_REGISTERED = { error: "NODE_NOT_REGISTERED", reason: "Start the node with --sname." };

/**
 * Makes the status say that discovery names a node which the bridge cannot reach, and which gets no
 * broadcasts.
 */
function leftOut(failure: object, losses: readonly object[] = []) {
  const missing = changed("billing", () => ({
    topologies: [{ topology: "hosts", nodes: [{ node: AWAY, state: "waiting", ...failure }] }],
    connections: [{ node: AWAY, isDiscovered: true, slowSeconds: 0, lostLastHour: losses.length, losses }],
  }));
  const pool = {
    name: "default",
    size: 2,
    evictions: 0,
    clusters: [],
    leftOut: [{ from: "shop", to: "billing", node: AWAY }],
  };
  return (bridge) => ({ ...missing(bridge), pool });
}

async function passSeconds(scene: Scene, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i += 5) await scene.pass(5000);
}

const closed = { reason: "closed", secondsAgo: 9 };
const refused = { error: "CONNECT_FAILED", systemError: "ECONNREFUSED" };

it.each([
  ["times out", { error: "CONNECT_TIMEOUT" }, [], "node_missing", true],
  ["is behind a firewall that refuses", refused, [{ ...closed, reason: "reset" }], "node_missing", true],
  ["has stopped", NOT_REGISTERED, [closed], "node_missing", false],
  ["has stopped with its epmd", refused, [closed], "node_missing", false],
  ["keeps crashing", NOT_REGISTERED, [closed, closed, closed], "connection_bad", false],
])("a node that %s gets one entry", async (_, failure, losses, code, missesBroadcasts) => {
  await using scene = await startScene();
  scene.edit = leftOut(failure, losses);
  await scene.during(6);
  expect(scene.overview().problems).toMatchObject([{ code }]);
  scene.expectShown("warning", /cannot connect in billing: billing9@h/);
  expect(scene.screens().status.includes("gets no broadcasts")).toBe(missesBroadcasts);
  expect((await scene.metrics()).includes("isthmus_pool_left_out_node{")).toBe(missesBroadcasts);
});

it("a cluster whose nodes are silent gets one entry, which does not repeat its title", async () => {
  await using scene = await startScene();
  const silent = changed("billing", ({ connected }) => ({
    connected: connected.map((one) => ({ ...one, silent: true })),
  }));
  scene.edit = (bridge) => silent(leftOut({})(bridge));
  await scene.during(6);
  expect(scene.overview().problems).toMatchObject([
    { title: "The nodes of billing do not answer.", details: [] },
  ]);
});

it("an ended entry has no advice", async () => {
  await using scene = await startScene();
  await scene.during(2);
  scene.edit = leftOut(NOT_REGISTERED);
  await scene.during(6);
  scene.edit = (bridge) => bridge;
  await scene.during(6);
  expect(scene.overview().ended).toMatchObject([{ code: "node_missing", details: [] }]);
});

it("a bridge that starts before its applications lists nothing as ended once they are there", async () => {
  await using scene = await startScene();
  const nodeless = (bridge) => ({ ...bridge, targets: bridge.targets.map((one) => ({ ...one, nodes: [] })) });
  const away = unreachable("billing", NOT_REGISTERED);
  for (const edit of [
    (bridge) => away(nodeless(bridge)),
    nodeless,
    leftOut(NOT_REGISTERED),
    (bridge) => bridge,
  ]) {
    scene.edit = edit;
    await scene.during(15);
  }
  expect(scene.overview()).toMatchObject({ problems: [], ended: [] });
});

it("a starting bridge says once that it is not listed, and not for a cluster that it cannot reach", async () => {
  await using scene = await startScene();
  scene.edit = unreachable("partner", NOT_REGISTERED);
  const reasons = ["shop", "partner", "billing"].map((cluster) => ({ cluster, reason: NOT_LISTED }));
  expect(listProblems([{ ...scene.status(), readiness: { ready: false, reasons } }])).toMatchObject([
    { title: "The bridge is not ready in shop, billing." },
    { code: "cluster_unreachable", cluster: "partner" },
  ]);
});

it("status says OUTAGE in its first line, and has each entry under its level", async () => {
  await using scene = await startScene();
  scene.edit = leftOut(NOT_REGISTERED);
  scene.work.fill(raises);
  await scene.during(6, () => scene.call(0));
  expect(scene.screens().status).toMatch(
    /^isthmus \S+ running for 6s, OUTAGE OUTAGE .* WARNING cannot connect in billing/,
  );
});

it("the summary has one line for the silent routes, for ten minutes, and omits a fast slowest route", async () => {
  await using scene = await startScene({ routes: FUNCTIONS.map((one, position) => ({ ...one, position })) });
  await scene.during(15, () => Promise.all([0, 1, 2].map((i) => scene.call(i))));
  expect(scene.screens().status).not.toContain("slowest");

  await passSeconds(scene, 90);
  expect(scene.screens().status.match(/silent since/g)).toHaveLength(1);
  await passSeconds(scene, 530);
  expect(scene.screens().status).not.toContain("silent since");
});

it("a slow entry leads with the function that has most slow calls, and gives a typical duration", async () => {
  await using scene = await startScene();
  await scene.during(20, () => Promise.all([0, 2, 2].map((i) => scene.call(i))));
  scene.work.fill(scene.takes(3000));
  await scene.during(10, (at) => Promise.all([2, ...(at < 6 ? [0] : [])].map((i) => scene.call(i))));
  await scene.during(3);
  scene.work.fill(scene.takes(1250));
  await scene.during(2, (at) => at === 0 && scene.call(0));
  expect(scene.overview().problems).toMatchObject([
    { title: "api:f2/0, api:f0/0", details: [expect.stringContaining("took 3.0 s")] },
  ]);
});

it("the warning about lost log lines ends ten minutes after the last loss", async () => {
  await using scene = await startScene();
  const titles = () =>
    scene
      .overview()
      .problems.filter(isSerious)
      .map(({ title }) => title);
  for (const lost of [3, 4]) {
    scene.lostLogLines = lost;
    await passSeconds(scene, 595);
    expect(titles()).toEqual([`${lost} lines of the log could not be written.`]);
  }
  await passSeconds(scene, 15);
  expect(titles()).toEqual([]);

  scene.lostLogLines = 5;
  expect(titles()).toEqual(["1 line of the log could not be written."]);
});

it("the calls from before the admin server started do not count as recent", async () => {
  await using scene = await startScene();
  scene.work.fill(() => OK);
  await scene.during(10, () => scene.call(0));
  scene.restartHistory();
  await scene.during(2, (at) => at === 0 && scene.call(0));
  expect(scene.overview().evidence).toMatchObject({ seconds: 2, calls: 1 });
});

it("the metrics count the mirrors that the views call failed", async () => {
  await using scene = await startScene();
  const mirror = { from: "shop", to: "billing", name: "a@m", of: "a@h", missing: [] };
  const failed = async () =>
    /^isthmus_mirrors_failed\{from="shop",to="billing"\} (\d+)/m.exec(await scene.metrics())![1];
  scene.edit = (bridge) => ({ ...bridge, mirrors: [{ ...mirror, isStarting: true }] });
  await scene.during(6);
  scene.expectCalm();
  expect(await failed()).toBe("0");

  const unmirrored = [{ from: "shop", to: "billing", node: "b@h", error: "MIRROR_LIMIT" }];
  scene.edit = (bridge) => ({ ...bridge, mirrors: [mirror], unmirrored });
  expect(await failed()).toBe("2");
});
