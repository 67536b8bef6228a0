import { type Atom, Pid, type Reference, type Term } from "@isthmus/etf";
import type { IsthmusError } from "@isthmus/wire";
import { NOPROC } from "./atoms.ts";
import { without } from "./bursts.ts";
import { ExitReason } from "./exit-reason.ts";
import type { LocalSignals, Outbound, SpawnRequest } from "./outbound.ts";
import type { Registry } from "./registry.ts";
import { withSpanOf } from "./spans.ts";

const NO_PROCESS = new ExitReason(NOPROC);

/** The callbacks of a spawn request that is waiting for its reply. */
export interface SpawnWaiter {
  readonly node: Atom;
  /** @param result the new pid, or an error atom */
  replied(flags: number, result: Pid | Atom): void;
  /** Called if the node disconnects or cannot be reached. `error` says why. */
  lost(error: IsthmusError): void;
}

export interface InboundOptions {
  readonly registry: Registry;
  /** Sends our answers to incoming signals, such as a DOWN for a process that does not exist. */
  readonly outbound: Outbound;
  readonly spawn: (request: SpawnRequest) => void;
}

/**
 * Delivers signals to local processes. If the receiver does not exist, links and monitors are answered with
 * `noproc`.
 */
export class Inbound implements LocalSignals {
  /** The spawn requests that are waiting for a reply, keyed by the number of their reference. */
  spawning = new Map<number, SpawnWaiter>();
  readonly #registry: Registry;
  readonly #outbound: Outbound;
  readonly #spawn: (request: SpawnRequest) => void;

  constructor(options: InboundOptions) {
    this.#registry = options.registry;
    this.#outbound = options.outbound;
    this.#spawn = options.spawn;
  }

  message(to: Pid, message: Term, token: Term | undefined): void {
    this.#registry.find(to)?.deliver(message, token);
  }

  messageToName(to: Atom, message: Term, token: Term | undefined): void {
    this.#registry.receiver(to)?.deliver(message, token);
  }

  messageToAlias(to: Reference, message: Term, token: Term | undefined): void {
    const alias = this.#registry.aliasOf(to);
    alias?.process.aliasMessageArrived(alias, message, token);
  }

  link(from: Pid, to: Pid): void {
    const process = this.#registry.find(to);
    if (process === undefined) this.#outbound.exit(to, from, NO_PROCESS);
    else process.links.linkArrived(from);
  }

  /**
   * Handles an unlink, and acknowledges it even if the process does not exist. The old UNLINK has no ID and
   * gets no acknowledgement.
   */
  unlink(id: number | bigint | undefined, from: Pid, to: Pid): void {
    this.#registry.find(to)?.links.unlinkArrived(from);
    if (id !== undefined) this.#outbound.unlinkAck(id, to, from);
  }

  unlinkAck(id: number | bigint, from: Pid, to: Pid): void {
    this.#registry.find(to)?.links.ackArrived(from, id);
  }

  exit(from: Pid, to: Pid, reason: Term): void {
    this.#registry.find(to)?.exitArrived(from, reason);
  }

  exit2(from: Pid, to: Pid, reason: Term): void {
    this.#registry.find(to)?.exit2Arrived(from, reason);
  }

  groupLeader(leader: Pid, to: Pid): void {
    this.#registry.find(to)?.groupLeaderArrived(leader);
  }

  monitor(from: Pid, to: Pid | Atom, ref: Reference): void {
    const process = to instanceof Pid ? this.#registry.find(to) : this.#registry.receiver(to);
    if (process === undefined) this.#outbound.down(to, from, ref, NO_PROCESS);
    else process.watchArrived(from, ref, to);
  }

  demonitor(from: Pid, _to: Pid | Atom, ref: Reference): void {
    const { relations } = this.#registry;
    const watcher = relations.watcher(from.node, ref);
    if (watcher === undefined) return;
    relations.remove(watcher);
    watcher.call?.abandon();
  }

  down(to: Pid, ref: Reference, reason: Term, from: Atom): void {
    this.#registry.find(to)?.downArrived(ref, reason, from);
  }

  spawnRequest(request: SpawnRequest, token: Term | undefined): void {
    withSpanOf(token, () => this.#spawn(request), 2);
  }

  spawnReply(_to: Pid, ref: Reference, flags: number, result: Pid | Atom, from: Atom): void {
    const number = this.#registry.references.number(ref);
    const waiter = this.spawning.get(number);
    if (waiter === undefined || waiter.node !== from) return;
    this.spawning = without(this.spawning, number);
    waiter.replied(flags, result);
  }
}
