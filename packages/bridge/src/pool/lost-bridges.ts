import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { BridgeState } from "./list-terms.ts";

/** A bridge counts as lost after this many rounds, which gives it time to join a scope that has restarted. */
const MISSING_ROUNDS = 8;
/** A lost bridge is forgotten after this time, because its replacement may have another name. */
const REMEMBER_MS = 10 * 60_000;
const MAX_REMEMBERED = 256;
const RECENT_MS = 5 * 60_000;

/** Notices the bridges that disappear from all nodes of a cluster without having announced a stop. */
export class LostBridges {
  readonly #clock: Clock;
  readonly #onLost: (bridge: string) => void;
  readonly #known = new Map<Atom, { readonly seenAt: number; missed: number }>();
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

  /** @param lists the other bridges on each node that lists us */
  round(lists: readonly ReadonlyMap<Atom, BridgeState>[]): void {
    // If we see no list, it is we who are cut off.
    if (lists.length === 0) this.#known.clear();
    const now = this.#clock.now();
    const listed = lists.flatMap((list) => [...list]);
    for (const known of this.#known.values()) known.missed++;
    for (const [bridge] of listed)
      if (this.#known.has(bridge) || this.#known.size < MAX_REMEMBERED)
        this.#known.set(bridge, { seenAt: now, missed: 0 });
    for (const [bridge, { isStopping }] of listed) if (isStopping) this.#known.delete(bridge);
    for (const [bridge, { seenAt, missed }] of this.#known) {
      if (missed === MISSING_ROUNDS) {
        this.#lostAt = [...this.#lostAt, now].slice(-MAX_REMEMBERED);
        this.#onLost(bridge.text);
      }
      if (now - seenAt > REMEMBER_MS) this.#known.delete(bridge);
    }
  }
}
