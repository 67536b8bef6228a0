/**
 * Spans of OpenTelemetry in seq_trace tokens, whose label is `{isthmus, Traceparent}`. All copies of `@opentelemetry/api` 1.x in a
 * program meet in one global. Reading it, instead of importing one of them, also works in a bundle, and needs no package without it.
 */
import { atom, type Pid, type Term, Tuple, tuple } from "@isthmus/etf";

interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
}

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

interface ContextManager {
  active(): Context;
  with(context: Context, run: () => void): void;
}

const API = Symbol.for("opentelemetry.js.api.1");
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");
const ISTHMUS = atom("isthmus");
const TRACEPARENT = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})$/;

/** Undefined unless the program has set up OpenTelemetry. */
function contexts(): ContextManager | undefined {
  return (globalThis as { [API]?: { context?: ContextManager } })[API]?.context;
}

/** The label of what is sent while {@link withActiveSpan} runs. */
let label: Tuple | undefined;

/** Messages and spawn requests that `send` sends before it returns carry the active span of the program, if it has one. */
export function withActiveSpan<T>(send: () => T): T {
  const span = contexts()?.active().getValue(SPAN) as { spanContext(): SpanContext } | undefined;
  if (span === undefined) return send();
  const { traceId, spanId, traceFlags } = span.spanContext();
  const text = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, "0")}`.toLowerCase();
  const before = label;
  label = TRACEPARENT.test(text) ? tuple(ISTHMUS, text) : undefined;
  try {
    return send();
  } finally {
    label = before;
  }
}

/** The token of {@link withActiveSpan}. Without flags, no tracer of a BEAM sees it. */
export function spanToken(from: Pid): Tuple | undefined {
  return label && tuple(0, label, 1, from, 0);
}

/** Whether handlers must be run by {@link withSpanOf}. */
export function hasSpans(): boolean {
  return contexts() !== undefined;
}

/**
 * Runs a handler with the span of its sender as the active one. Without one, none is active: else it would be the span in which
 * the socket was opened.
 * @param serials how many the signal takes: a BEAM counts a spawn request twice
 */
export function withSpanOf(token: Term | undefined, run: () => void, serials = 1): void {
  const manager = contexts();
  if (manager === undefined) {
    run();
    return;
  }
  const span = senderSpan(token, serials);
  const active = manager.active();
  manager.with(span === undefined ? active.deleteValue(SPAN) : active.setValue(SPAN, span), run);
}

/**
 * A token stays in a process, and wanders on with messages that have nothing to do with it. So its span is that of the sender only if
 * the sender has set the label, and not received it: then the serial is 1, and none precedes it. A process that saves and restores a
 * received token repeats the 0, but not the 1.
 */
function senderSpan(token: Term | undefined, serials: number): RemoteSpan | undefined {
  const [, label, serial, , previous] = token instanceof Tuple ? token.elements : [];
  if ((serial !== 1 && serial !== serials) || previous !== 0) return undefined;
  if (!(label instanceof Tuple) || label.size !== 2) return undefined;
  const [tag, text] = label.elements;
  if (tag !== ISTHMUS || !(typeof text === "string" || text instanceof Uint8Array)) return undefined;
  const [, traceId, spanId, flags] = TRACEPARENT.exec(Buffer.from(text.slice(0, 56)).toString()) ?? [];
  if (traceId === undefined || spanId === undefined) return undefined;
  return new RemoteSpan({ traceId, spanId, traceFlags: Number.parseInt(flags as string, 16) });
}

/** A span of another program: it can be a parent, and records nothing here. */
class RemoteSpan {
  readonly #context: SpanContext & { readonly isRemote: true };

  constructor(context: SpanContext) {
    this.#context = { ...context, isRemote: true };
  }

  spanContext(): SpanContext {
    return this.#context;
  }

  isRecording = (): boolean => false;
  end = (): this => this;
  addEvent = this.end;
  addLink = this.end;
  addLinks = this.end;
  recordException = this.end;
  setAttribute = this.end;
  setAttributes = this.end;
  setStatus = this.end;
  updateName = this.end;
}
