import type { Trial } from "./trial.ts";

/** One test case of `isthmus conform`. */
export interface Case {
  /**
   * The case's number, such as `7.35` for a case in section 7. Numbers never change and are never reused,
   * because users pass them to `--skip`.
   */
  readonly number: string;
  /** The title of the case: a sentence that describes how OTP behaves. */
  readonly says: string;
  /** The first OTP release that behaves this way, or {@link ALWAYS} if every supported release does. */
  readonly since: string;
  /**
   * Set if the case runs only on request. A `slow` case waits for one of the node's timers, and a `dangerous`
   * case is known to crash some nodes.
   */
  readonly onRequest?: "slow" | "dangerous";
  readonly fault?: Fault;
  /** Runs the case. @throws Deviation if it fails, NotAsked if it does not apply to this node */
  ask(trial: Trial): Promise<unknown>;
}

/** A known OTP bug that makes some BEAM versions fail a case. */
export interface Fault {
  /** The affected erts versions, as ranges of `[first affected, first fixed]`. */
  readonly erts: readonly (readonly [string, string])[];
  /** A sentence that names the release with the fix. */
  readonly fixed: string;
}

/** The cases on one topic. */
export interface Section {
  /** The name that selects this section in `--only` and `--skip`. */
  readonly name: string;
  readonly title: string;
  readonly cases: readonly Case[];
}

/**
 * The `since` value of a case that every supported release passes. OTP 23 is the oldest, because the cases
 * use its handshake.
 */
export const ALWAYS = "23";

export function define(
  number: string,
  since: string,
  says: string,
  ask: Case["ask"],
  more: Pick<Case, "onRequest" | "fault"> = {},
): Case {
  return { number, since, says, ask, ...more };
}

/** Whether a BEAM with this version of erts has the fault. */
export function hasFault({ erts }: Fault, version: string): boolean {
  const order = (other: string) => version.localeCompare(other, "en", { numeric: true });
  return erts.some(([first, fixed]) => order(first) >= 0 && order(fixed) < 0);
}
