// The groups and members that a bridge puts into its list, besides what it serves. Bridges of different releases run side by side
// during an upgrade and read each other's entries, so these terms must not change.

import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, Pid, type Term, type Tuple, tuple } from "@isthmus/etf";

/** The `pg` scope that holds the list on every node. */
export const LIST_SCOPE: Atom = atom("isthmus");

/** Every bridge that accepts new work, of any pool. */
export const BRIDGES: Tuple = tuple(LIST_SCOPE, atom("bridges"));

/** On a trunk: this bridge still sends broadcasts to the other one, which should therefore not stop yet. */
export const SEATED: Tuple = tuple(LIST_SCOPE, atom("seated"));

/** The bridges of one pool, including those that are stopping. Each member is a {@link badge}. */
export function poolGroup(pool: string): Term {
  return tuple(LIST_SCOPE, atom("pool"), Buffer.from(pool));
}

/** What a bridge tells the other bridges of its pool about itself. */
export interface Standing {
  /** How many names, modules and groups it can serve to this cluster through nodes that answer. */
  readonly score: number;
  /** Whether it is connected to all of its clusters. */
  readonly isComplete: boolean;
  readonly isStopping: boolean;
}

/** A serial that no BEAM process ever reaches. Its low bits hold flags. */
const MARK = 0x706f6f00;
const COMPLETE = 1;
const STOPPING = 2;
const SILENT = 4;
const FLAGS = 0xff;

/**
 * Encodes a bridge's standing as a pid that belongs to no process. `pg:join` only accepts a node's own processes, so a real node
 * that joins the pool's group cannot show a badge, and is never mistaken for a bridge.
 */
export function badge(node: HiddenNode, { score, isComplete, isStopping }: Standing): Pid {
  return markedPid(node, score, (isComplete ? COMPLETE : 0) | (isStopping ? STOPPING : 0));
}

/** @returns undefined if `member` is not a badge */
export function readBadge({ id, serial }: Pid): Standing | undefined {
  if ((serial & ~FLAGS) !== MARK) return undefined;
  return { score: id, isComplete: (serial & COMPLETE) !== 0, isStopping: (serial & STOPPING) !== 0 };
}

/** The member that the bridge lists for something that it can serve only through silent nodes. */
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

/** The creation differs from the node's own, because a scope only announces pids that are not local processes. */
function markedPid({ name, creation }: HiddenNode, id: number, flags: number): Pid {
  return new Pid(atom(name), id, MARK | flags, creation === 1 ? 2 : 1);
}
