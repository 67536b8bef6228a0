// The scenes of bench/service.mjs. `disturb` runs beside the load, after five healthy seconds. `figure` gets
// the requests, whose times count in seconds from that moment.
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "./rig.mjs";

const percent = (all, test) => `${((100 * all.filter(test).length) / all.length).toFixed(1)} %`;
const since = (seconds, requests) => requests.filter(({ at }) => at >= seconds);
const failedAfter = (seconds) => (requests) => percent(since(seconds, requests), ({ isOk }) => !isOk);
const shareAfter = (seconds) => (requests) => percent(since(seconds, requests), ({ node }) => node === 1);
const setMode = (node, mode) => node.ask(`service_load:set(mode, ${mode})`);

/** Three bridges then let 30 calls into a node, which it works off in less than a second. */
const LIMIT = 10;

export const SCENES = {
  stuck: {
    title: "one node is stuck: failed calls",
    hasAllFiles: true,
    disturb: ({ billing }) => billing[1].ask("service_load:stall(infinity)"),
    figure: failedAfter(0),
  },
  slow: {
    title: "one node is ten times slower: failed calls",
    hasAllFiles: true,
    disturb: ({ billing }) => billing[1].ask("service_load:set(ms, 2500)"),
    figure: failedAfter(0),
  },
  errors: {
    title: "one node returns errors: failed calls after 10 s",
    hasAllFiles: true,
    disturb: ({ billing }) => setMode(billing[1], "returns_errors"),
    figure: failedAfter(10),
  },
  raises: {
    title: "one node raises: failed calls after 10 s",
    hasAllFiles: true,
    disturb: ({ billing }) => setMode(billing[1], "raises"),
    figure: failedAfter(10),
  },
  declines: {
    title: "all nodes decline half of their calls: calls of each",
    disturb: ({ billing }) => Promise.all(billing.map((node) => setMode(node, "declines_half"))),
    figure: (requests) =>
      [0, 1, 2].map((i) => since(0, requests).filter(({ node }) => node === i).length).join(", "),
  },
  recovers: {
    title: "a node raises for 20 s: its share 50 to 60 s later",
    seconds: 80,
    async disturb({ billing }) {
      await setMode(billing[1], "raises");
      await sleep(20_000);
      await setMode(billing[1], "healthy");
    },
    figure: shareAfter(70),
  },
  stall: {
    title: "a stall of 10 s and three tries, with a limit: time to recover",
    limit: LIMIT,
    tries: 3,
    disturb: ({ billing }) => Promise.all(billing.map((node) => node.ask("service_load:stall(10000)"))),
    figure(requests) {
      const last = requests.findLast(({ isOk }) => !isOk)?.at ?? 0;
      return last > 25 ? "none in 15 s" : `${Math.max(0, last - 10).toFixed(1)} s`;
    },
  },
  overload: {
    title: "133 % of the capacity, with a limit: failed calls",
    limit: LIMIT,
    rate: 160,
    figure: failedAfter(0),
  },
  polls: {
    title: "a node restarts beside 300 long polls: its share after 10 s",
    needsBridges: true,
    functions: 99,
    prepare: ({ shop }) => shop.ask("service_load:polls(300)"),
    async disturb({ billing }) {
      await sleep(1000);
      billing[1].stop();
      await sleep(500);
      billing[1] = await startNode("billing", billing[1].name);
    },
    figure: shareAfter(11),
  },
  partner: {
    title: "a slow node, beside a partner whose calls all raise: failed calls",
    needsBridges: true,
    hasPartner: true,
    async disturb({ billing, partner, load }) {
      await billing[1].ask("service_load:set(ms, 2500)");
      await load(partner, { work: "invalid", seconds: 30 });
    },
    figure: failedAfter(0),
  },
};
