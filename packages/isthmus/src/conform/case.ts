import type { Trial } from "./trial.ts";

/** One test case of the conformance kit. */
export interface Case {
  /** `section.case`. Numbers are stable and never reused, because users refer to them in `--skip`. */
  readonly number: string;
  /** What OTP does. */
  readonly says: string;
  /** The first OTP release that behaves this way, or {@link ALWAYS} if every release that the kit supports does. */
  readonly since: string;
  /**
   * Set if the case runs only on request. A `slow` case waits for one of the node's timers, and a `dangerous`
   * case is known to crash some nodes.
   */
  readonly onRequest?: "slow" | "dangerous";
  readonly fault?: Fault;
  /** @throws Deviation, NotAsked */
  ask(trial: Trial): Promise<unknown>;
}

/** BEAMs that are known to fail a case. */
export interface Fault {
  /** Ranges of erts versions. The lower bound is inclusive and the upper bound is exclusive. */
  readonly erts: readonly (readonly [string, string])[];
  /** A sentence that names the release with the fix. */
  readonly fixed: string;
}

/** The cases on one topic. */
export interface Section {
  /** For `--only` and `--skip`. */
  readonly name: string;
  readonly title: string;
  readonly cases: readonly Case[];
}

/** The release whose handshake the kit speaks. */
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
