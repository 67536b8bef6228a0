import type { Connection } from "@isthmus/core";
import type { Clock, Timer } from "@isthmus/wire";
import { MAX_BACKLOG_BYTES } from "../../plan/options.ts";
import { OPERATION } from "../../policy/operation.ts";
import type { Delivery } from "../delivery.ts";
import { required } from "../required.ts";
import type { Barriers } from "./barriers.ts";

/** The queue is measured after this much traffic, by a barrier. */
const BARRIER_BYTES = 64 * 1024;
/** A connection that has sent less lately is never paused. */
const FLOOD_BYTES = 64 * 1024;
/** The cost of a signal for its receiver, besides its bytes. */
const SIGNAL_BYTES = 100;
/** Maximum delay by the queue, besides the round trip. */
const QUEUE_MS = 20;
/** How often the shortest delay may become longer. */
const LEARN_MS = 5000;
/** How often paused connections are read again: answers that others wait for come on them, too. */
const PAUSE_MS = 50;
/** Timers in this time. When the bridge itself is busy, each gives a node that reads a chance to show it. */
const TIMERS = 5;
/** Node.js reads so much from a connection at a time, or more until a message is complete. */
const CHUNK_BYTES = 64 * 1024;
/** A node reads when it takes `readBytes` in `window` such times. After `maxIdle` without it, no one waits for the node any more. */
const NODE = { readBytes: 1024 * 1024, window: 1, maxIdle: 2 };
/** A trunk to another site is slower, and may reconnect. */
const SITE = { readBytes: 512 * 1024, window: 10, maxIdle: 10 };

/** The number of nodes that a connection has sent to lately. */
const receivers = new WeakMap<Connection, number>();
const countReceiver = (source: Connection, change: 1 | -1): void =>
  void receivers.set(source, (receivers.get(source) ?? 0) + change);

/**
 * Slows down the senders to one node.
 *
 * The node is behind when its connection is blocked, or when it answers a barrier late: the system would take megabytes for it, and
 * the messages of all others would wait behind them. Then connections that send much more than others are read only now and then.
 *
 * Only a node that reads is worth this. Senders to any other are not paused, because others need them, too. What waits for it grows
 * to the limit of its connection, which ends it. The node is not notified; `isthmus top` shows it.
 */
export class FlowControl {
  readonly #connection: Connection;
  readonly #barriers: Barriers;
  readonly #clock: Clock;
  readonly #minimum: typeof NODE;
  /** Cost of recent signals by sending connection, and the total. */
  readonly #bySource = new Map<Connection, number>();
  #bytes = 0;
  /** Cost since the last barrier, and when that was sent; undefined when it was answered. */
  #unmeasured = 0;
  #since: number | undefined;
  /** The shortest delay of an answer, and when it was set. */
  #bestMs = Number.POSITIVE_INFINITY;
  #learnedAt = 0;
  #isLate = false;
  /** Connections that are not read, and what each may send when it is read again; infinite when no one else needs it. */
  readonly #paused = new Map<Connection, number>();
  /** What connections may have sent beyond what the node has taken since. */
  #owed = 0;
  #timer: Timer | undefined;
  /** Number of times without the minimum, and what the node took in the present window. */
  #idle = 0;
  #taken = 0;

  /** @param isSite whether the node is the bridge of another site. What it announces itself is no proof. */
  constructor(connection: Connection, barriers: Barriers, clock: Clock, isSite: boolean) {
    this.#connection = connection;
    this.#barriers = barriers;
    this.#clock = clock;
    this.#minimum = isSite ? SITE : NODE;
  }

