// Counts the real memory of the signals that wait for slow or unreachable receivers.
//
// The budgets decide who may wait, but each covers only one receiver or cluster, and together they may
// exceed what the process has. So all waiting signals also share one limit, which is the size of the heap.
// Node.js gives the heap half of a small container, so a bridge with more memory holds more.

import { getHeapStatistics } from "node:v8";

/** A byte on the heap counts this many times, because the garbage collector needs room to work in. */
const HEAP_WEIGHT = 2;
/** Broadcasts and stalled queues leave this much free for the light senders in the lanes. */
const RESERVE_BYTES = 8 * 1024 * 1024;
/** With only this part of the limit free, senders get less than their budgets allow. */
const NEARLY_FULL = 1 / 8;

/** The memory that objects of this total size take from the limit. */
export function onHeap(bytes: number): number {
  return HEAP_WEIGHT * bytes;
}

class QueueMemory {
  bytes = 0;
  maxBytes = getHeapStatistics().heap_size_limit;

  get freeBytes(): number {
    return this.maxBytes - this.bytes;
  }

  hasRoom(bytes: number): boolean {
    return bytes + RESERVE_BYTES <= this.freeBytes;
  }

  /** Adds to the reason for a drop if memory is short, because the sender may then be far below its budget. */
  explain(reason: string): string {
    if (this.freeBytes > this.maxBytes * NEARLY_FULL) return reason;
    return `${reason} The bridge's memory for waiting signals is also nearly full, so give it more.`;
  }
}

/** All bridges in a process share it, because they share the heap. */
export const queueMemory = new QueueMemory();
