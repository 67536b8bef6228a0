// Finds out whether a caller has given up before its answer reached it.
//
// On a slow line, an answer can spend seconds in the bridge's queues, in the kernel and on the way. A caller
// that gives up sends a demonitor. For a function, that says it all, because a caller that has got its result
// has no monitor left. But the caller of a server sends a demonitor after the answer too.
//
// So we write markers between the answers. Like a barrier, a marker is a monitor of a name that does not
// exist, but it passes large messages. A demonitor that arrives before the DOWN of a marker was sent before
// the node read that marker, and so before it read any answer behind it. An answer counts as received once
// the node has read a marker behind it. Where the markers cannot tell, the answer counts as received too.
//
// While a node keeps up, its answers count at once. Only a function's slow result waits for a marker then,
// because after a pause it would otherwise be listed as a slow answer.

import type { Connection } from "@isthmus/core";
import type { Reference } from "@isthmus/etf";
import { referenceKey } from "@isthmus/etf/internal";
import type { Clock, Timer } from "@isthmus/wire";
import type { RoundTrips } from "../../health/round-trips.ts";
import { SLOW_MS } from "../../traffic/tally.ts";
import { THRESHOLDS } from "../flow/thresholds.ts";
import { BARRIER, type OwnMonitors } from "../own/own-monitors.ts";
import type { Call, Fate } from "./call.ts";
import { RecentResults } from "./recent-results.ts";

/** The time between two markers while the first has no answer. Each takes about 100 bytes of the line. */
const MARKER_MS = 100;
/** With a longer round trip, a caller can well give up while its answer is on the way. */
const DISTANT_MS = 250;
/** How many markers and answers may be unconfirmed. A node that registers the marker's name confirms none. */
const MAX_MARKED = 10_000;

interface Answer {
  /** The key of the caller's monitor. */
  readonly key: string;
  readonly call: Call;
  /** Set if the connection has queued the answer. Markers pass it until its `bytes` are 0. */
  frame?: { readonly bytes: number } | undefined;
  /** The number of the first marker behind it. */
  nextMarker?: number;
}

/** The answers to the callers on one connection. */
export class UnreadAnswers {
  readonly #connection: Connection;
  readonly #monitors: OwnMonitors;
  readonly #roundTrips: RoundTrips;
  readonly #clock: Clock;
  readonly #counted: RecentResults;
  readonly #byKey = new Map<string, Answer>();
  /** The answers that have been written, and have no marker behind them yet. */
  #unmarked: Answer[] = [];
  /** The answer that is being written, and the connection's newest frame before it. */
  #writing: { readonly answer: Answer; readonly newest: Answer["frame"] } | undefined;
  /** The number of markers that the node has not read, and of the answers ahead of them. */
  #marked = 0;
  #markersSent = 0;
  #markersRead = 0;
  #markedAt = Number.NEGATIVE_INFINITY;
  /** How much had been written when the last marker that the node has read was sent. */
  #readBytes = 0;
  #timer: Timer | undefined;

  constructor(connection: Connection, monitors: OwnMonitors, roundTrips: RoundTrips, clock: Clock) {
    this.#connection = connection;
    this.#monitors = monitors;
    this.#roundTrips = roundTrips;
    this.#clock = clock;
    this.#counted = new RecentResults(connection, clock);
  }

  /** Records a function's result that waits in one of the router's queues. */
  queued(key: string, call: Call): void {
    this.#add({ key, call });
  }

  /** Call this just before an answer is written, and {@link UnreadAnswers.written} just after. */
  writing(key: string, call: Call, bytes: number): void {
    if (!call.isUnsettled) return;
    if (!this.#mayBeLate(call, bytes)) {
      this.settle(key, call, "received");
      return;
    }

    const isDue = this.#markersRead === this.#markersSent || this.#clock.now() - this.#markedAt >= MARKER_MS;
    if (isDue) this.#mark();

    const answer: Answer = { key, call };
    this.#add(answer);
    this.#unmarked.push(answer);
    this.#writing = { answer, newest: this.#connection.signals.frames.newest };
    this.#timer ??= this.#clock.after(MARKER_MS, this.#tick);
  }

