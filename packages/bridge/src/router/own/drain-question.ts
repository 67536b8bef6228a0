// A node that is about to stop can see the functions that run on it, but not a request that waits in the
// bridge, nor a large request or result that is still on the line. So `beam/src/isthmus_drain.erl` asks the
// bridge. It monitors the name `isthmus_drain`, and the reason in the DOWN is the answer.

import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal, TermBody } from "@isthmus/core/channel";
import { atom, type Pid } from "@isthmus/etf";
import { belongsTo } from "../delivery.ts";
import { type Progress, untilDone } from "../flow/task.ts";
import { stateOf } from "../state-of.ts";

const DRAIN = atom("isthmus_drain");
const BUSY = new TermBody().of(atom("busy"));
const IDLE = new TermBody().of(atom("idle"));

/** Another bridge gets no answer, because its connection stands for many nodes. */
export function isDrainQuestion(source: Connection, { kind, to }: Signal): boolean {
  return to === DRAIN && kind === SIGNAL.MONITOR && !source.peerIsBridge;
}

/** Any node may ask, so this reads only the counters of that node's own connection. */
export function answerDrainQuestion(source: Connection, { from, ref }: Signal): void {
  if (!belongsTo<Pid>(source, from) || !belongsTo(source, ref)) return;

  const { spawns, openFunctions } = stateOf(source);
  source.signals.down(DRAIN, from, ref, spawns.size + openFunctions > 0 ? BUSY : IDLE, 0);
}

/** Makes a queued request count for the node that will run it, until its last step is done or has thrown. */
export function countWhileQueued(target: Connection, step: () => Progress): () => Progress {
  const state = stateOf(target);
  state.openFunctions++;
  return untilDone(step, () => state.openFunctions--);
}
