// A worker's handler can pass a function's stream on. It may then wait for its own reader for minutes, and
// the function's node must not take that for a stall while the last reader is taking values.

import { AsyncLocalStorage } from "node:async_hooks";

/** A stream that a handler reads. */
export interface Upstream {
  /** Tells its source that somebody is still reading. */
  showLife(): void;
}

/** Inside a worker's stream, this has the open streams that its handler reads. */
export const upstreams = new AsyncLocalStorage<Set<Upstream>>();
