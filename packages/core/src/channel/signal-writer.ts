import { FLAG } from "@isthmus/dist-handshake";
import { type Atom, atom, Pid, type Reference, type TermWriter } from "@isthmus/etf";
import { type BodySource, FrameWriter, type Sender, type Written } from "./frame-writer.ts";
import { ALTACT, OP } from "./opcodes.ts";

/** The `seq_trace` token of a signal, or undefined if it has none. */
export type TokenSource = BodySource | undefined;

const EMPTY_ATOM = /* @__PURE__ */ atom("");

/**
 * The opcodes for exit signals. Newer peers get the reason as the payload, and older peers get it in the
 * control message. TT means that the signal has a trace token.
 */
const EXIT = { payload: OP.PAYLOAD_EXIT, payloadTT: OP.PAYLOAD_EXIT_TT, old: OP.EXIT, oldTT: OP.EXIT_TT };
const EXIT2 = {
  payload: OP.PAYLOAD_EXIT2,
  payloadTT: OP.PAYLOAD_EXIT2_TT,
  old: OP.EXIT2,
  oldTT: OP.EXIT2_TT,
};

/**
 * Encodes signals for one peer, in the variants that the negotiated flags require. Each method writes one
 * complete frame, or throws and writes nothing.
 */
export class SignalWriter {
  /** The buffer of frames that have not been sent yet. */
  readonly frames: FrameWriter;
  /**
   * Whether the peer supports monitors. If it does not, {@link SignalWriter.monitor} and
   * {@link SignalWriter.demonitor} write nothing, because a C or Java node would close the connection. A BEAM
   * behaves the same way. A monitor then fires only when the node disconnects.
   */
  readonly monitors: boolean;
  /**
   * Whether the peer accepts any term as a trace label. If not, it accepts only small integers
   * ({@link Signal.smallLabel}).
   */
  readonly traceLabels: boolean;
  /** Whether the peer supports {@link SignalWriter.sendPriority} (OTP 28+). */
  readonly priorities: boolean;
  /** Whether the peer can receive messages sent to an alias. Some nodes that are not BEAMs cannot. */
  readonly aliases: boolean;
  /**
   * Whether large messages to aliases are fragmented. Fragmenting lets other signals pass a large message,
   * but is unsafe with some OTP releases. If the alias is no longer active, for example after a call has
   * timed out, the fragments leak memory in OTP 25 up to 25.3.2.7, and can crash OTP 26.0 and 26.1.
   */
  fragmentsAliases: boolean;
  /**
   * Whether large priority messages are fragmented. Their fragments can crash OTP 28, and OTP 29 up to
   * 29.0.5.
   */
  fragmentsPriorities = false;
  /**
   * Called the first time that a large message is sent unfragmented because `fragmentsAliases` or
   * `fragmentsPriorities` is false. The callback can then check the peer's exact release, and enable
   * fragments if that release handles them safely.
   */
  onWholeMessage: (() => void) | undefined;
  readonly #exitPayload: boolean;
  readonly #sendSender: boolean;
  readonly #unlinkId: boolean;

  /**
   * @param flags the flags that both sides announced ({@link HandshakeOutcome.flags})
   * @param written called with the length of each frame
   */
  constructor(out: TermWriter, flags: bigint, written: Written) {
    this.frames = new FrameWriter(out, flags, written);
    // A BEAM requires both flags, even to monitor by pid.
    const monitors = FLAG.DIST_MONITOR | FLAG.DIST_MONITOR_NAME;
    this.monitors = (flags & monitors) === monitors;
    this.traceLabels = (flags & FLAG.BIG_SEQTRACE_LABELS) !== 0n;
    this.#exitPayload = (flags & FLAG.EXIT_PAYLOAD) !== 0n;
    this.#sendSender = (flags & FLAG.SEND_SENDER) !== 0n;
    this.#unlinkId = (flags & FLAG.UNLINK_ID) !== 0n;
    this.priorities = (flags & FLAG.ALTACT_SIG) !== 0n;
    // OTP 30 supports aliases without announcing the `ALIAS` flag.
    this.aliases = this.priorities || (flags & FLAG.ALIAS) !== 0n;
    this.fragmentsAliases = this.priorities;
  }

  /**
   * Whether the peer acknowledges UNLINK. Some nodes that are not BEAMs do not, so we remove a link to such a
   * node without waiting.
   */
  get acknowledgesUnlink(): boolean {
    return this.#unlinkId;
  }