  written(): void {
    if (this.#writing === undefined) return;

    const { newest } = this.#connection.signals.frames;
    if (newest !== this.#writing.newest) this.#writing.answer.frame = newest;
    this.#writing = undefined;
  }

  /** Handles a demonitor from the node. @returns the answered call that its caller has given up on */
  demonitored(key: string): Call | undefined {
    const answer = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    if (answer === undefined) {
      const counted = this.#counted.get(key);
      return counted?.abandonAfterAnswer() ? counted : undefined;
    }

    const { call, frame, nextMarker = this.#markersSent + 1 } = answer;
    const isUnread = call.isSpawn || (frame?.bytes ?? 0) > 0 || this.#markersRead < nextMarker - 1;
    this.settle(key, call, isUnread ? "abandoned" : "received");
    return isUnread ? call : undefined;
  }

  /** Records a stream that is complete. After a pause, its reader's timeout may still be on its way. */
  completed(alias: Reference, call: Call): void {
    this.#counted.add(referenceKey(alias), call);
  }

  /** The call of a stream that has just been completed. */
  completedStream(alias: Reference): Call | undefined {
    return this.#counted.get(referenceKey(alias));
  }

  /** Counts a call, unless it has been counted. */
  settle(key: string, call: Call, fate: Fate): void {
    if (this.#byKey.size > 0 && this.#byKey.get(key)?.call === call) this.#byKey.delete(key);
    // The reader of a stream also removes its monitor when it halts.
    const mayBeTakenBack = call.isUnsettled && call.isSpawn && call.streamAlias === undefined;
    if (mayBeTakenBack && fate === "received") this.#counted.add(key, call);
    call.settle(fate);
  }

  #add(answer: Answer): void {
    // A caller may use one monitor for several calls.
    const earlier = this.#byKey.get(answer.key)?.call;
    if (earlier !== answer.call) earlier?.settle("received");
    this.#byKey.set(answer.key, answer);
  }

  #mayBeLate({ isSpawn, answerMs }: Call, bytes: number): boolean {
    const { sent, backlog, isBeam } = this.#connection;
    // A node that is not a BEAM would not answer a marker.
    if (!isBeam || this.#marked + this.#unmarked.length >= MAX_MARKED) return false;
    if (isSpawn && answerMs > SLOW_MS) return true;

    const unreadBytes = sent + backlog + bytes - this.#readBytes;
    return unreadBytes > THRESHOLDS.behindBytes || (this.#roundTrips.ms ?? 0) > DISTANT_MS;
  }

  readonly #tick = (): void => {
    if (this.#connection.closeReason !== undefined) this.#settleAll(this.#unmarked.splice(0));
    else if (this.#unmarked.some(({ call }) => call.isUnsettled)) this.#mark();
    else this.#unmarked = [];

    this.#timer = this.#unmarked.length > 0 ? this.#clock.after(MARKER_MS, this.#tick) : undefined;
  };

  #mark(): void {
    const number = ++this.#markersSent;
    const { sent, backlog } = this.#connection;
    const isPassed = ({ frame }: Answer): boolean => (frame?.bytes ?? 0) > 0;
    const ahead = this.#unmarked.filter((answer) => !isPassed(answer));
    this.#unmarked = this.#unmarked.filter(isPassed);
    for (const answer of ahead) answer.nextMarker = number;
    this.#marked += 1 + ahead.length;
    this.#markedAt = this.#clock.now();

    this.#monitors.monitor(BARRIER, () => {
      this.#markersRead = number;
      this.#marked -= 1 + ahead.length;
      this.#readBytes = sent + backlog;
      // A caller that gave up before its spawn reply sends its demonitor only when it has seen that reply.
      if (ahead.length > 0) this.#clock.after(MARKER_MS, () => this.#settleAll(ahead));
    });
  }

  #settleAll(answers: readonly Answer[]): void {
    for (const { key, call } of answers) this.settle(key, call, "received");
  }
}
