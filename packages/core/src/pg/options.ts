import type { Atom, Pid } from "@isthmus/etf";
import { boundedLogger, type Clock, type Logger, stderrLogger, systemClock } from "@isthmus/wire";
import { coreError } from "../errors.ts";
import { nameAtom } from "../process/address.ts";
import { keyOf, plainKeyOf } from "./group-key.ts";

/** Which scope to join, and how much other nodes may announce in it. */
export interface PgOptions {
  /** Name of the scope, such as `Phoenix.PubSub`. @default "pg" */
  readonly scope?: string | Atom;
  /**
   * Memberships that another node may announce; further ones are ignored and logged. Once all nodes together have
   * announced ten times as much, the limit for each drops to a hundredth. The same holds for `maxNameBytesPerNode`.
   * @default 100000
   */
  readonly maxMembersPerNode?: number;
  /**
   * Memory for the group names that another node may announce, in bytes; further ones are ignored and logged. @default
   * 33554432
   */
  readonly maxNameBytesPerNode?: number;
  /**
   * Ignore groups of other nodes whose name has more than 1024 bytes or 64 elements, or anything but atoms, integers, binaries,
   * tuples and lists. For programs that show the groups to nodes which need not trust these. @default false
   */
  readonly plainNames?: boolean;
  /**
   * How often nodes without an answer are asked again, in milliseconds, 10 or more. A BEAM does not notify hidden nodes
   * when it starts a scope. @default 1000
   */
  readonly discoverIntervalMs?: number;
  /** Whether a node must not see a member. Call {@link PgScope.refresh} after this has changed. @default it sees all */
  readonly hides?: (node: Atom, member: Pid) => boolean;
  /** @default warnings and errors go to stderr */
  readonly logger?: Logger;
  readonly clock?: Clock;
}

/** {@link PgOptions} with the defaults filled in. */
export type CompletePgOptions = ReturnType<typeof completeOptions>;

/** @throws IsthmusError `OPTION_INVALID` */
export function completeOptions(options: PgOptions) {
  const clock = options.clock ?? systemClock;
  return {
    scope: nameAtom(options.scope ?? "pg"),
    maxMembers: atLeast(0, "maxMembersPerNode", options.maxMembersPerNode ?? 100_000),
    maxNameBytes: atLeast(0, "maxNameBytesPerNode", options.maxNameBytesPerNode ?? 32 * 1024 * 1024),
    keyOf: options.plainNames ? plainKeyOf : keyOf,
    discoverIntervalMs: atLeast(10, "discoverIntervalMs", options.discoverIntervalMs ?? 1000),
    hides: options.hides ?? (() => false),
    logger: boundedLogger(options.logger ?? stderrLogger, clock),
    clock,
  };
}

function atLeast(least: number, name: string, value: number): number {
  if (value >= least) return value;
  throw coreError(
    "OPTION_INVALID",
    `${name} is ${value}, but must be at least ${least}. Correct the option.`,
  );
}