  /** Sends a message to a pid. The frame names the sender only if `from` is a pid. */
  send(from: Sender, to: Pid, body: BodySource, token?: TokenSource): void {
    const { out } = this.frames;
    try {
      if (from instanceof Pid && this.#sendSender) {
        this.frames.begin(token ? OP.SEND_SENDER_TT : OP.SEND_SENDER, token ? 4 : 3, from, body);
        out.pid(from);
      } else {
        this.frames.begin(token ? OP.SEND_TT : OP.SEND, token ? 4 : 3, from, body);
        out.atom(EMPTY_ATOM);
      }
      out.pid(to);
      token?.writeTo(out);
      this.frames.body(body);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /** Sends a message to a registered name. */
  sendName(from: Pid, name: Atom, body: BodySource, token?: TokenSource): void {
    const { out } = this.frames;
    try {
      this.frames.begin(token ? OP.REG_SEND_TT : OP.REG_SEND, token ? 5 : 4, from, body);
      out.pid(from);
      out.atom(EMPTY_ATOM);
      out.atom(name);
      token?.writeTo(out);
      this.frames.body(body);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /** Sends a message to an alias. */
  sendAlias(from: Pid, alias: Reference, body: BodySource, token?: TokenSource): void {
    this.#sendAlias(this.priorities ? ALTACT.ALIAS : -1, from, alias, body, token);
  }

  /**
   * Sends a message or an exit signal to a priority alias (OTP 28+). The process receives it before ordinary
   * signals.
   */
  sendPriority(from: Pid, alias: Reference, body: BodySource, isExit: boolean): void {
    this.#sendAlias(ALTACT.ALIAS | ALTACT.PRIO | (isExit ? ALTACT.EXIT : 0), from, alias, body, undefined);
  }

  /** Links two processes. */
  link(from: Pid, to: Pid): void {
    this.#pair(OP.LINK, from, to);
  }

  /**
   * Removes a link. A peer that does not support UNLINK_ID gets the old UNLINK, which has no ID.
   * @param id a nonzero integer below 2^64
   */
  unlink(id: number | bigint, from: Pid, to: Pid): void {
    if (!this.#unlinkId) this.#pair(OP.UNLINK, from, to);
    else this.#pairWithId(OP.UNLINK_ID, id, from, to);
  }

  /**
   * Acknowledges an UNLINK_ID that `to` has sent. Call it only if {@link SignalWriter.acknowledgesUnlink} is
   * true.
   */
  unlinkAck(id: number | bigint, from: Pid, to: Pid): void {
    this.#pairWithId(OP.UNLINK_ID_ACK, id, from, to);
  }

  /**
   * Tells `to` that the linked process `from` has exited. `to` must have the peer's current creation, or the
   * peer closes the connection.
   */
  exit(from: Pid, to: Pid, reason: BodySource, token?: TokenSource): void {
    this.#exit(EXIT, from, to, reason, token);
  }

  /** Sends an exit signal, as `exit/2` does. */
  exit2(from: Pid, to: Pid, reason: BodySource, token?: TokenSource): void {
    this.#exit(EXIT2, from, to, reason, token);
  }

  /**
   * Makes `leader` the group leader of `to`.
   * @param from the process that makes the change. It is used only for ordering, and is not sent to the peer.
   */
  groupLeader(leader: Pid, to: Pid, from?: Sender): void {
    const { out } = this.frames;
    try {
      this.frames.begin(OP.GROUP_LEADER, 3, from);
      out.pid(leader);
      out.pid(to);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /**
   * Monitors a process on the peer by pid or by name (see {@link SignalWriter.monitors}).
   * @param afterAll whether to send the monitor after the earlier signals of all processes. An answer to the
   *   monitor then confirms that those signals have arrived.
   */
  monitor(from: Pid, target: Pid | Atom, ref: Reference, afterAll = false): void {
    this.#monitoring(OP.MONITOR_P, from, target, ref, afterAll);
  }

  /** Removes a monitor. */
  demonitor(from: Pid, target: Pid | Atom, ref: Reference): void {
    this.#monitoring(OP.DEMONITOR_P, from, target, ref);
  }

  /**
   * Reports that a monitored process has exited. If it was monitored by name, `from` is that name.
   * @param sender the monitored process. Its earlier messages are sent before the DOWN. With undefined, the
   *   earlier messages of all processes are sent first. Pass 0 if the name was not registered, and the DOWN
   *   waits for nothing.
   * @param hasExited false if the process may still be alive, in which case its later signals wait for the
   * DOWN
   */
  down(
    from: Pid | Atom,
    watcher: Pid,
    ref: Reference,
    reason: BodySource,
    sender: Sender = from instanceof Pid ? from : undefined,
    hasExited = true,
  ): void {
    const { out } = this.frames;
    try {
      // A process that has exited sends nothing more, so no later signal has to wait for the DOWN.
      this.frames.begin(
        this.#exitPayload ? OP.PAYLOAD_MONITOR_P_EXIT : OP.MONITOR_P_EXIT,
        this.#exitPayload ? 4 : 5,
        sender,
        reason,
        hasExited,
      );
      out.term(from);
      out.pid(watcher);
      out.reference(ref);
      if (this.#exitPayload) this.frames.body(reason);
      else reason.writeTo(out);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /** Asks the peer to spawn `module:function`. `args` is a list of `arity` elements. */
  spawnRequest(
    ref: Reference,
    from: Pid,
    groupLeader: Pid,
    mfa: { readonly module: Atom; readonly function: Atom; readonly arity: number },
    options: BodySource,
    args: BodySource,
    token?: TokenSource,
  ): void {
    const { out } = this.frames;
    try {
      this.frames.begin(token ? OP.SPAWN_REQUEST_TT : OP.SPAWN_REQUEST, token ? 7 : 6, from, args);
      out.reference(ref);
      out.pid(from);
      out.pid(groupLeader);
      out.tupleHeader(3);
      out.atom(mfa.module);
      out.atom(mfa.function);
      out.integer(mfa.arity);
      options.writeTo(out);
      token?.writeTo(out);
      this.frames.body(args);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /**
   * Answers a spawn request with the new pid, or with an error atom.
   * @param flags 1 if a link was set up, plus 2 if a monitor was set up. Pass 0 with an error.
   */
  spawnReply(ref: Reference, to: Pid, flags: number, result: Pid | Atom, token?: TokenSource): void {
    const { out } = this.frames;
    // The new process has not sent anything yet, so the reply has no signals to wait for.
    try {
      this.frames.begin(token ? OP.SPAWN_REPLY_TT : OP.SPAWN_REPLY, token ? 6 : 5, 0, undefined, true);
      out.reference(ref);
      out.pid(to);
      out.integer(flags);
      out.term(result);
      token?.writeTo(out);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  /** @param flags the flags for `ALTACT_SIG_SEND`, or -1 to use the older `ALIAS_SEND` */
  #sendAlias(flags: number, from: Pid, alias: Reference, body: BodySource, token: TokenSource): void {
    const { out } = this.frames;
    try {
      if (flags < 0) this.frames.begin(token ? OP.ALIAS_SEND_TT : OP.ALIAS_SEND, token ? 4 : 3, from, body);
      else {
        this.frames.begin(OP.ALTACT_SIG_SEND, token ? 5 : 4, from, body);
        out.integer(token ? flags | ALTACT.TOKEN : flags);
      }
      const isPriority = flags > 0 && (flags & ALTACT.PRIO) !== 0;
      if (!(isPriority ? this.fragmentsPriorities : this.fragmentsAliases)) this.frames.keepWhole();
      out.pid(from);
      out.reference(alias);
      token?.writeTo(out);
      this.frames.body(body);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    if (!this.frames.end()) return;
    const tell = this.onWholeMessage;
    this.onWholeMessage = undefined;
    tell?.();
  }

  #pair(op: number, from: Pid, to: Pid): void {
    const { out } = this.frames;
    try {
      this.frames.begin(op, 3, from);
      out.pid(from);
      out.pid(to);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  #pairWithId(op: number, id: number | bigint, from: Pid, to: Pid): void {
    const { out } = this.frames;
    try {
      this.frames.begin(op, 4, from);
      out.integer(id);
      out.pid(from);
      out.pid(to);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  #monitoring(op: number, from: Pid, target: Pid | Atom, ref: Reference, afterAll = false): void {
    if (!this.monitors) return;
    const { out } = this.frames;
    try {
      this.frames.begin(op, 4, afterAll ? undefined : from, undefined, afterAll);
      out.pid(from);
      out.term(target);
      out.reference(ref);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }

  #exit(ops: typeof EXIT | typeof EXIT2, from: Pid, to: Pid, reason: BodySource, token: TokenSource): void {
    const { out } = this.frames;
    try {
      if (this.#exitPayload)
        this.frames.begin(token ? ops.payloadTT : ops.payload, token ? 4 : 3, from, reason);
      else this.frames.begin(token ? ops.oldTT : ops.old, token ? 5 : 4, from, reason);
      out.pid(from);
      out.pid(to);
      token?.writeTo(out);
      if (this.#exitPayload) this.frames.body(reason);
      else reason.writeTo(out);
    } catch (error) {
      this.frames.abandon();
      throw error;
    }
    this.frames.end();
  }
}
