// Nobody waits for a cast, so only the bridge next to the function can learn how it ends. That bridge asks
// for a monitor in the spawn request itself, because a later monitor would miss a cast that crashes at once.
// The request has a reference of the bridge's own, so its DOWN can never be taken for a caller's result.

import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { type Atom, atom } from "@isthmus/etf";
import type { Failure } from "../../policy/answers.ts";
import type { CastCounts } from "../../traffic/cast-counts.ts";
import type { Traffic } from "../../traffic/traffic.ts";
import { watchesFunctions } from "../calls/callee.ts";
import type { Direction } from "../cluster.ts";
import { smallReason } from "../relations/endings.ts";
import { stateOf } from "../state-of.ts";
import type { FunctionRequest } from "./function-request.ts";
import { readCastFailure } from "./read-crash.ts";

const NORMAL = atom("normal");
const NOT_STARTED: Failure = {
  kind: "the node has no room for another process",
  at: undefined,
  reduced: undefined,
};

/** Whether the bridge can see a request end as a cast. A further bridge tells its callers nothing. */
export function isWatchedCast({ isCast, direction }: FunctionRequest, target: Connection): boolean {
  return isCast && watchesFunctions(direction) && !target.peerIsBridge;
}

/** Counts one cast as running, from its request until {@link WatchedCast.end}. */
export class WatchedCast {
  readonly #direction: Direction;
  readonly #traffic: Traffic;
  readonly #counts: CastCounts;
  readonly #mfa: string;
  readonly #caller: Atom;
  readonly #target: Connection;

  constructor({ direction, source, called }: FunctionRequest, target: Connection, traffic: Traffic) {
    this.#direction = direction;
    this.#traffic = traffic;
    this.#counts = traffic.watchCasts();
    this.#mfa = called!.mfa;
    this.#caller = source.peer;
    this.#target = target;
    this.#counts.running.add(target.peer, 1);
  }

  /**
   * @param signal the DOWN of its process, or the spawn reply if there is none. Undefined if the bridge has
   * lost sight of the cast, which may still succeed.
   */
  end(signal: Signal | undefined): void {
    const { peer } = this.#target;
    this.#counts.running.add(peer, -1);
    // A Node.js node logs a cast's failure and then exits normally, so its DOWN proves nothing.
    if (signal === undefined || stateOf(this.#target).system.isOtp === false) return;

    const failure = failureIn(signal);
    if (failure === undefined) {
      this.#counts.finished++;
      return;
    }

    this.#counts.crashed++;
    const { from, to } = this.#direction;
    const called = { cluster: to.id, to: from.id, node: peer.text, caller: this.#caller.text };
    from.audit.failed({ ...called, operation: "cast", target: this.#mfa }, failure, this.#traffic);
  }
}

function failureIn(signal: Signal): Failure | undefined {
  if (signal.kind === SIGNAL.SPAWN_REPLY) return NOT_STARTED;
  return smallReason(signal) === NORMAL ? undefined : readCastFailure(signal);
}
