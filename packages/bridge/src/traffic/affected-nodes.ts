// A cause lasts for five minutes, but a node that has been repaired must not be blamed for that long.

import { RECENT_MS, type Tally } from "./tally.ts";

const QUIET_MS = 15_000;
/** A node has recovered once it has missed this many of its turns to fail. */
const MISSED_TURNS = 5;

/** The sorted nodes that still have a cause, or that had it to its end. */
export function affectedNodes(tallies: readonly Tally[], now: number): string[] {
  const seenAt = new Map<string, number>();
  for (const [node, at] of tallies.flatMap(({ nodes }) => nodes.entries(now)))
    seenAt.set(node, Math.max(at, seenAt.get(node) ?? at));

  const last = Math.max(...tallies.map(({ lastAt }) => lastAt));
  const first = Math.max(now - RECENT_MS, Math.min(...tallies.map(({ firstAt }) => firstAt)));
  const count = tallies.reduce((sum, tally) => sum + tally.count, 0);
  const turnMs = (seenAt.size * (last - first)) / count;
  const isAffected = (at: number): boolean => last - at <= Math.max(QUIET_MS, MISSED_TURNS * turnMs);
  return [...seenAt].flatMap(([node, at]) => (isAffected(at) ? node : [])).sort();
}
