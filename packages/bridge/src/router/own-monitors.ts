import type { Connection } from "@isthmus/core";
import { type BodySource, SIGNAL, type Signal, TermBody, type TokenSource } from "@isthmus/core/channel";
import { type Atom, atom, Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import { referenceIn } from "./required.ts";

/** The third word in the reference of a monitor. No other reference of our nodes uses this value. */
const SPAWN_WORD = 0x7370776e;
const WORD_0 = 2 ** 18;
const MONITOR = new TermBody().of([atom("monitor")]);

/** A function that the bridge runs on a node. */
export interface OwnSpawn {
  readonly module: Atom;
  readonly function: Atom;
  readonly arity: number;
  /** Returns the list of arguments. `ref` is the reference of the request. */
  args(ref: Reference): BodySource;
  /** Needed only if the function may print something. */
  readonly groupLeader?: Pid;
  readonly token?: TokenSource;
}

/**
 * Gets the DOWN of the process, or the spawn reply if no process was started. The signal is valid only during the
 * call, and is undefined if the connection has closed.
 */
export type OnEnd = (signal: Signal | undefined) => void;

/**
 * The processes on one node whose end only the bridge waits for. This works on the connections of mirrors too, which
 * have no processes that could make a call.
 */
export class OwnMonitors {
  readonly #connection: Connection;
  readonly #pending = new Map<string, OnEnd>();
  #lastNumber = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Starts a process on the node. */
  spawn(request: OwnSpawn, onEnd: OnEnd): void {
    const { from, ref } = this.#add(onEnd);
    this.#connection.signals.spawnRequest(
      ref,
      from,
      request.groupLeader ?? from,
      request,
      MONITOR,
      request.args(ref),
      request.token,
    );
  }

  /** Waits for the end of a process that is already running. */
  monitor(pid: Pid, onEnd: OnEnd): void {
    const { from, ref } = this.#add(onEnd);
    this.#connection.signals.monitor(from, pid, ref);
  }

  /** Handles a spawn reply or a DOWN. @returns whether it belongs to one of these processes */
  handle(signal: Signal): boolean {
    if (this.#pending.size === 0) return false;
    const key = referenceNumbers(referenceIn(signal));
    const onEnd = this.#pending.get(key);
    if (onEnd === undefined) return false;
    if (signal.kind === SIGNAL.SPAWN_REPLY && signal.result instanceof Pid) return true;
    this.#pending.delete(key);
    onEnd(signal);
    return true;
  }

  /** Called when the connection closes. */
  lost(): void {
    for (const onEnd of this.#pending.values()) onEnd(undefined);
    this.#pending.clear();
  }

  #add(onEnd: OnEnd): { from: Pid; ref: Reference } {
    const { localName, localCreation } = this.#connection;
    const node = atom(localName);
    const words = [++this.#lastNumber % WORD_0, Math.floor(this.#lastNumber / WORD_0), SPAWN_WORD];
    const ref = new Reference(node, localCreation, words);
    this.#pending.set(referenceNumbers(ref), onEnd);
    return { from: new Pid(node, 0, 0, localCreation), ref };
  }
}
