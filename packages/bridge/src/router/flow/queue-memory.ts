// Counts the real memory of the signals that wait for slow or unreachable receivers.
//
// The budgets decide who may wait, but each covers only one receiver or cluster, and together they may
// exceed what the process has. So all waiting signals also share one limit, which is the size of the heap.
// Node.js gives the heap half of a small container, so a bridge with more memory holds more.

import { getHeapStatistics } from "node:v8";
import type { Atom } from "@isthmus/etf";
import { Accounts } from "./payer.ts";

/** A byte on the heap counts this many times, because the garbage collector needs room to work in. */
const HEAP_WEIGHT = 2;
/** Broadcasts and stalled queues leave this much free for the light senders in the lanes. */
const RESERVE_BYTES = 8 * 1024 * 1024;
/** With only this part of the limit free, senders get less than their budgets allow. */
const NEARLY_FULL = 1 / 8;
/**
 * The heap bytes for each atom, for each character of its text, and for each reference to it. `object`
 * includes the atom's entry in the atom table, and the buffer that an atom keeps once it has been sent.
 */
const ATOM_BYTES = { object: 600, character: 2, reference: 8 };

/** The memory that objects of this total size take from the limit. */
export function onHeap(bytes: number): number {
  return HEAP_WEIGHT * bytes;
}

function memoryOf({ text }: Atom): number {
  return onHeap(ATOM_BYTES.object + ATOM_BYTES.character * text.length);
}

class QueueMemory {
  bytes = 0;
  maxBytes = getHeapStatistics().heap_size_limit;
  /** How many waiting signals refer to each atom. */
  readonly #atomUses = new Accounts<Atom>();

  get freeBytes(): number {
    return this.maxBytes - this.bytes;
  }

  hasRoom(bytes: number): boolean {
    return bytes + RESERVE_BYTES <= this.freeBytes;
  }

  /**
   * Counts the atoms of a signal's distribution header, which are not part of the signal's size. Most signals
   * share their atoms, so each atom counts once.
   */
  takeAtoms(atoms: readonly Atom[] = []): void {
    this.bytes += onHeap(ATOM_BYTES.reference * atoms.length);
    for (const atom of atoms) {
      if (!this.#atomUses.has(atom)) this.bytes += memoryOf(atom);
      this.#atomUses.add(atom, 1);
    }
  }

  releaseAtoms(atoms: readonly Atom[] = []): void {
    this.bytes -= onHeap(ATOM_BYTES.reference * atoms.length);
    for (const atom of atoms) {
      this.#atomUses.add(atom, -1);
      if (!this.#atomUses.has(atom)) this.bytes -= memoryOf(atom);
    }
  }

  /** Adds to the reason for a drop if memory is short, because the sender may be far below its budget. */
  explain(reason: string): string {
    if (this.freeBytes > this.maxBytes * NEARLY_FULL) return reason;
    return `${reason} The bridge's memory for waiting signals is also nearly full, so give it more.`;
  }
}

/** All bridges in a process share it, because they share the heap. */
export const queueMemory = new QueueMemory();