  /** A signal was sent to the node. `size` is the number of bytes that were written. */
  count(delivery: Delivery, size: number): void {
    const { source } = delivery;
    const cost = Math.max(0, size) + SIGNAL_BYTES;
    const before = this.#bySource.get(source);
    if (before === undefined) countReceiver(source, 1);
    const own = (before ?? 0) + cost;
    this.#bySource.set(source, own);
    this.#bytes += cost;
    this.#unmeasured += cost;
    if (this.#unmeasured > BARRIER_BYTES) this.#measure();
    if ((this.#isLate || this.#connection.blocked) && !this.#paused.has(source))
      this.#pause(delivery, size, own);
  }

  /** Whether a message must wait: the node reads, and would be disconnected if it got this one now. */
  delays(size: number): boolean {
    const { backlog } = this.#connection;
    return backlog > NODE.readBytes && backlog + size > MAX_BACKLOG_BYTES && this.#isReading();
  }

  /** Whether data is waiting for the node, and the node is reading it. */
  get isDraining(): boolean {
    return this.#connection.backlog > 0 && this.#isReading();
  }

  /** The connection is no longer blocked, or it is lost. */
  writable(): void {
    this.#idle = 0;
    this.#owed = 0;
    const sources = [...this.#paused.keys()];
    this.#paused.clear();
    for (const source of sources) source.resume();
    if (this.#connection.closeReason === undefined) return;
    for (const source of this.#bySource.keys()) countReceiver(source, -1);
    this.#bySource.clear();
  }

  #pause({ source, direction, mirrored, operation }: Delivery, size: number, own: number): void {
    const { blocked } = this.#connection;
    const { isRemote } = direction.from;
    // a mirror's connection serves only this node; but a server must not wait for its slow client
    const isOwn = blocked && mirrored !== undefined && !isRemote && operation !== OPERATION.REPLY;
    const senders = this.#bySource.size;
    // many that send as much as each other are a flood, too
    const isFlood = own > FLOOD_BYTES && own * senders * 2 >= this.#bytes;
    const isBehind = blocked || (senders > 1 && !isRemote);
    // a node that serves several others must not wait for one of them
    const isServer = required(receivers.get(source), "the count of a sender") > senders;
    const waits = isFlood && isBehind && !isServer && this.#isReading();
    if (!isOwn && !waits) return;
    this.#paused.set(source, isOwn ? Number.POSITIVE_INFINITY : Math.max(size, CHUNK_BYTES));
    source.pause(!isRemote); // a site's connection brings the signals of many nodes
  }

  /** Also watches how much the node takes, and lets its senders send half as much, so that its queue gets shorter. */
  #isReading(): boolean {
    const { sent } = this.#connection;
    const { readBytes, window, maxIdle } = this.#minimum;
    this.#timer ??= this.#after(TIMERS, () => {
      this.#timer = undefined;
      const taken = this.#connection.sent - sent;
      this.#taken += taken;
      this.#idle = this.#taken >= readBytes ? 0 : this.#idle + 1;
      if (this.#idle % window === 0) this.#taken = 0;
      this.#forget();
      this.#resume(this.#idle < maxIdle ? taken / 2 : Number.MAX_VALUE);
    });
    return this.#idle < maxIdle;
  }

  #after(timers: number, run: () => void): Timer {
    return this.#clock.after(PAUSE_MS / TIMERS, () => {
      if (timers === 1) run();
      else this.#timer = this.#after(timers - 1, run);
    });
  }

  /** Resumes the connections that were paused first, until they may have sent `bytes`. */
  #resume(bytes: number): void {
    let left = bytes - this.#owed;
    for (const [source, size] of this.#paused) {
      if (size === Number.POSITIVE_INFINITY) continue;
      if (left <= 0) {
        this.#isReading();
        break;
      }
      left -= size;
      this.#paused.delete(source);
      source.resume();
    }
    this.#owed = Math.max(0, -left);
  }

  /** Older traffic counts less. */
  #forget(): void {
    this.#bytes /= 2;
    for (const [source, bytes] of this.#bySource) {
      if (bytes > SIGNAL_BYTES && source.closeReason === undefined)
        this.#bySource.set(source, Math.floor(bytes / 2));
      else {
        this.#bySource.delete(source);
        countReceiver(source, -1);
      }
    }
  }

  /** Sends a barrier, or sees whether the last one is late. */
  #measure(): void {
    const now = this.#clock.now();
    this.#unmeasured = 0;
    if (this.#since !== undefined) {
      this.#isLate = now - this.#since > this.#bestMs * 2 + QUEUE_MS;
      return;
    }
    this.#since = now;
    void this.#barriers.reached(this.#connection).then(() => {
      this.#learn(this.#clock.now() - now);
      this.#since = undefined;
      this.#isLate = false;
      this.#forget();
      if (!this.#connection.blocked) this.writable();
    });
  }

  /** A delay that stays longer is a longer round trip; but a flood must not pass for one, so this is learned slowly. */
  #learn(ms: number): void {
    const now = this.#clock.now();
    if (ms > this.#bestMs && now - this.#learnedAt < LEARN_MS) return;
    this.#bestMs = Math.min(ms, this.#bestMs * 1.1 + 1);
    this.#learnedAt = now;
  }
}
