// Which span is the parent of which.
//
// A token stays in a process after its answer, and wanders through pools and locks: that a call carries the label of a span does not
// prove that it serves that span. So the parent of a call is the span of its label only in two cases:
//
//   - the sender has set the label itself: another bridge, a client, an application (`Label.isDeliberate`);
//   - the sender then answers the call of that span. This is known when that call ends, so its possible children wait for it.
//
// A server that answers later (`noreply`) may get the label back from a pool while it serves another call. So a sender that had the
// label from another process, and not from the bridge, must also have had no other work: no message has crossed to the receiver
// since, or the sender has answered nothing else.
//
// Any other label is a link.

import { randomFillSync } from "node:crypto";
import { type Atom, equals, type Pid } from "@isthmus/etf";
import type { Clock, Logger } from "@isthmus/wire";
import { DEFAULT_SAMPLE, type TracingOptions } from "../plan/tracing-options.ts";
import type { Cluster } from "../router/cluster.ts";
import { OtherWork, type Receiver } from "./other-work.ts";
import { type ExportStatus, OtlpExporter } from "./otlp.ts";
import { MAX_PARTS, type SlowCall, Slowest } from "./slowest.ts";
import type { CallFacts, Outcome, Span } from "./span.ts";
import { FIRST_SERIAL, type Label } from "./token.ts";

/** The state of tracing. */
export interface TracingStatus extends ExportStatus {
  /** The part of the calls that is sampled, from 0 to 1. */
  readonly sample: number;
  /** The slowest sampled calls of the last five minutes, the slowest first. */
  readonly slowest: readonly SlowCall[];
}

/** A process, which may have the same numbers as one of another cluster. */
export interface Sender {
  readonly cluster: Cluster;
  readonly pid: Pid;
}

/** A call with the label of a span that has not ended. */
interface PossibleChild {
  readonly span: Span;
  readonly sender: Sender;
  /** Whether the last token that its sender received came from the bridge. */
  readonly isDirect: boolean;
  /** Whether the receiver of that span had got nothing else since. */
  readonly isAlone: boolean;
}

/** A span that has not ended. */
interface OpenSpan {
  readonly children: PossibleChild[];
  /** Undefined for a function; and its number of messages, with the request. */
  readonly receiver: Receiver | undefined;
  readonly messages: number | undefined;
  /** That of the last direct child, whose answer brings it back. */
  serial: number | bigint;
}

/** Spans that may wait for the end of their possible parents. Further ones are links at once. */
const MAX_UNDECIDED = 16_384;
/** So many calls follow the flag of a label that has wandered: a process that only calls would keep it for ever. */
const MAX_FOLLOWERS = 16;
const MAX_WANDERING = 4096;

/** Makes spans, finds their parents, and passes them on. */
export class Tracer {
  /** Whether `tracing` is configured. Spans that have started end also without it. */
  isOn = false;
  readonly otherWork = new OtherWork();
  #sample = 0;
  readonly #clock: Clock;
  readonly #exporter: OtlpExporter;
  readonly #slowest = new Slowest();
  readonly #open = new Map<string, OpenSpan>();
  readonly #undecided = new Set<Span>();
  /** Number of calls that came with the label of a span that is not open here, by its id. */
  readonly #followers = new Map<string, number>();
  /** Milliseconds since 1970, less the time of the clock. */
  #epoch = 0;

  constructor(logger: Logger, clock: Clock) {
    this.#clock = clock;
    this.#exporter = new OtlpExporter(logger, clock);
  }

  configure(options: TracingOptions | undefined): void {
    this.isOn = options !== undefined;
    this.#sample = options === undefined ? 0 : (options.sample ?? DEFAULT_SAMPLE);
    this.#exporter.configure(options?.otlp);
  }

