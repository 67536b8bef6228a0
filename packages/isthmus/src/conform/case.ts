import type { Trial } from "./trial.ts";

/** One question to a node. */
export interface Case {
  /** `section.case`. A number is never used for another case. */
  readonly number: string;
  /** What OTP does. */
  readonly says: string;
  /** The OTP release since which it does; {@link ALWAYS} when all do that the kit can connect to. */
  readonly since: string;
  /** `slow`: it waits for a timer of the node. `dangerous`: it is known to end some nodes. */
  readonly onRequest?: "slow" | "dangerous";
  readonly fault?: Fault;
  /** @throws Deviation, NotAsked */
  ask(trial: Trial): Promise<unknown>;
}

/** BEAMs that are known to fail a case. */
export interface Fault {
  /** Versions of erts: from the first, and before the second. */
  readonly erts: readonly (readonly [string, string])[];
  /** The patch that mends it, as a sentence. */
  readonly mended: string;
}

/** Cases of one subject. */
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
  return erts.some(([first, mended]) => order(first) >= 0 && order(mended) < 0);
}
