// An API has dozens of functions, and each alone has too few calls to tell a busy or sick node from a healthy
// one. So the functions of one service (see `serviceKey`) pool what they know about each node.
//
// A node that answers with errors at once always looks idle, and `least_busy` would send it most calls.
// Errors are also ordinary results, though, such as a declined card. So a node is throttled only if it
// returns significantly more of them than the other nodes. It then gets a fixed fraction of the calls at
// most, however busy the others are, and those calls show when it has recovered. The functions that still
// work on that node are not throttled (see `erring-functions.ts`).

import type { Connection } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import { NodeCounts } from "../traffic/node-counts.ts";
import type { Traffic } from "../traffic/traffic.ts";
import { ERRORS_IN_A_ROW } from "./erring-functions.ts";
import { LongPolls } from "./long-polls.ts";
import { type CallBatch, NodeLoad } from "./node-load.ts";

/** The nodes are compared at most this often, so that a call does not pay for it. */
const REVIEW_MS = 100;
/** Even without further calls, a node's last twenty errors fade to fewer than `MIN_ERRORS` in a minute. */
const HALF_LIFE_MS = 20_000;
const MIN_ERRORS = 3;
/** The threshold of a two-proportion z-test. Equal nodes exceed it in well under 1 % of the comparisons. */
const SIGNIFICANT_Z = 2.5;
/** A throttled node keeps at least this fraction of its even share. */
const MIN_WEIGHT = 0.1;
/** A node has a backlog if it runs this many more casts than another node. */
export const BACKLOG = 10;
/** A successful call shows for this long that its node works. */
const RECENT_MS = 30_000;

type Results = Pick<NodeLoad, "results" | "errors">;

/** The load and health of the nodes of one service. It survives a reload. */
export class ServiceLoad {
  readonly nodes = new Map<Atom, NodeLoad>();
  readonly longPolls = new LongPolls();
  /** The casts that are on their way or running. One that hangs stops counting after a minute. */
  readonly casts = new NodeCounts();
  failures = 0;
  readonly #clock: Clock;
  #calls = 0;
  #reviewedAt: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#reviewedAt = clock.now();
  }

  /** Counts a call. When it ends, pass the result to {@link NodeLoad.ended}. */
  started(connection: Pick<Connection, "peer" | "closeReason">, mfa: string, calls: Traffic): CallBatch {
    let load = this.nodes.get(connection.peer);
    if (load === undefined || load.connection.closeReason !== undefined) {
      load = new NodeLoad(connection, this);
      this.nodes.set(connection.peer, load);
    }

    load.lastCall = ++this.#calls;

    // A poll's result still says something about the node, so it gets a batch that has already expired.
    if (this.longPolls.includes(mfa, calls, this.nodes.size))
      return { load, since: this.#reviewedAt, inFlight: 0 };
    return load.started(this.#reviewedAt);
  }

  isThrottled(node: Atom, mfa: string): boolean {
    const load = this.nodes.get(node);
    return load !== undefined && load.spacing > 0 && load.erring.includes(mfa);
  }

  /** Whether a throttled node has had its last call too recently to get this one. */
  mustWait(node: Atom, mfa: string): boolean {
    const load = this.nodes.get(node);
    return load !== undefined && this.#calls - load.lastCall < load.spacing && load.erring.includes(mfa);
  }

  /**
   * Whether recent calls show that a node works. Having few casts does not, because they may fail at once.
   */
  succeeds(node: Atom): boolean {
    const load = this.nodes.get(node);
    if (load === undefined || load.spacing > 0) return false;
    return load.errorsInARow < ERRORS_IN_A_ROW && this.#reviewedAt - load.succeededAt < RECENT_MS;
  }

  /** Call this before a node is chosen. */
  review(): void {
    const now = this.#clock.now();
    if (now - this.#reviewedAt < REVIEW_MS) return;
    const fading = 0.5 ** ((now - this.#reviewedAt) / HALF_LIFE_MS);
    this.#reviewedAt = now;

    for (const [node, { connection }] of this.nodes)
      if (connection.closeReason !== undefined) this.nodes.delete(node);

    const all = { results: 0, errors: 0 };
    for (const load of this.nodes.values()) {
      load.age(now, fading);
      all.results += load.results;
      all.errors += load.errors;
    }

    for (const load of this.nodes.values()) {
      const weight = weightOf(load, all);
      load.spacing = weight < 1 ? this.nodes.size / weight - 1 : 0;
    }
  }
}

/** The fraction of an even share of the calls that a node may get, or 1 if it needs no limit. */
function weightOf(own: Results, all: Results): number {
  const otherResults = all.results - own.results;
  if (own.errors < MIN_ERRORS || otherResults < 1) return 1;

  const ownShare = own.errors / own.results;
  const otherShare = (all.errors - own.errors) / otherResults;
  const share = all.errors / all.results;
  const deviation = Math.sqrt(share * (1 - share) * (1 / own.results + 1 / otherResults));
  if (ownShare - otherShare <= SIGNIFICANT_Z * deviation) return 1;

  // A throttled node gives fewer answers to learn from. Squaring halves the time until it is at the minimum.
  return Math.max(MIN_WEIGHT, ((1 - ownShare) / (1 - otherShare)) ** 2);
}
