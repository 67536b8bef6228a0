// How long-running work shares the event loop
//
// Node.js runs everything on one thread. Decoding a message of a million terms in one go would delay every
// other connection, timer and HTTP request of the program. This file is a cooperative scheduler that bounds
// that delay. There is one scheduler for the whole process, because there is one event loop. A "turn" is one
// iteration of that loop.
//
// The scheduler distinguishes two kinds of work:
//
// - Work on arrival runs directly in a socket's callback, which is the fast path. Callers bracket it with
//   `startWork` and `endWork`. Once this work has added up to `TURN_MS`, `isTurnOver` tells callers to queue
//   further work as a job. The next turn resets the budget.
// - A job is work that can be split into short steps. Its caller usually tries `runNow` first, and passes it
//   to `runInTurns` only if it does not finish within `TURN_MS`. Queued jobs run from `setImmediate`, so the
//   event loop polls for I/O between turns.
//
// Every job has an owner, such as the cluster that sent the message. Owners are served round-robin, and so
// are the jobs of one owner, so an owner cannot get more time by having more jobs. Each job gets up to
// `TURN_MS`, and a turn starts no further job after `ALL_MS`. A job can say that it is blocked (`waits`). If
// all jobs are blocked, a timer polls them, so that the loop does not spin.
//
// Budgets are measured in time rather than in steps, because the cost of a step depends on its kind, on the
// machine, and on whether V8 has optimized the code yet.

import { performance } from "node:perf_hooks";
import { nextTurn } from "./event-loop.ts";
import { realTime } from "./real-time.ts";

/**
 * The time that one job gets in a turn. All work done directly in socket callbacks shares one budget of the
 * same size.
 */
export const TURN_MS = 2;
/** The time that all jobs together get in a turn. */
const ALL_MS = 2 * TURN_MS;
/** How often jobs are polled while all of them are blocked. */
const WAIT_MS = 5;

/** Work that can take several turns of the event loop. */
export interface Job {
  /** Whether the job is blocked at the moment. */
  readonly waits?: (() => boolean) | undefined;
  /**
   * Does a piece of work that is much shorter than a turn. It must not throw.
   * @returns whether the job is done
   */
  readonly step: () => boolean;
}

/**
 * The jobs of each owner. The owners, and each owner's jobs, are stored in the order in which they will run.
 */
const owners = new Map<unknown, Job[]>();
/** The time spent on work in socket callbacks since jobs last ran. */
let spentMs = 0;
let isScheduled = false;
let timer: NodeJS.Timeout | undefined;

/** Queues a job. Owners get equal time, however many jobs each owner has. */
export function runInTurns(owner: unknown, job: Job): void {
  const jobs = owners.get(owner);
  if (jobs === undefined) owners.set(owner, [job]);
  else jobs.push(job);
  schedule();
}

/**
 * Runs a job immediately, for up to `TURN_MS`.
 * @returns whether it is done. If not, pass it to {@link runInTurns}.
 */
export function runNow({ waits, step }: Job): boolean {
  const end = performance.now() + TURN_MS;
  do if (step()) return true;
  while (performance.now() < end && waits?.() !== true);
  return false;
}

/**
 * Whether work in socket callbacks has used up this turn's budget. If so, the caller must queue any further
 * work as a job, unless the work is trivial.
 */
export function isTurnOver(): boolean {
  return spentMs > TURN_MS;
}

/**
 * Starts timing work that runs directly in a socket callback.
 * @returns the value to pass to {@link endWork}
 */
export function startWork(): number {
  return performance.now() - spentMs;
}

/** Charges the time since {@link startWork} to this turn's budget. Nested work is counted only once. */
export function endWork(start: number): void {
  spentMs = performance.now() - start;
  if (isTurnOver()) schedule();
}

function schedule(): void {
  if (isScheduled) return;
  isScheduled = true;
  nextTurn(turn);
}

/**
 * Runs one job of each owner until the time is up. The owners that were left out come first in the next turn.
 */
function turn(): void {
  isScheduled = false;
  spentMs = 0;
  let hasRun = false;
  const end = performance.now() + ALL_MS;
  for (const [owner, jobs] of [...owners]) {
    const next = jobs.findIndex(({ waits }) => waits?.() !== true);
    if (next < 0) continue;
    const [job] = jobs.splice(next, 1) as [Job];
    if (!runNow(job)) jobs.push(job);
    owners.delete(owner);
    if (jobs.length > 0) owners.set(owner, jobs);
    hasRun = true;
    if (performance.now() >= end) break;
  }
  realTime.clearTimeout(timer);
  if (owners.size === 0) return;
  if (hasRun) schedule();
  else timer = realTime.setTimeout(schedule, WAIT_MS);
}
