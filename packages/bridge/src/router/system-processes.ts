// Finds out whether a node runs OTP, and which of its pids belong to OTP's own servers.
//
// One call looks up all reserved names when the node connects, and signals to its pids wait for the answer. Servers such
// as `timer_server` and those of Mnesia start later, and a BEAM does not report that. But it numbers its processes in
// ascending order, so a lookup covers every process that is older than the process that made it. A signal to a newer
// process waits for another lookup.
//
// An application that keeps sending to new processes would then wait all the time. So after a few lookups in a row,
// there is only one every `LOOKUP_MS`, and the signals in between are judged by the last one.

import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal, TermBody } from "@isthmus/core/channel";
import { FLAG } from "@isthmus/dist-handshake";
import { type Atom, atom, ExportFun, Pid, parseTerm, type Term, Tuple, tuple } from "@isthmus/etf";
import { type Clock, pause } from "@isthmus/wire";
import { RESERVED_NAMES } from "../plan/reserved-names.ts";
import type { OwnMonitors } from "./own-monitors.ts";
import { OWN_TERMS } from "./own-terms.ts";
import { readTuple } from "./read-tuple.ts";
import { SYSTEM_LIMIT } from "./reasons.ts";

const LOOKUP_MS = 100;
const BURST = 5;
/** An older lookup is repeated without making a signal wait, because pid numbers wrap around before OTP 27. */
const REFRESH_MS = 10_000;
/** Every BEAM has these flags. Few other nodes do, and those that do answer spawn requests. */
const OTP_FLAGS = FLAG.SPAWN | FLAG.DIST_HDR_ATOM_CACHE;

const NAMES = [...RESERVED_NAMES].map((name) => atom(name));
const EXECUTE_CALL = { module: atom("erpc"), function: atom("execute_call"), arity: 4 };
const ERROR = atom("error");
const UNDEF = atom("undef");
/** The arguments with which `erl_eval:exprs/2` evaluates `[self() | lists:map(fun erlang:whereis/1, Names)]`. */
const LOOKUP: Term = [
  parseTerm(`[{cons, 0, {call, 0, {atom, 0, self}, []},
    {call, 0, {remote, 0, {atom, 0, lists}, {atom, 0, map}}, [{var, 0, 'Find'}, {var, 0, 'Names'}]}}]`),
  [tuple(atom("Find"), new ExportFun(atom("erlang"), atom("whereis"), 1)), tuple(atom("Names"), NAMES)],
];

/** OTP's own processes on the node at the other end of one connection. */
export class SystemProcesses {
  /** Whether the node runs OTP. Undefined until the first lookup has been answered. */
  isOtp: boolean | undefined;
  readonly #monitors: OwnMonitors;
  readonly #clock: Clock;
  /** The registered names, by {@link numberOf} their pids. */
  #names: ReadonlyMap<number, Atom> | undefined;
  /** The highest pid number that the lookups so far have covered. */
  #covered = -1;
  #lookup: Promise<void> | undefined;
  #askedAt = 0;
  /** The time at which the lookups so far would have ended if each had taken `LOOKUP_MS`. */
  #busyUntil = Number.NEGATIVE_INFINITY;

  constructor({ isBeam, peerIsBridge, flags }: Connection, monitors: OwnMonitors, clock: Clock) {
    // Another site's bridge protects its own nodes.
    this.isOtp = isBeam && !peerIsBridge && (flags & OTP_FLAGS) === OTP_FLAGS ? undefined : false;
    this.#monitors = monitors;
    this.#clock = clock;
  }

  /** The reserved name under which a process is registered, if any. Call {@link SystemProcesses.learn} first. */
  nameOf(pid: Pid): Atom | undefined {
    return this.#names?.get(numberOf(pid));
  }

  /**
   * Looks up the system processes if necessary.
   * @param pid the receiver of a signal, or undefined if only {@link SystemProcesses.isOtp} is needed
   * @returns a promise if the signal must wait. Call this method again once it has resolved.
   */
  learn(pid?: Pid): Promise<void> | undefined {
    if (this.isOtp === false || (this.isOtp === true && pid === undefined)) return undefined;
    const now = this.#clock.now();
    const number = pid === undefined ? -1 : numberOf(pid);
    const mayAsk = this.#busyUntil - now < (BURST - 1) * LOOKUP_MS;
    const waits = this.isOtp === undefined || (number > this.#covered && mayAsk);
    if (waits || now - this.#askedAt > REFRESH_MS) this.#lookup ??= this.#ask(number, now);
    return waits ? this.#lookup : undefined;
  }

  async #ask(number: number, now: number): Promise<void> {
    this.#askedAt = now;
    this.#busyUntil = Math.max(this.#busyUntil, now) + LOOKUP_MS;
    const args = (ref: Term): TermBody => new TermBody().of([ref, atom("erl_eval"), atom("exprs"), LOOKUP]);
    const isAnswered = await new Promise<boolean>((resolve) =>
      this.#monitors.spawn({ ...EXECUTE_CALL, args }, (signal) =>
        resolve(signal === undefined || this.#read(signal, number)),
      ),
    );
    // The node could not run the lookup, perhaps because it is stopping or its process table is full.
    if (!isAnswered) await pause(this.#clock, LOOKUP_MS);
    this.#lookup = undefined;
  }

  /** @returns whether the signal says what the system processes are */
  #read(signal: Signal, number: number): boolean {
    const answer = signal.kind === SIGNAL.DOWN ? readAnswer(signal) : undefined;
    if (Array.isArray(answer) && answer[0] instanceof Pid) {
      const found = NAMES.map((name, i) => [answer[i + 1], name] as const);
      this.#names = new Map(
        found.flatMap(([pid, name]) => (pid instanceof Pid ? [[numberOf(pid), name]] : [])),
      );
      this.#covered = Math.max(this.#covered, number, numberOf(answer[0]));
      this.isOtp = true;
      return true;
    }
    const isForeign =
      answer === UNDEF || (signal.kind !== SIGNAL.DOWN && signal.result !== SYSTEM_LIMIT.atom);
    if (isForeign) this.isOtp ??= false;
    return isForeign;
  }
}

/** Reads the value from `{Ref, return, {value, Value, Bindings}}`, or the reason from `{Ref, error, Reason, Stack}`. */
function readAnswer(signal: Signal): Term | undefined {
  return readTuple(signal, OWN_TERMS, (reader, size) => {
    if (size < 3) return undefined;
    reader.skip();
    const [kind, result] = [reader.term(), reader.term()];
    return kind === ERROR ? result : result instanceof Tuple ? result.elements[1] : undefined;
  });
}

/** A number that grows with each process that a node starts. */
function numberOf({ id, serial }: Pid): number {
  return serial * 2 ** 32 + id;
}
