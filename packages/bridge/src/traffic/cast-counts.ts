import { NodeCounts } from "./node-counts.ts";

/** What has become of a function's casts since the bridge started. */
export interface CastStatus {
  readonly running: number;
  /** The casts that have returned, or have exited with `normal` or `shutdown`. */
  readonly finished: number;
  /** The casts that have ended in any other way, or for which their node had no room. */
  readonly crashed: number;
}

export class CastCounts {
  readonly running = new NodeCounts();
  finished = 0;
  crashed = 0;

  status(): CastStatus {
    return { running: this.running.total, finished: this.finished, crashed: this.crashed };
  }
}
