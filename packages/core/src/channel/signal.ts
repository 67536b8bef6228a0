import type { Atom, Pid, Reference, Term } from "@isthmus/etf";
import type { IsthmusError } from "@isthmus/wire";
import { SIGNAL, type SignalKind } from "./opcodes.ts";

/**
 * A signal from a peer. **Each connection reuses one object**: it is valid during the callback only. Use {@link Signal.detach} to
 * keep it.
 *
 * {@link Signal.kind} determines which fields are set. The others have old values.
 */
export class Signal {
  kind: SignalKind = SIGNAL.SEND;
  /** Number of the control message, for logs. */
  op = 0;
  /** The sending process. Undefined for a SEND without sender; an atom in the DOWN of a monitored name. */
  from: Pid | Atom | undefined = undefined;
  /** The receiving process: a pid, a registered name, or an alias. */
  to: Pid | Atom | Reference | undefined = undefined;
  /** MONITOR, DEMONITOR, DOWN: the monitor. SPAWN_REQUEST, SPAWN_REPLY: the request. */
  ref: Reference | undefined = undefined;
  /** UNLINK, UNLINK_ACK: the id; undefined for the old UNLINK of foreign nodes, which is not acknowledged. */
  unlinkId: number | bigint | undefined = undefined;
  /** GROUP_LEADER, SPAWN_REQUEST: the group leader. */
  groupLeader: Pid | undefined = undefined;
  /** SPAWN_REQUEST: the function. */
  module: Atom | undefined = undefined;
  function: Atom | undefined = undefined;
  arity = 0;
  /** SEND, EXIT2: received before ordinary signals, when the alias allows it (OTP 28+). */
  priority = false;
  /** SPAWN_REPLY: 1 = linked, 2 = monitored. */
  flags = 0;
  /** SPAWN_REPLY: the new pid, or an error atom. */
  result: Pid | Atom | undefined = undefined;

  /**
   * The number of bytes that were skipped because the message is too large, and otherwise 0. Such a message
   * has an incomplete body, so it can be answered but not delivered.
   */
  missingBytes = 0;
  /** Set when the skipped bytes are those of a trace label or of spawn options with too many elements. */
  refusal: IsthmusError | undefined = undefined;
  /** Whether `bytes` is a buffer that was assembled for this message alone, and holds nothing else. */
  isGathered = false;
  /** The buffer that contains the body, the token and the options. */
  bytes: Buffer = Buffer.alloc(0);
  /** The body (message, reason or arguments) without a version byte; `bodyEnd` is 0 when there is none. */
  bodyStart = 0;
  bodyEnd = 0;
  /**
   * Returns the body of a large signal that was decoded ahead of its delivery. If decoding failed, it throws
   * that error.
   */
  body: (() => Term) | undefined = undefined;
  /**
   * The seq_trace token, `{Flags, Label, Serial, From, PreviousSerial}`; `tokenEnd` is 0 when there is none.
   */
  tokenStart = 0;
  tokenEnd = 0;
  /** SPAWN_REQUEST: the options. `optionsEnd` is 0 for other signals. */
  optionsStart = 0;
  optionsEnd = 0;
  /** Whether every node can read the token's label; see `SignalWriter.traceLabels`. */
  smallLabel = false;
  /** The atoms that cache references in body and token stand for; undefined without a distribution header. */
  atomRefs: readonly Atom[] | undefined = undefined;

  /** Returns a copy, which may be kept. */
  detach(): Signal {
    const copy = Object.assign(new Signal(), this);
    copy.isGathered = false;
    // keep the bytes without copying, unless that would pin a much larger buffer
    if (this.size * 2 > this.bytes.buffer.byteLength) return copy;
    const token = this.bytes.subarray(this.tokenStart, Math.max(this.tokenStart, this.tokenEnd));
    const options = this.bytes.subarray(this.optionsStart, Math.max(this.optionsStart, this.optionsEnd));
    const body = this.bytes.subarray(this.bodyStart, Math.max(this.bodyStart, this.bodyEnd));
    copy.bytes = Buffer.concat([token, options, body]);
    copy.tokenStart = 0;
    copy.tokenEnd = this.tokenEnd > 0 ? token.length : 0;
    copy.optionsStart = token.length;
    copy.optionsEnd = this.optionsEnd > 0 ? token.length + options.length : 0;
    copy.bodyStart = token.length + options.length;
    copy.bodyEnd = this.bodyEnd > 0 ? copy.bytes.length : 0;
    return copy;
  }

  /** Bytes of body, token and options. */
  get size(): number {
    const { bodyStart, bodyEnd, tokenStart, tokenEnd, optionsStart, optionsEnd } = this;
    return (
      Math.max(0, bodyEnd - bodyStart) +
      Math.max(0, tokenEnd - tokenStart) +
      Math.max(0, optionsEnd - optionsStart)
    );
  }
}
