import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { FLAG, type HandshakeOutcome } from "@isthmus/dist-handshake";
import type { Atom } from "@isthmus/etf";
import { internWeakly, type TermTarget } from "@isthmus/etf/raw";
import { type Clock, type IsthmusError, isIsthmusError, systemClock } from "@isthmus/wire";
import type { FragmentLimits, FragmentRoom } from "../channel/fragments.ts";
import type { Signal } from "../channel/signal.ts";
import type { SignalWriter } from "../channel/signal-writer.ts";
import { closedByPeer, internalError, lost, silent } from "./connection-errors.ts";
import { Incoming } from "./incoming.ts";
import { OneWay } from "./one-way.ts";
import { Outgoing } from "./outgoing.ts";
import { Ticks } from "./ticks.ts";

/** Receives the events of connections. All calls are synchronous. */
export interface ConnectionSink {
  /** A signal arrived; `signal` is valid during the call only. */
  signal(connection: Connection, signal: Signal): void;
  /** The peer is reading again, after {@link Connection.blocked} was true. */
  writable(connection: Connection): void;
  /** The connection is closed. Called once, as the last call. */
  closed(connection: Connection, reason: IsthmusError): void;
}

/** Limits of one connection. */
export interface ConnectionLimits {
  /** Largest accepted frame. @default 128 MiB */
  readonly maxFrameBytes: number;
  /**
   * What to do with a larger frame: "close" the connection, or "skip" the frame and report its first bytes ({@link
   * Signal.missingBytes}). "skip" also applies to fragmented messages, by their total length and by
   * `fragments.maxFragmentBytes`. @default "close"
   */
  readonly oversized?: "close" | "skip";
  /** The connection is `blocked` while more than this waits to be sent. @default 1 MiB */
  readonly highWaterBytes: number;
  /**
   * The connection is closed (`BACKLOG_EXCEEDED`) if the backlog exceeds this when a new message is written. The new message and the
   * largest waiting one are not counted, so a single message may have any size. @default 512 MiB
   */
  readonly maxBacklogBytes: number;
  /** A limit for the backlogs of several connections together. The address with the largest share loses a connection. @default none */
  readonly backlogs?: FragmentRoom;
  /**
   * The connection is closed (`PEER_STALLED`) when data waits and the peer reads nothing for this time, in
   * milliseconds. A peer that reads slowly stays connected. @default none
   */
  readonly stallMs?: number;
  /**
   * Pause in milliseconds between chunks of a one-way stream of small messages. A BEAM makes a system call for each
   * message that is read at once; larger chunks cost both sides less. There is no pause while we send, while a caller
   * waits for an answer, or when chunks are large. 0 for none.
   * @default 1
   */
  readonly gatherMs?: number;
  readonly fragments?: Partial<FragmentLimits>;
}

/** Default limits. */
export const DEFAULT_CONNECTION_LIMITS: ConnectionLimits = {
  maxFrameBytes: 128 * 1024 * 1024,
  highWaterBytes: 1024 * 1024,
  maxBacklogBytes: 512 * 1024 * 1024,
  gatherMs: 1,
};

/** What {@link Incoming} and {@link Outgoing} share. */
export interface ConnectionParts {
  readonly connection: Connection;
  readonly stream: Duplex;
  readonly sink: ConnectionSink;
  readonly limits: ConnectionLimits;
  readonly clock: Clock;
  readonly ticks: Ticks;
  readonly oneWay: OneWay;
  /** Closes the connection, and drops the waiting data, which the peer does not read. */
  readonly giveUp: (reason: IsthmusError) => void;
}

/** A distribution connection after its handshake: who the peer is, and whether it is open. */
export class Connection {
  /** The peer's node name; interned, compare it by identity. */
  readonly peer: Atom;
  /** The creation of the peer. Its pids with another creation are dead. */
  readonly peerCreation: number;
  /** The flags that both sides announced. */
  readonly flags: bigint;
  /** Cached by `targetOf` of `@isthmus/core/channel`. */
  target: TermTarget | undefined;
  /** Whether the peer is a hidden node. */
  readonly hidden: boolean;
  /** Whether the peer is a bridge: its pids then have many creations. */
  readonly peerIsBridge: boolean;
  /** The address of the peer; undefined if the stream is not a socket. */
  readonly remoteAddress: string | undefined;
  /** Whether the peer is a BEAM. Other nodes do not answer monitors of missing names, and cannot run functions. */
  readonly isBeam: boolean;
  /** Our name and creation on this connection. */
  readonly localName: string;
  readonly localCreation: number;
  /** The memory budget for large messages that this connection shares with others. */
  readonly room: FragmentRoom | undefined;
  /** Encodes signals to this peer. They are sent at the end of the turn, in order. */
  readonly signals: SignalWriter;
  /** True while the peer reads too slowly. Senders should wait for `writable`. */
  blocked = false;
  /** Why it was closed; undefined while it is open. */
  closeReason: IsthmusError | undefined;

  readonly #stream: Duplex;
  readonly #sink: ConnectionSink;
  readonly #ticks: Ticks;
  readonly #incoming: Incoming;
  readonly #outgoing: Outgoing;
  /** Whether the peer may have pids of creation 0, as some foreign nodes do. */
  readonly #anyCreation: boolean;

