// Defines the `pg` groups and members that the bridges of a pool use to coordinate. During an upgrade, bridges of
// different releases run side by side and read each other's entries, so these terms must not change.

import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, Pid, type Term, type Tuple, tuple } from "@isthmus/etf";

/** The `pg` scope that holds the list of bridges on every node. */
export const LIST_SCOPE: Atom = atom("isthmus");

/** The group of all bridges that accept new work, in any pool. */
export const BRIDGES: Tuple = tuple(LIST_SCOPE, atom("bridges"));

/**
 * A `pg` group that the bridges of two sites share. A bridge stays in the group while its nodes may still send it
 * broadcasts for the other site. A stopping bridge first waits for the other site's bridge to leave the group.
 */
export const SEATED: Tuple = tuple(LIST_SCOPE, atom("seated"));

/** The group of one pool's bridges, including bridges that are stopping. Each member is a {@link badge}. */
export function poolGroup(pool: string): Term {
  return tuple(LIST_SCOPE, atom("pool"), Buffer.from(pool));
}

/** The bridges of one pool that can serve `group`. */
export function inPool(pool: string, group: Term): Term {
  return tuple(LIST_SCOPE, atom("pool"), Buffer.from(pool), group);
}

/**
 * The bridges that can serve `group`, but not at the best priority. The helpers use them when the last listed bridge has
 * just gone, and the others have not noticed yet.
 */
export function reserveOf(group: Term): Term {
  return tuple(LIST_SCOPE, atom("reserve"), group);
}

/** The bridges that publish a group for each function. The helpers use `{module, Module}` for all other bridges. */
export const PRECISE: Tuple = tuple(LIST_SCOPE, atom("precise"));

/** A group that only bridges read. */
export function bridgeGroup(kind: "connected" | "hosted" | "reach", ...parts: readonly Term[]): Term {
  return tuple(LIST_SCOPE, atom(kind), ...parts);
}

/** What a bridge tells the other bridges of its pool about itself. */
export interface BridgeState {
  /** How many names, modules and groups the bridge can serve to this cluster. Release 0.3 compares nothing else. */
  readonly score: number;
  /** Whether the bridge is connected to all of its clusters, including those that it does not dial. */
  readonly isComplete: boolean;
  /** Whether the bridge is connected to all the clusters that it dials. */
  readonly reachesAll: boolean;
  readonly isStopping: boolean;
  /** Whether the bridge has left some list to a better bridge. */
  readonly withholds: boolean;
  /** Grows whenever the bridge changes any of its entries. It is 0 for release 0.3, which publishes no costs. */
  readonly revision: number;
}

/** The serial that marks the fake pids below. No BEAM process ever gets such a high serial. The low bits hold flags. */
const MARK = 0x706f6f00;
const COMPLETE = 1;
const STOPPING = 2;
const SILENT = 4;
const REACHES_ALL = 8;
const WITHHOLDS = 16;
const FLAGS = 0xff;
/** A badge's creation is its revision plus this number. Release 0.3 uses the creations 1 and 2. */
const REVISIONS = 2;
/** The serial that marks a {@link gradedMember}. The low bits hold a flag and the entry's number. */
const GRADED = 0x72000000;
const GUEST = 0x01000000;
export const MAX_ENTRY_NUMBER = 0xffffff;

/**
 * Encodes a bridge's state as a fake pid, which we call a badge. `pg:join` accepts only a node's own processes, so an
 * ordinary node cannot join the pool's group with a badge, and is never mistaken for a bridge.
 */
export function badge(node: HiddenNode, state: BridgeState): Pid {
  const flags =
    (state.isComplete ? COMPLETE : 0) |
    (state.isStopping ? STOPPING : 0) |
    (state.reachesAll ? REACHES_ALL : 0) |
    (state.withholds ? WITHHOLDS : 0);
  const creation = REVISIONS + state.revision;
  return new Pid(atom(node.name), state.score, MARK | flags, creation + Number(creation === node.creation));
}

/** @returns undefined if `member` is not a badge */
export function readBadge({ id, serial, creation }: Pid): BridgeState | undefined {
  if ((serial & ~FLAGS) !== MARK) return undefined;
  const has = (flag: number): boolean => (serial & flag) !== 0;
  const revision = Math.max(0, creation - REVISIONS);
  return {
    score: id,
    isComplete: has(COMPLETE),
    reachesAll: has(revision === 0 ? COMPLETE : REACHES_ALL),
    isStopping: has(STOPPING),
    withholds: has(WITHHOLDS),
    revision,
  };
}

/** How well a bridge serves one entry. */
export interface Grade {
  /** Lower is better, and nothing beats 0. */
  readonly cost: number;
  /**
   * Whether the bridge relies on nodes that connected to it by themselves. Those nodes may not connect to a new bridge,
   * so the rollout check does not expect it to match this grade.
   */
  readonly isGuest: boolean;
}

/** The fake pid that a bridge lists when it has more to say than a real process could. */
export function gradedMember(node: HiddenNode, entry: number, { cost, isGuest }: Grade): Pid {
  return new Pid(atom(node.name), cost, GRADED | (isGuest ? GUEST : 0) | entry, otherCreation(node));
}

/** The number that was given to {@link gradedMember}, or undefined for any other member. */
export function entryNumber({ serial }: Pid): number | undefined {
  return (serial & ~(GUEST | MAX_ENTRY_NUMBER)) === GRADED ? serial & MAX_ENTRY_NUMBER : undefined;
}

export function readGrade(member: Pid): Grade {
  if (entryNumber(member) === undefined) return { cost: 0, isGuest: false };
  return { cost: member.id, isGuest: (member.serial & GUEST) !== 0 };
}

/**
 * The fake pid that tells another site to avoid a name if it can. Release 0.3 also lists it on nodes, when every node
 * with the name has stopped answering.
 */
export function silentMember(node: HiddenNode): Pid {
  return new Pid(atom(node.name), 0, MARK | SILENT, otherCreation(node));
}

export function isSilentMember({ serial }: Pid): boolean {
  return serial === (MARK | SILENT);
}

/**
 * The pid to which we send a greeting. The greeting tells another site's bridge that we publish a list of the names
 * that we serve. An older bridge silently drops messages to this pid.
 */
export function greetingPid(node: Atom, creation: number): Pid {
  return new Pid(node, 0, MARK, creation);
}

/** A fake pid needs another creation than our node's, because a scope refuses to announce a local process. */
function otherCreation({ creation }: HiddenNode): number {
  return creation === 1 ? 2 : 1;
}