  status(): TracingStatus | undefined {
    if (!this.isOn) return undefined;
    const slowest = this.#slowest.status(this.#clock.now());
    return { sample: this.#sample, ...this.#exporter.status(), slowest };
  }

  /** Whether a call without a label is sampled. */
  draws(): boolean {
    return Math.random() < this.#sample;
  }

  /** Whether the flag of its label decides about a call. */
  follows({ spanId, isDeliberate }: Label): boolean {
    if (isDeliberate || this.#open.has(spanId)) return true;
    if (this.#followers.size === MAX_WANDERING) this.#followers.clear();
    const count = this.#followers.get(spanId) ?? 0;
    this.#followers.set(spanId, count + 1);
    return count < MAX_FOLLOWERS;
  }

  /** @param since when the request came @param to its receiver, if that is a server and gets it */
  start(call: CallFacts, sender: Sender, label: Label | undefined, since: number, to?: Atom | Pid): Span {
    const hasParent = label?.isDeliberate === true;
    const mayWait = label !== undefined && !hasParent && this.#undecided.size < MAX_UNDECIDED;
    const cause = mayWait ? this.#open.get(label.spanId) : undefined;
    // viewers draw a link within one trace like a parent, so what cannot be a child starts a trace of its own
    const traceId = hasParent || cause !== undefined ? label!.traceId : randomId(16);
    const span: Span = {
      ...{ traceId, spanId: randomId(8), call, time: this.#timeOf(since), since, cause: label, hasParent },
      ...{ outcome: undefined, ms: 0, answerBytes: 0, parts: [] },
    };
    const receiver = to && this.otherWork.watch(to);
    this.#open.set(span.spanId, {
      children: [],
      receiver,
      messages: receiver?.messages,
      serial: FIRST_SERIAL,
    });
    if (cause !== undefined) {
      const { serial, previousSerial } = label!;
      const isDirect = previousSerial === FIRST_SERIAL || previousSerial === cause.serial;
      if (isDirect) cause.serial = serial;
      cause.children.push({ span, sender, isDirect, isAlone: cause.receiver?.messages === cause.messages });
      this.#undecided.add(span);
    }
    return span;
  }

  /** @param answerer the process that has answered, if one has */
  end(span: Span, outcome: Outcome, answerBytes = 0, answerer?: Sender): void {
    span.outcome = outcome;
    // when such a caller gave up is not known
    span.ms = outcome === "unanswered" ? 0 : this.#clock.now() - span.since;
    span.answerBytes = answerBytes;
    const { children, receiver } = this.#open.get(span.spanId)!;
    if (receiver !== undefined) this.otherWork.release(receiver);
    for (const { span: child, sender, isDirect, isAlone } of children) {
      child.hasParent =
        sender.cluster === answerer?.cluster &&
        (isDirect || isAlone || !this.otherWork.hasAnswered(sender.pid)) &&
        child.traceId === span.traceId &&
        equals(sender.pid, answerer.pid);
      this.#undecided.delete(child);
      const isPart = child.hasParent && span.parts.length < MAX_PARTS;
      if (isPart) span.parts.push(child);
      if (child.outcome !== undefined) this.#pass(child);
    }
    this.#open.delete(span.spanId);
    if (!this.#undecided.has(span)) this.#pass(span);
  }

  /** Sends the spans that wait, within a second. */
  close(): Promise<void> {
    return this.#exporter.close();
  }

  #pass(span: Span): void {
    this.#exporter.add(span);
    // a child of a span of this bridge is listed among its parts
    const isPart = span.hasParent && !(span.cause as Label).isDeliberate;
    if (!isPart) this.#slowest.add(span, this.#clock.now());
  }

  /** `Date.now()` has whole milliseconds, so it only corrects the monotonic clock. */
  #timeOf(since: number): number {
    const epoch = Date.now() - this.#clock.now();
    if (Math.abs(epoch - this.#epoch) > 2) this.#epoch = epoch;
    this.#epoch = Math.max(this.#epoch, epoch);
    return this.#epoch + since;
  }
}

const random = Buffer.alloc(4096);
let used = random.length;

function randomId(bytes: number): string {
  if (used + bytes > random.length) {
    randomFillSync(random);
    used = 0;
  }
  used += bytes;
  return random.toString("hex", used - bytes, used);
}
