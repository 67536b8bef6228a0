// The streams and casts that are in progress. No caller waits for their answer, so they are figures of their
// own. The console and the CLI share this.

/** @import { TrafficStatus } from "@isthmus/bridge" */
import { counted, sum } from "./words.js";

/**
 * @typedef {object} Work
 * @property {number} streams
 * @property {number | undefined} running the casts that run. It is undefined unless the bridge watches them.
 * @property {number} waiting the casts that wait in the bridge
 */

/** @type {Work} */
export const NO_WORK = { streams: 0, running: undefined, waiting: 0 };

/**
 * @param {TrafficStatus} traffic
 * @returns {Work}
 */
export function workOf({ openStreams = 0, casts, waitingCasts = 0 }) {
  return { streams: openStreams, running: casts?.running, waiting: waitingCasts };
}

/**
 * @param {readonly Work[]} parts
 * @returns {Work}
 */
export function totalWork(parts) {
  const watched = parts.flatMap(({ running }) => running ?? []);
  return {
    streams: sum(parts.map(({ streams }) => streams)),
    running: watched.length > 0 ? sum(watched) : undefined,
    waiting: sum(parts.map(({ waiting }) => waiting)),
  };
}

/**
 * Such as `5 streams open` and `20 casts running`. It leaves out what is zero or unknown.
 * @param {Work} work
 */
export function workNotes({ streams, running = 0, waiting }) {
  return [
    ...(streams > 0 ? [`${counted(streams, "stream")} open`] : []),
    ...(running > 0 ? [`${counted(running, "cast")} running`] : []),
    ...(waiting > 0 ? [`${counted(waiting, "cast")} waiting`] : []),
  ];
}

/** @param {Work} work */
export const hasWork = (work) => workNotes(work).length > 0;
