/**
 * Splits work on a large message into slices for the scheduler in wire's `turns.ts`. Callers try `runSlice` first, because most
 * messages finish within one turn, and pass the rest to `addJob`.
 *
 * A message that is being processed still occupies memory. Its size therefore counts in its cluster's `FragmentRoom`, which stops
 * reading further large messages from that cluster while too many are unfinished.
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

/** Runs a job in slices, so that other signals are not delayed. Each cluster gets equal time, however many jobs it has. */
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
