/** Identifies a span; both in hex. */
export interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
}

/**
 * How a call ended. `timeout`: the caller no longer waited, or ended. `exit`: the server ended. `error`, `throw` and `exit` are
 * also the exceptions of a function. `refused`: the answer was denied. `unanswered`: a caller without a monitor got no answer.
 */
export type Outcome =
  | "ok"
  | "timeout"
  | "denied"
  | "refused"
  | "noproc"
  | "noconnection"
  | "system_limit"
  | "error"
  | "throw"
  | "exit"
  | "unanswered";

/** Which call, from where, through what. */
export interface CallFacts {
  /** The caller's cluster and node. */
  readonly from: string;
  readonly fromNode: string;
  /** The receiver's; undefined when there is none. */
  readonly to: string | undefined;
  readonly toNode: string | undefined;
  /** The registered name, `module:function/arity`, or `(pid)`. */
  readonly name: string;
  /** `rpc` for a function; otherwise one of `OPERATIONS`. */
  readonly operation: string;
  /** Of the request. */
  readonly bytes: number;
}

/** A sampled call. */
export interface Span extends SpanContext {
  readonly call: CallFacts;
  /** Milliseconds since 1970. */
  readonly time: number;
  /** The same on the monotonic clock. */
  readonly since: number;
  /** The span of the caller's label: the parent, or else a link. */
  readonly cause: SpanContext | undefined;
  hasParent: boolean;
  /** Undefined until the call has ended. */
  outcome: Outcome | undefined;
  ms: number;
  answerBytes: number;
  /** The first of its children at this bridge. */
  readonly parts: Span[];
}
