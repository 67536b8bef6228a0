// The work that waits in a queue, and how it reports its progress. `signal-queue.ts` explains the queues.

import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import type { Outstanding } from "./outstanding.ts";

/** What a budget charges for a task besides its signal. The sizes that users configure are based on it. */
export const TASK_BYTES = 500;

/** Why a task cannot continue yet. `until` never rejects. */
export interface Wait {
  /**
   * `backlog` means that the node is busy reading its backlog. `node` means that we are waiting for the node
   * to read or answer, which may never happen. `share` means that other senders have their turn.
   */
  readonly reason: "connection" | "node" | "backlog" | "share";
  readonly until: Promise<unknown>;
}

/**
 * The result of a step. An unfinished task has more work to do, and can continue as soon as it gets a turn.
 */
export type Progress = "done" | "unfinished" | Wait;

/** Wraps a task's step, so that `end` is called once its last step is done or has thrown. */
export function untilDone(step: () => Progress, end: () => void): () => Progress {
  return () => {
    let progress: Progress = "done";
    try {
      progress = step();
      return progress;
    } finally {
      if (progress === "done") end();
    }
  };
}

/**
 * Determines how a task is ordered:
 * - A pid: the task follows the earlier tasks of that process.
 * - A name, in a DOWN: we do not know which process had the name, so the task follows all earlier tasks.
 * - Undefined: it could be any process, so the task follows all earlier tasks, and all later tasks follow it.
 */
export type Sender = Signal["from"];

/** What a budget knows about a waiting signal. */
export interface QueuedSignal {
  /** The connection with the sender's node. It may have closed by now. */
  readonly source: Connection;
  readonly sender: Sender;
  /** The size of the signal. */
  readonly bytes: number;
  /**
   * A lower threshold for pausing the sender. It is set for a task that is much more work than its size
   * suggests.
   */
  readonly backpressureBytes?: number;
}

/** Limits how much may wait. It keeps nothing for each signal, so that a waiting signal stays small. */
export interface Budget {
  /** @returns the whole number of bytes that were charged, which must be passed to `release` */
  take(bytes: number, signal: QueuedSignal): number;
  release(bytes: number, signal: QueuedSignal): void;
}

/** A queued unit of work, usually the sending of one signal. */
export interface Task extends QueuedSignal {
  /** Counts the task instead of the queue's own budgets. */
  readonly budget?: Budget | undefined;
  /** The size of the objects that the task keeps, if that is more than a message's task keeps. */
  readonly objectBytes?: number;
  /** The atoms of the signal's distribution header, which stay in memory with the task. */
  readonly atoms?: Signal["atomRefs"];
  /** Counts the task for as long as it is queued. */
  readonly outstanding?: Outstanding | undefined;
  /** Does the next piece of work, which takes at most one turn of the event loop. */
  step(): Progress;
}

/** A task, and what must be released when it is done. */
export interface ChargedTask {
  readonly task: Task;
  readonly budget: Budget;
  readonly chargedBytes: number;
  readonly onEnd: (() => void) | undefined;
}

/** Signals that wait directly behind a task, and become tasks one at a time. */
export interface Followers {
  shift(): ChargedTask | undefined;
}

/**
 * Returns a `Wait` until the receiver has confirmed the sender's earlier signals, and undefined after that.
 */
export type Confirmation = () => Wait | undefined;

/**
 * Runs one step. An unhandled error closes the sender's connection, just as it does for a signal that is not
 * queued.
 */
export function runStep(task: Task): Progress {
  try {
    return task.step();
  } catch (error) {
    task.source.fail(error);
    return "done";
  }
}

/** Whether a task is waiting for something that may take seconds, such as a new connection. */
export function stalls(progress: Progress | undefined): boolean {
  return typeof progress === "object" && (progress.reason === "connection" || progress.reason === "node");
}