  /** Uses `stream` after a handshake. Call {@link Connection.start} when the sink is ready. */
  constructor(
    stream: Duplex,
    outcome: HandshakeOutcome,
    sink: ConnectionSink,
    limits: ConnectionLimits,
    clock: Clock = systemClock,
  ) {
    const { flags, peerFlags } = outcome;
    this.peer = internWeakly(outcome.peer);
    this.peerCreation = outcome.peerCreation;
    this.flags = flags;
    this.hidden = (peerFlags & FLAG.PUBLISHED) === 0n;
    this.peerIsBridge = (peerFlags & FLAG.BRIDGE) !== 0n;
    this.#anyCreation = (peerFlags & FLAG.DIST_HDR_ATOM_CACHE) === 0n;
    this.localName = outcome.localName;
    this.localCreation = outcome.localCreation;
    this.remoteAddress = stream instanceof Socket ? stream.remoteAddress : undefined;
    this.room = limits.fragments?.room;
    this.#stream = stream;
    this.#sink = sink;
    this.#ticks = new Ticks(() => this.#outgoing.tick());
    const giveUp = (reason: IsthmusError): void => this.#giveUp(reason);
    const shared = { connection: this, stream, sink, limits, clock, ticks: this.#ticks, giveUp };
    const parts: ConnectionParts = { ...shared, oneWay: new OneWay() };
    this.#incoming = new Incoming(parts, flags);
    this.#outgoing = new Outgoing(parts, flags);
    this.signals = this.#outgoing.signals;
    this.isBeam = this.signals.monitors && (flags & FLAG.MANDATORY_25_DIGEST) !== 0n;
    const { text } = this.peer;
    stream.on("error", (error) => this.close(isIsthmusError(error) ? error : lost(text, error)));
    stream.on("close", () => this.close(closedByPeer(text)));
    stream.on("end", () => this.close(closedByPeer(text)));
  }

  /** Starts reading. `rest` are the bytes that arrived after the last handshake message. */
  start(rest: Buffer): void {
    this.#incoming.start(rest);
  }

  /** Receives bytes that are valid during the call only. @returns whether the socket may read on */
  receive(bytes: Buffer): boolean {
    return this.closeReason !== undefined || this.#incoming.receiveShared(bytes);
  }

  /** Bytes that wait to be sent. */
  get backlog(): number {
    return this.#outgoing.backlog;
  }

  /** Bytes that were sent. */
  get sent(): number {
    return this.#outgoing.sent;
  }

  /** A number that changes whenever bytes arrive from the peer. */
  get chunksRead(): number {
    return this.#incoming.chunks;
  }

  /** False while the connection is paused or closed. */
  get isReading(): boolean {
    return this.#incoming.isReading;
  }

  /**
   * Calls `done` when the signal that was written last has been handed to the operating system. If the connection is closed
   * first, `done` gets the reason.
   */
  whenWritten(done: (error?: IsthmusError) => void): void {
    if (this.closeReason === undefined) this.#outgoing.whenWritten(done);
    else done(this.closeReason);
  }

  /** Frees the bytes of a large message when they are sent. Nothing else may use them; see {@link Signal.isGathered}. */
  freeWhenSent(bytes: Buffer): void {
    this.#outgoing.freeWhenSent(bytes);
  }

  /**
   * Stops reading until each `pause` has been matched by a {@link Connection.resume}. Ticks are still sent.
   * @param atOnce whether to also hold back signals that have already arrived
   */
  pause(atOnce = true): void {
    this.#incoming.pause(atOnce);
  }

  /** Reverts one {@link Connection.pause}. */
  resume(): void {
    this.#incoming.resume();
  }

  /**
   * Whether living processes of the peer can have this creation. A BEAM closes the connection after an EXIT, UNLINK or
   * UNLINK_ID_ACK to any other.
   */
  hasCreation(creation: number): boolean {
    return creation === this.peerCreation || this.peerIsBridge || (creation === 0 && this.#anyCreation);
  }

  /**
   * Called `intensity` times per tick time. Sends a tick when nothing else was sent, and closes the connection when the
   * peer was silent for that many calls.
   */
  tick(intensity: number): void {
    this.#outgoing.free();
    if (this.#ticks.next(this.#incoming.isReading) >= intensity) this.close(silent(this.peer.text));
  }

  /** Sends the waiting data, then closes. Only the first call has an effect. */
  close(reason: IsthmusError): void {
    if (this.closeReason !== undefined) return;
    const stream = this.#stream;
    if (!stream.destroyed && !stream.writableEnded) this.#outgoing.finish();
    if (!this.#closed(reason)) return;
    // further input is read and dropped, so that our last bytes are not lost to a TCP reset
    stream.resume();
    if (!stream.destroyed) {
      stream.end();
      const linger = setTimeout(() => stream.destroy(), 1000);
      linger.unref();
      stream.once("close", () => clearTimeout(linger));
    }
    this.#sink.closed(this, reason);
  }

  /** Closes the connection because a signal cannot be handled. Any other error than an {@link IsthmusError} is a bug. */
  fail(error: unknown): void {
    this.close(isIsthmusError(error) ? error : internalError(this.peer.text, error));
  }

  #giveUp(reason: IsthmusError): void {
    if (!this.#closed(reason)) return;
    this.signals.frames.drop();
    this.#stream.destroy();
    this.#sink.closed(this, reason);
  }

  /** @returns false when it was closed before */
  #closed(reason: IsthmusError): boolean {
    if (this.closeReason !== undefined) return false;
    this.closeReason = reason;
    // no one waits for a node that is gone
    this.blocked = false;
    this.#incoming.close();
    this.#outgoing.close();
    return true;
  }
}
