/**
 * Splits work on a large message into slices for the scheduler in wire's `turns.ts`. Most messages are
 * finished within one turn of the event loop, so callers try `runSlice` first and call `addJob` only if work
 * remains.
 *
 * A message that is being processed still occupies memory. Its size therefore counts against its cluster's
 * memory budget (`FragmentRoom`). While too much data is unfinished, we stop reading large messages from that
 * cluster.
 */
import { runInTurns, runNow } from "@isthmus/wire/internal";
import type { FragmentRoom } from "./fragments.ts";
import { SIZES } from "./sizes.ts";

/** Terms larger than this are copied in slices, over several turns of the event loop. */
export const LONG_TERM_BYTES = 64 * 1024;

/** Work that takes several turns of the event loop. */
export interface SlicedWork {
  /** The size of the message in bytes. */
  readonly bytes: number;
  /** The memory budget of the sending cluster. It also identifies the job's owner for the scheduler. */
  readonly room?: FragmentRoom | undefined;
  /** Whether the job is blocked at the moment. */
  waits?(): boolean;
  /** Does about `units` units of work, and must not throw. @returns whether all the work is done */
  readonly step: (units: number) => boolean;
}

/**
 * Calls `step` repeatedly until the work is done or the turn's time budget is used up.
 * @returns whether the work is done
 */
export function runSlice(step: SlicedWork["step"]): boolean {
  return runNow({ step: () => step(SIZES.stepUnits) });
}

/**
 * Queues a job that runs in slices, so that it does not delay other signals. Each cluster gets equal time,
 * however many jobs it has.
 */
export function addJob(job: SlicedWork): void {
  const { bytes, room } = job;
  room?.countBusy(bytes);
  const step = (): boolean => {
    const isDone = job.step(SIZES.stepUnits);
    if (isDone) room?.countBusy(-bytes);
    return isDone;
  };
  runInTurns(room, { step, waits: () => job.waits?.() === true });
}
