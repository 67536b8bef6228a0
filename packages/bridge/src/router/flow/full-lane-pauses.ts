// Pauses a node whose lane is full, as a BEAM suspends a process that sends to a busy connection.
//
// The bridge can stop reading only a whole node, and for a slow receiver that takes long. So this is the last
// resort before a drop, and is used only if nobody but the sender's node has to wait for it.

import type { Connection } from "@isthmus/core";
import type { Clock, Timer } from "@isthmus/wire";
import type { RouterContext } from "../context.ts";
import type { Delivery } from "../delivery.ts";
import { stateOf } from "../state-of.ts";
import type { Hop } from "./egress.ts";
import { TICK_MS } from "./pace.ts";

/** Without a monitor, we cannot see how long a caller waits. This is the default of `gen_server:call/2`. */
const USUAL_TIMEOUT_MS = 5000;

/**
 * Whether a signal may pause its node for a slow receiver. A server must not wait for a slow caller, a
 * broadcaster for one slow site, or anybody for a cluster that could be slow on purpose. A trunk carries the
 * signals of many nodes.
 */
export function mayPauseWhenFull({ direction, broadcast, isGroupMessage, envelope }: Delivery): boolean {
  const { from, to } = direction;
  const isBroadcastToSite = to.isRemote && (broadcast !== undefined || isGroupMessage);
  const isUntrusted = to.direction(from).policy.untrusted !== undefined;
  return envelope.answer === undefined && !isBroadcastToSite && !isUntrusted && !from.isRemote;
}

/** Whether the receiver is reading, and no other node waits for something that the sender's node sends. */
export function isPauseHarmless(context: RouterContext, { direction, source, target }: Hop): boolean {
  if (target.closeReason !== undefined || !stateOf(target).scheduler.isReading) return false;
  if (direction.queues.find(source.peer, target.peer)?.isStalled === true) return false;
  const { servedCalls, unwatchedCallAt } = stateOf(source);
  if (servedCalls > 0 || context.clock.now() - unwatchedCallAt < USUAL_TIMEOUT_MS) return false;

  // A call can wait in a queue while the bridge asks the node about its receiver.
  return !Object.keys(context.policy.plan.options.clusters).some((id) =>
    context.cluster(id).usedDirection(direction.from)?.queues.awaitsAnswerOf(source.peer),
  );
}

interface Pause {
  /** What the node has added to the lanes beyond their budget. */
  bytes: number;
  readonly isOver: () => boolean;
}

/** The nodes that are paused for one receiving connection. */
export class FullLanePauses {
  /** The cost of the signals that did not fit. They must not take the room of other nodes' signals. */
  extraBytes = 0;
  readonly #clock: Clock;
  readonly #paused = new Map<Connection, Pause>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param bytes the cost of the signal that did not fit */
  add(source: Connection, bytes: number, isOver: () => boolean): void {
    this.extraBytes += bytes;
    const known = this.#paused.get(source);
    if (known !== undefined) {
      known.bytes += bytes;
      return;
    }

    this.#paused.set(source, { bytes, isOver });
    source.pause();
    this.#timer ??= this.#clock.after(TICK_MS, this.#review);
  }

  readonly #review = (): void => {
    for (const [source, { bytes, isOver }] of this.#paused) {
      if (!isOver()) continue;
      this.#paused.delete(source);
      this.extraBytes -= bytes;
      source.resume();
    }
    this.#timer = this.#paused.size > 0 ? this.#clock.after(TICK_MS, this.#review) : undefined;
  };
}
