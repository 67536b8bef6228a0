import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { ListedNode } from "./listed-node.ts";

/** A bridge counts as lost after this many rounds, which gives it time to join a scope that has restarted. */
const MISSING_ROUNDS = 8;
/** A lost bridge is forgotten after this time, because its replacement may have another name. */
const REMEMBER_MS = 10 * 60_000;
const MAX_REMEMBERED = 256;
const RECENT_MS = 5 * 60_000;

interface Known {
  readonly seenAt: number;
  /** The nodes that listed the bridge then. */
  readonly seenOn: readonly ListedNode[];
  missed: number;
}

/**
 * Notices the bridges that disappear from all nodes of a cluster without having announced a stop. Only the
 * nodes that we read steadily count (see `list-readings.ts`). The list of any other node may still have a
 * bridge that has crashed, and may have lost one whose announcement we did not see.
 */
export class LostBridges {
  readonly #clock: Clock;
  readonly #onLost: (bridge: string) => void;
  readonly #known = new Map<Atom, Known>();
  /** When the latest bridges were lost. One that comes back under its name and is lost again counts twice. */
  #lostAt: number[] = [];

  constructor(clock: Clock, onLost: (bridge: string) => void) {
    this.#clock = clock;
    this.#onLost = onLost;
  }

  names(): string[] {
    return [...this.#known]
      .flatMap(([{ text }, { missed }]) => (missed < MISSING_ROUNDS ? [] : [text]))
      .sort();
  }

  /** How often a bridge was lost in the last five minutes. */
  recentLosses(): number {
    return this.#lostAt.filter((at) => this.#clock.now() - at < RECENT_MS).length;
  }

  /** Must be called for every stop that is read, because a list can change twice between two rounds. */
  noteStop(bridge: Atom): void {
    this.#known.delete(bridge);
  }

  /** @param nodes the nodes that list us */
  round(nodes: readonly ListedNode[]): void {
    // If we see no list, it is we who are cut off.
    if (nodes.length === 0) this.#known.clear();
    const now = this.#clock.now();
    const steady = new Set(nodes.filter(({ readings }) => readings.isSteady(now)));
    // A bridge may be stopping unseen. If it still runs, the next steady reading brings it back.
    for (const [bridge, { seenOn, missed }] of this.#known)
      if (missed === 0 && !seenOn.some((node) => steady.has(node))) this.#known.delete(bridge);
    if (steady.size === 0) return;

    for (const known of this.#known.values()) known.missed++;
    for (const bridge of new Set([...steady].flatMap(({ bridges }) => [...bridges.keys()]))) {
      const seenOn = [...steady].filter(({ bridges }) => bridges.has(bridge));
      if (seenOn.some(({ bridges }) => bridges.get(bridge)!.isStopping)) this.#known.delete(bridge);
      else if (this.#known.has(bridge) || this.#known.size < MAX_REMEMBERED)
        this.#known.set(bridge, { seenAt: now, seenOn, missed: 0 });
    }

    for (const [bridge, { seenAt, missed }] of this.#known) {
      if (missed === MISSING_ROUNDS) {
        this.#lostAt = [...this.#lostAt, now].slice(-MAX_REMEMBERED);
        this.#onLost(bridge.text);
      }
      if (now - seenAt > REMEMBER_MS) this.#known.delete(bridge);
    }
  }
}
