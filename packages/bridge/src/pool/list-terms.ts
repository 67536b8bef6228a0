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

/** What a bridge tells the other bridges of its pool about itself. */
export interface BridgeState {
  /** How many names, modules and groups the bridge can serve to this cluster through responsive nodes. */
  readonly score: number;
  /** Whether the bridge is connected to all of its clusters. */
  readonly isComplete: boolean;
  readonly isStopping: boolean;
}

/** The serial that marks the fake pids below. No BEAM process ever gets such a high serial. The low bits hold flags. */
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

/** The fake pid that the bridge lists for an exported name when every node serving that name has stopped answering. */
export function silentMember(node: HiddenNode): Pid {
  return markedPid(node, 0, SILENT);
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

/**
 * Builds a fake pid. Its creation differs from our node's creation, because a scope refuses to announce a pid that
 * looks like a local process.
 */
function markedPid({ name, creation }: HiddenNode, id: number, flags: number): Pid {
  return new Pid(atom(name), id, MARK | flags, creation === 1 ? 2 : 1);
}
