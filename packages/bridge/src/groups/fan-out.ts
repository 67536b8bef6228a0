import type { Connection, HiddenNode, PgScope, Process } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { Atom, atom, Pid, type Term } from "@isthmus/etf";
import { endWork, isTurnOver, runInTurns, runNow, startWork } from "@isthmus/wire/internal";
import { MAX_BACKLOG_BYTES } from "../plan/options.ts";
import { RESERVED_NAMES } from "../policy/reserved-names.ts";
import { egressOf } from "../router/delivery.ts";
import type { GroupMessage, Router } from "../router/router.ts";
import type { MemberList } from "./member-list.ts";

const SHUTDOWN = atom("shutdown");
/** Cost of a message besides its bytes: of its memory while it waits, and of each copy. */
const MESSAGE_BYTES = 1024;
/** Cost of the copies between two looks at the clock. */
const STEP_BYTES = 64 * 1024;
/** Room in the backlog of a node that is left to others. */
const RESERVED_BYTES = MAX_BACKLOG_BYTES * 0.75;
/** Memory of messages of one connection that may wait before it is paused: many members must not delay its other signals. */
const MAX_WAITING_BYTES = 1024 * 1024;
const waitingBytes = new WeakMap<Connection, number>();

/** A message to all members, with its progress. */
interface FanOutMessage extends GroupMessage {
  readonly members: readonly Pid[];
  /** The index of the next member. */
  next: number;
  /** Whether its sender's connection is paused for it. */
  readonly isPaused?: boolean;
}

/** What {@link FanOut} needs. */
export interface FanOutOptions {
  /** The cluster that the group is exported to, and the bridge's scope there. */
  readonly from: Router;
  readonly scope: PgScope;
  /** The cluster that has the members. */
  readonly to: Router;
  readonly group: Term;
  /** The members in `to`. */
  readonly members: MemberList;
  /** Whether the process joins the group in `from`. */
  readonly member: boolean;
  /** See `GroupOptions.named`. */
  readonly named: boolean;
}

/**
 * One process of the bridge that forwards messages to all members of a group in another cluster, in order and without decoding
 * them. It runs while the group has members.
 */
export class FanOut {
  readonly #options: FanOutOptions;
  #process: Process | undefined;
  readonly #unsubscribes: (() => void)[] = [];
  /** Messages that are on their way to all members, in order. */
  readonly #waiting: FanOutMessage[] = [];

  constructor(options: FanOutOptions) {
    this.#options = options;
  }

  /** Must be called when the members have changed. */
  changed(): void {
    const hasMembers = this.#options.members.size > 0;
    if (hasMembers && this.#process === undefined) this.#start();
    else if (!hasMembers) this.close();
  }

  /** Stops the process. Waiting messages are still forwarded. */
  close(): void {
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    const process = this.#process;
    this.#process = undefined;
    if (process?.alive) process.exit(SHUTDOWN);
  }

  #start(): void {
    const { from, scope, group, member, named } = this.#options;
    // messages are intercepted; other signals, such as exits of linked processes, are dropped
    const process = from.node.spawn({ trapExit: true, onMessage: () => undefined });
    const intercept = (source: Connection, signal: Signal): void => this.#forward(source, signal);
    this.#process = process;
    this.#unsubscribes.push(from.interceptors.add(process.pid, intercept));
    if (named && group instanceof Atom && this.#isFree(group))
      this.#unsubscribes.push(from.interceptors.add(group, intercept));
    // the scope monitors the process, and removes it when it exits
    if (member) scope.join(group, process);
  }

  /** Names of OTP and of the bridge's own processes are never intercepted. */
  #isFree(name: Atom): boolean {
    return !RESERVED_NAMES.has(name.text) && this.#options.from.node.processes.whereis(name) === undefined;
  }

  #forward(source: Connection, signal: Signal): void {
    const { to, members } = this.#options;
    const message = { source, signal, to, members: members.pids(), next: 0, decided: new Map() };
    if (this.#waiting.length === 0 && !isTurnOver()) {
      const start = startWork();
      const isDone = runNow({ waits: () => this.#mustWait(message), step: () => this.#send(message) });
      endWork(start);
      if (isDone) return;
    }
    const isPaused =
      addWaiting(source, MESSAGE_BYTES + signal.bodyEnd - signal.bodyStart) > MAX_WAITING_BYTES;
    if (isPaused) source.pause();
    this.#waiting.push({ ...message, signal: signal.detach(), isPaused });
    if (this.#waiting.length > 1) return;
    runInTurns(source.room, {
      waits: () => this.#mustWait(this.#waiting[0]!),
      step: () => this.#forwardWaiting(),
    });
  }

  /** Forwards to the next members, as far as their nodes have room. @returns whether all have the message */
  #send(message: FanOutMessage): boolean {
    const { from, to } = this.#options;
    const { source, signal, members } = message;
    const isIsolated = from.connected.direct.size + to.connected.direct.size === 0;
    const sender = signal.from instanceof Pid ? from.nodeOf(signal.from) : source.peer;
    const egress = this.#egressOf(message);
    let cost = 0;
    for (; message.next < members.length && cost < STEP_BYTES; message.next++) {
      if (this.#mustWait(message, egress)) break;
      const member = members[message.next]!;
      cost += MESSAGE_BYTES + signal.bodyEnd - signal.bodyStart;
      // these get the message from its sender
      if (!isIsolated && from.isDirect(sender, to, to.nodeOf(member))) continue;
      if (!from.forwardToMember(message, member)) message.next = members.length;
    }
    return message.next >= members.length;
  }

  /** Whether the next member's node has no room, or another long copy is being made. */
  #mustWait(message: FanOutMessage, egress = this.#egressOf(message)): boolean {
    const { from } = this.#options;
    const { source, signal, members, next } = message;
    const size = signal.bodyEnd - signal.bodyStart;
    if (size > SIZES.largeTermBytes && from.isCopying(source)) return true;
    return from.delays(egress.connection(members[next]!.node), size + RESERVED_BYTES);
  }

  #egressOf({ source, signal }: FanOutMessage): HiddenNode {
    const { from, to } = this.#options;
    return egressOf(from.direction(to), source, signal.from);
  }

  /** @returns whether no message waits any more */
  #forwardWaiting(): boolean {
    const message = this.#waiting[0]!;
    if (!this.#send(message)) return false;
    this.#waiting.shift();
    const { source, signal, isPaused } = message;
    addWaiting(source, signal.bodyStart - signal.bodyEnd - MESSAGE_BYTES);
    if (isPaused) source.resume();
    return this.#waiting.length === 0;
  }
}

function addWaiting(source: Connection, bytes: number): number {
  const sum = (waitingBytes.get(source) ?? 0) + bytes;
  waitingBytes.set(source, sum);
  return sum;
}
