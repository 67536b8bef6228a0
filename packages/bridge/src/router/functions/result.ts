// A function's process exits with `{Ref, return, Result}`, or with a similar tuple for a failure. So the DOWN
// of the caller's monitor ends the call. It then crosses like any other DOWN, and `policy/answers.ts` decides
// what the caller gets to see of it.

import type { Signal } from "@isthmus/core/channel";
import type { Pid } from "@isthmus/etf";
import type { Call } from "../calls/call.ts";
import { outcomeOfDown, returnsError, sizeOf } from "../calls/call-signals.ts";
import type { UnreadAnswers } from "../calls/unread-answers.ts";
import type { RouterContext } from "../context.ts";
import { forwardExit } from "../relations/endings.ts";
import type { ReasonWatcher } from "../relations/exit-reason.ts";
import { noteDown } from "../relations/monitors.ts";
import type { ClusterMonitor } from "../relations/relation.ts";
import { stateOf } from "../state-of.ts";
import { cleanEnding } from "./stream-endings.ts";

/** Handles the DOWN of the process that has run a call's function. */
export function forwardResult(
  context: RouterContext,
  monitor: ClusterMonitor,
  call: Call,
  down: Signal,
): void {
  const { direction, source, target, key } = monitor;
  const clean = call.streamAlias && cleanEnding(monitor, down);
  if (clean !== undefined) {
    call.leave();
    forwardExit(context, monitor, target, down, undefined, clean);
    return;
  }

  const ending = call.isOpen ? outcomeOfDown(down, true) : "exit";
  // The boundary turns a throw into an error, so it is no way to return a result there.
  const outcome = ending === "throw" && !direction.policy.trusted ? "error" : ending;
  if (outcome === "ok" && call.batch !== undefined) call.returnedError = returnsError(down);
  const ms = call.end(outcome, sizeOf(down), { cluster: direction.to, pid: monitor.to as Pid });
  noteDown(context, monitor, down, outcome, ms);

  if (target.peerIsBridge) call.relayedBy = monitor;
  if (call.streamAlias !== undefined && outcome === "ok")
    stateOf(source).answers.completed(call.streamAlias, call);
  const watcher = call.isUnsettled ? new UnsettledResult(stateOf(source).answers, key, call) : undefined;
  forwardExit(context, monitor, target, down, watcher);
}

/** Counts an answered call once we know what has become of its result. */
class UnsettledResult implements ReasonWatcher {
  readonly #answers: UnreadAnswers;
  readonly #key: string;
  readonly #call: Call;

  constructor(answers: UnreadAnswers, key: string, call: Call) {
    this.#answers = answers;
    this.#key = key;
    this.#call = call;
  }

  queued(): void {
    this.#answers.queued(this.#key, this.#call);
  }

  writing(bytes: number): void {
    this.#answers.writing(this.#key, this.#call, bytes);
  }

  written(): void {
    this.#answers.written();
  }

  missed(fate: "lost" | "disconnected"): void {
    this.#answers.settle(this.#key, this.#call, fate);
  }
}
