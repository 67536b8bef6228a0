// The `pg` groups and members that a bridge publishes besides the names that it serves. Bridges of different releases
// run side by side during an upgrade and read each other's entries, so these terms must not change.

import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, Pid, type Term, type Tuple, tuple } from "@isthmus/etf";

/** The `pg` scope that holds the list on every node. */
export const LIST_SCOPE: Atom = atom("isthmus");

/** The group of all bridges that accept new work, in any pool. */
export const BRIDGES: Tuple = tuple(LIST_SCOPE, atom("bridges"));

/**
 * A group on a trunk. While a bridge is in it, it still forwards broadcasts to the other site's bridge, which should
 * not stop yet.
 */
export const SEATED: Tuple = tuple(LIST_SCOPE, atom("seated"));

/** The group of one pool's bridges, including those that are stopping. Each member is a {@link badge}. */
export function poolGroup(pool: string): Term {
  return tuple(LIST_SCOPE, atom("pool"), Buffer.from(pool));
}

/** What a bridge tells the other bridges of its pool about itself. */
export interface BridgeState {
  /** How many names, modules and groups the bridge can serve to this cluster through responsive nodes. */
  readonly score: number;
  /** Whether the bridge is connected to all of its clusters. */
  readonly isComplete: boolean;
  readonly isStopping: boolean;
}

/** Marks the pids below, with a serial that no BEAM process ever reaches. The low bits hold flags. */
const MARK = 0x706f6f00;
const COMPLETE = 1;
const STOPPING = 2;
const SILENT = 4;
const FLAGS = 0xff;

/**
 * Encodes a bridge's state as a fake pid, which we call a badge. `pg:join` accepts only a node's own processes, so an
 * ordinary node cannot join the pool's group with a badge, and is never mistaken for a bridge.
 */
export function badge(node: HiddenNode, { score, isComplete, isStopping }: BridgeState): Pid {
  return markedPid(node, score, (isComplete ? COMPLETE : 0) | (isStopping ? STOPPING : 0));
}

/** @returns undefined if `member` is not a badge */
export function readBadge({ id, serial }: Pid): BridgeState | undefined {
  if ((serial & ~FLAGS) !== MARK) return undefined;
  return { score: id, isComplete: (serial & COMPLETE) !== 0, isStopping: (serial & STOPPING) !== 0 };
}

/** The fake pid that the bridge lists for a name that it can serve only through nodes that have stopped answering. */
export function silentMember(node: HiddenNode): Pid {
  return markedPid(node, 0, SILENT);
}

export function isSilentMember({ serial }: Pid): boolean {
  return serial === (MARK | SILENT);
}

/**
 * The pid to which we send a greeting, which tells another site's bridge that we publish a list. An older
 * bridge silently drops messages to this pid.
 */
export function greetingPid(node: Atom, creation: number): Pid {
  return new Pid(node, 0, MARK, creation);
}

/**
 * Builds a fake pid. Its creation differs from the node's, because a scope announces only pids that are not local
 * processes.
 */
function markedPid({ name, creation }: HiddenNode, id: number, flags: number): Pid {
  return new Pid(atom(name), id, MARK | flags, creation === 1 ? 2 : 1);
}
