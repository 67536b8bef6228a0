// Works out from the bridges' reports why the events of a PubSub cannot arrive, and logs a reason that lasts.

import { type FlowReport, sumOfSenders } from "@isthmus/core/internal";
import type { Logger } from "@isthmus/wire";

/** Bridges report a change at slightly different times, which is not worth a warning. */
const LASTING_MS = 1500;
const NO_SENDER = "No node behind the bridges runs this PubSub. Check the nodes with `isthmus status`.";
const OTHER_BRIDGE =
  "Some nodes broadcast through a bridge that this client does not reach. Pass all bridges of the pool to connect(), and check that they answer.";

/** Whether every node that one of these bridges knows of broadcasts through one of them. */
export function coversAllSenders(reports: readonly FlowReport[]): boolean {
  const covered = sumOfSenders(reports).here;
  return reports.every(({ here, elsewhere }) => here + elsewhere <= covered);
}

export class ObstacleLog {
  readonly #logger: Logger;
  /** By PubSub. An entry stays after its warning, so that each obstacle is logged once. */
  readonly #obstacles = new Map<string, { readonly reason: string; readonly timer: NodeJS.Timeout }>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** @param reports those of the responsive bridges, or none if no subscription depends on them */
  update(pubSub: string, reports: readonly FlowReport[]): void {
    const reason = obstacleIn(reports);
    const known = this.#obstacles.get(pubSub);
    if (reason === known?.reason) return;

    clearTimeout(known?.timer);
    this.#obstacles.delete(pubSub);
    if (reason === undefined) return;

    const warn = (): void => this.#logger.warn({ pubSub, reason }, "events cannot arrive");
    this.#obstacles.set(pubSub, { reason, timer: setTimeout(warn, LASTING_MS).unref() });
  }
}

function obstacleIn(reports: readonly FlowReport[]): string | undefined {
  if (reports.length > 0 && reports.every(({ state }) => state === "stopped")) return NO_SENDER;
  return coversAllSenders(reports) ? undefined : OTHER_BRIDGE;
}
