// Records the metrics of a pool of real bridges once a minute, with a clock that the test moves.
import { parseScrape, type Scrape } from "../../../../test/support/alerts.ts";
import { OK, raises, routesOf } from "../../../bridge/test/balancing/service.ts";
import { type Scene, startScene } from "../status/scene.ts";
import { listProblems } from "./views.ts";

const READY = { ready: true, reasons: [] };
export const POOL = { name: "default", size: 2, evictions: 0, clusters: [] };
const CALL_MS = 5000;

/** What a bridge does every five seconds. The first minute is a healthy one. */
export type Step = (scene: Scene, minute: number, at: number) => unknown;

/** @returns the bridges' scrapes, and for how many minutes in a row the pool's status has shown an outage */
export async function play(steps: readonly Step[], minutes = 12, options = {}) {
  const scenes = await Promise.all(steps.map(() => startScene({ routes: routesOf(2), ...options })));
  const recordings: Scrape[][] = steps.map(() => []);
  let [outageMinutes, longest] = [0, 0];

  for (let minute = 0; minute < minutes; minute++) {
    for (const [bridge, scene] of scenes.entries())
      for (let at = 0; at < 60_000 / CALL_MS; at++) {
        void (minute === 0 ? scene.call(0) : steps[bridge]!(scene, minute, at));
        for (const ms of [0, CALL_MS]) await scene.pass(ms);
      }
    for (const [bridge, scene] of scenes.entries()) {
      const { edit } = scene;
      scene.edit = (status) => ({ pool: POOL, ...edit(status) });
      recordings[bridge]!.push(parseScrape(await scene.metrics()));
      scene.edit = edit;
    }
    const problems = listProblems(scenes.map((one, url) => ({ ...one.status(), url, readiness: READY })));
    outageMinutes = problems.some(({ level }) => level === "outage") ? outageMinutes + 1 : 0;
    longest = Math.max(longest, outageMinutes);
  }
  for (const scene of scenes) await scene[Symbol.asyncDispose]();
  return { recordings, outageMinutes: longest };
}

export const calling =
  (work: (scene: Scene, at: number) => unknown, timeoutMs = 4000): Step =>
  (scene, _, at) => {
    scene.work.fill(work(scene, at));
    return scene.call(0, { timeoutMs });
  };
export const healthy = calling(() => () => OK);
export const failing = calling(() => raises);
