// Replays what happens to a pool of two, and counts its pages. The manual's route for Alertmanager puts all
// critical alerts of a pool into one group, so a page is an unbroken period in which any of them fires.
import { describe, expect, it } from "vitest";
import { DOWN, evaluate, periodsOf, type Recording } from "../../../../test/support/alerts.ts";
import { declines, OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import {
  absent,
  DNS_FAILS,
  dialing,
  NO_HOST,
  NO_RECORDS,
  type Scene,
  WRONG_COOKIE,
} from "../status/scene.ts";
import { calling, failing, healthy, play, type Step } from "./play.ts";

/** The slowest alerts wait for 15 minutes. */
const MINUTES = 19;
const EXPIRED = { error: "TLS_CERT_EXPIRED" };
const OLD_NODE = { "old@10.0.0.1": NO_HOST };

type Replay = () => Promise<Recording[]>;

const playing =
  (one: Step, other = one, options = {}): Replay =>
  async () => {
    const { recordings } = await play(one === other ? [one] : [one, other], MINUTES, options);
    return [recordings[0]!, recordings.at(-1)!];
  };

/** Changes the status from the second minute on, while the calls go on. */
const edited =
  (edit: Scene["edit"]): Step =>
  (scene, minute, at) => {
    scene.edit = edit;
    return healthy(scene, minute, at);
  };

/** The cluster's nodes stop, and its status then says why the bridge finds no others. */
const away =
  (id: string, nodes: Record<string, object>, topology = {}): Step =>
  async (scene, minute, at) => {
    if (minute > 1 || at > 0) return;
    const { connected } = scene.status().bridge.clusters.find((one) => one.id === id);
    scene.edit = absent(id, nodes, topology);
    for (const { node } of connected) await scene.clusters.node(node.split("@")[0]).close();
  };

/** Each minute, a node with a new name joins the cluster, and its forerunner stops and leaves DNS. */
const replacing =
  (id: string): Step =>
  async (scene, minute, at) => {
    if (at > 0) return healthy(scene, minute, at);
    scene.discover(id);
    await scene.clusters.start(`new${minute}@${id}`);
    if (minute === 1) return;
    const old = `new${minute - 1}@${id}`;
    scene.edit = dialing(id, { [old]: NO_HOST }, { unlisted: [old] });
    await scene.clusters.node(`new${minute - 1}`).close();
  };

/** Runs this once, at the start of each of the given minutes. */
const once =
  (minutes: readonly number[], run: (scene: Scene) => unknown): Step =>
  (scene, minute, at) =>
    at === 0 && minutes.includes(minute) ? run(scene) : healthy(scene, minute, at);

/** A healthy pool whose scrapes are changed. */
const scraped =
  (change: (scrape: Recording[number], bridge: number, minute: number) => Recording[number]): Replay =>
  async () =>
    (await playing(healthy)()).map((scrapes, bridge) =>
      scrapes.map((one, minute) => change(one, bridge, minute)),
    );

const withSeries = (series: Record<string, number>): Replay =>
  scraped((scrape) => new Map([...scrape, ...Object.entries(series)]));

const flooding: Step = (scene) => Promise.all(Array.from({ length: 10 }, () => scene.call(0)));
const restartingJob = (scene: Scene) =>
  scene.clusters
    .node("partner1")
    .close()
    .then(() => scene.clusters.start("partner1@partner"));

const withOldFile: Replay = async () => {
  const old = await play([healthy], MINUTES, { policy: [{ action: "deny", rpc: ["api:f0/0"] }] });
  const current = await play([healthy], MINUTES);
  return [...old.recordings, ...current.recordings];
};

async function fired(replay: Replay) {
  const samples = evaluate(await replay(), 'ALERTS{alertstate="firing"}');
  const critical = samples.filter(({ labels }) => labels["severity"] === "critical");
  const names = (some: typeof samples) => [...new Set(some.map(({ labels }) => labels["alertname"]))].sort();
  return { pages: periodsOf(critical), critical: names(critical), all: names(samples) };
}

describe("nobody is paged", { timeout: 300_000 }, () => {
  const EVERY_MINUTE = Array.from({ length: MINUTES }, (_, minute) => minute);
  it.each<[string, Replay, string[]]>([
    ["a deployment of billing", playing(replacing("billing")), []],
    ["a deployment of the shop, or a job there with a new name each minute", playing(replacing("shop")), []],
    [
      "a rolling restart of the bridges",
      scraped((one, bridge, minute) => (minute === 3 + 2 * bridge ? DOWN : one)),
      [],
    ],
    ["a reload", playing(once([2], ({ clusters }) => clusters.bridge.reload({ policy: [] }))), []],
    ["a scale-down", playing(once([2], ({ clusters }) => clusters.node("billing2").close())), []],
    ["a remote shell that calls all nodes", playing(once([2], (scene) => scene.call(99))), []],
    [
      "rare failures",
      playing(calling(({ random }) => (random() < 0.01 ? raises : random() < 0.1 ? declines : () => OK))),
      [],
    ],
    [
      "a night",
      playing((scene, minute, at) => (12 * minute + at) % 18 === 0 && healthy(scene, minute, at)),
      [],
    ],
    [
      "a job with one name that runs every minute",
      playing(
        once(EVERY_MINUTE, (scene) => {
          scene.discover("partner");
          return restartingJob(scene);
        }),
      ),
      ["IsthmusConnectionBad"],
    ],
    [
      "nightly jobs that dns-poll finds",
      playing(away("shop", {}, NO_RECORDS)),
      ["IsthmusCallersStopped", "IsthmusDiscoveryFails"],
    ],
    ["the same with empty_is_valid", playing(away("shop", {})), ["IsthmusCallersStopped"]],
    [
      "a function that fails on one node of three",
      playing(
        (scene) => {
          scene.work[0] = raises;
          return scene.call(0);
        },
        undefined,
        { routes: routesOf(1, { balance: "round_robin" }) },
      ),
      ["IsthmusCallsFail", "IsthmusNodeFailing"],
    ],
    [
      "a certificate that expires soon",
      withSeries({
        "isthmus_certificate_remaining_seconds{}": 86_400,
        "isthmus_certificate_lifetime_seconds{}": 9e6,
      }),
      ["IsthmusCertificateExpires"],
    ],
    [
      "a name server that does not answer",
      playing(edited(dialing("billing", {}, DNS_FAILS))),
      ["IsthmusDiscoveryFails"],
    ],
    [
      "a flood that meets a rate",
      playing(flooding, undefined, { routes: routesOf(1, { rate: { perSecond: 1, burst: 1 } }) }),
      ["IsthmusSignalsDenied"],
    ],
    // The clock moves five seconds at a time, so a shorter timeout would expire in the same step.
    ["many slow calls", playing(calling((scene) => scene.takes(3000), 10_000)), ["IsthmusCallsSlow"]],
    ["a full disk", playing(once([2], (scene) => scene.lostLogLines++)), ["IsthmusLogLost"]],
  ])("for %s", async (_, replay, warnings) => {
    expect(await fired(replay)).toEqual({ pages: [], critical: [], all: warnings });
  });
});

describe("one page lasts", { timeout: 300_000 }, () => {
  const AWAY = ["IsthmusClusterAway", "IsthmusRouteUnserved"];
  it.each<[string, Replay, string[]]>([
    [
      "a wrong cookie on one calling node",
      playing(edited(dialing("shop", { "shop2@shop": WRONG_COOKIE }))),
      ["IsthmusCallerLockedOut"],
    ],
    [
      "a wrong cookie on all of them",
      playing(away("shop", { "shop1@shop": WRONG_COOKIE })),
      ["IsthmusClusterAway"],
    ],
    [
      "a function that no node has",
      playing(healthy, undefined, { routes: routesOf(1, { nodes: ["nobody*"] }) }),
      ["IsthmusRouteUnserved"],
    ],
    [
      "a deployment after a certificate has expired",
      playing(away("billing", { "new@10.0.0.2": EXPIRED })),
      AWAY,
    ],
    ["a deployment while DNS fails", playing(away("billing", OLD_NODE, DNS_FAILS)), AWAY],
    ["a bridge whose old file denies a function", withOldFile, ["IsthmusFunctionDown"]],
    ["a bridge on which a function fails", playing(failing, healthy), ["IsthmusFunctionDown"]],
    [
      "a caller whose calls fail",
      playing(calling((_, at) => (at % 12 < 5 || at === 11 ? raises : () => OK))),
      ["IsthmusFunctionDown"],
    ],
    [
      "bridges that no longer answer",
      scraped((one, _, minute) => (minute > 1 ? DOWN : one)),
      ["IsthmusDown", "IsthmusMissing"],
    ],
    [
      "a killed bridge",
      scraped((one, bridge, minute) => (bridge === 0 && minute > 1 ? DOWN : one)),
      ["IsthmusDown"],
    ],
  ])("for %s", async (_, replay, critical) => {
    expect(await fired(replay)).toMatchObject({ critical, pages: [{ last: MINUTES - 1 }] });
  });
});
