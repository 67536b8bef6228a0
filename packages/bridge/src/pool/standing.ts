// Compares this bridge's offers with those of the other bridges, as one node lists them.
//
// A bridge leaves a node's list only if that list has a bridge with a lower cost. Before it compares, it waits until the
// node's answer includes its own current cost. If two bridges get worse at the same time, the one that asks last
// therefore sees both new costs, so they never both leave.
// Nothing is asked about an offer that costs 0, or while no badge changes.

import type { Atom, Pid, Term } from "@isthmus/etf";
import { type BridgeState, type Grade, inPool, isSilentMember, readGrade } from "./list-terms.ts";
import type { Offer } from "./services.ts";

/** A node applies a bridge's changes one after another, so the groups are read once more after the badges have changed. */
const READINGS = 2;
const AT_ONCE = 50;

/** An offer whose cost has not changed since the revision `since` of our badge. */
export interface Published extends Offer {
  readonly since: number;
}

/** Another bridge that does something better than we do. */
export interface Rival extends Grade {
  readonly bridge: Atom;
}

interface Reading {
  /** Identifies our cost at the time. */
  readonly since: number;
  readonly rivals: readonly Rival[];
  /** How many readings in a row have found a rival. */
  readonly times: number;
}

export class Standing {
  readonly #pool: string;
  readonly #membersOf: (group: Term) => Promise<readonly Pid[] | undefined>;
  #readings = new Map<string, Reading>();
  #due = 0;

  constructor(pool: string, membersOf: (group: Term) => Promise<readonly Pid[] | undefined>) {
    this.#pool = pool;
    this.#membersOf = membersOf;
  }

  /** Call this when a badge on the node has changed. */
  invalidate(): void {
    this.#due = READINGS;
  }

  /** Whether the offer has been compared at its current cost. */
  knows({ key, since }: Published): boolean {
    return this.#readings.get(key)?.since === since;
  }

  rivals({ key, cost = Infinity }: Offer): Rival[] {
    return this.#readings.get(key)?.rivals.filter((rival) => rival.cost < cost) ?? [];
  }

  timesBeaten(offer: Offer): number {
    return this.rivals(offer).length === 0 ? 0 : this.#readings.get(offer.key)!.times;
  }

  /**
   * @param revision the revision of our badge on the node
   * @returns whether anything was read
   */
  async compare(
    offers: readonly Published[],
    revision: number,
    bridges: ReadonlyMap<Atom, BridgeState>,
  ): Promise<boolean> {
    const isDue = this.#due > 0;
    const asked = offers.filter((one) => one.since <= revision && (isDue || !this.knows(one)));
    const readings: [string, Reading][] = [];
    for (let at = 0; at < asked.length; at += AT_ONCE)
      readings.push(
        ...(await Promise.all(asked.slice(at, at + AT_ONCE).map((one) => this.#read(one, bridges)))),
      );
    if (isDue) {
      this.#due--;
      const keys = new Set(offers.map(({ key }) => key));
      this.#readings = new Map([...this.#readings].filter(([key]) => keys.has(key)));
    }
    for (const [key, reading] of readings) this.#readings.set(key, reading);
    return asked.length > 0;
  }

  async #read(offer: Published, bridges: ReadonlyMap<Atom, BridgeState>): Promise<[string, Reading]> {
    const { key, group, cost, since } = offer;
    const listedIn = async (asked: Term, isOld: boolean): Promise<readonly Pid[]> => {
      const counts = (state?: BridgeState): boolean =>
        state !== undefined && (state.revision === 0) === isOld;
      if (![...bridges.values()].some(counts)) return [];
      return ((await this.#membersOf(asked)) ?? []).filter(({ node }) => counts(bridges.get(node)));
    };
    // Release 0.3 publishes no priorities, so such a bridge is better only if it answers and we do not.
    const mayLoseToOld = offer.isBroad && (cost === undefined || offer.isSilent);
    const [graded, old] = await Promise.all([
      listedIn(inPool(this.#pool, group), false),
      mayLoseToOld ? listedIn(group, true) : [],
    ]);
    const rivals = [...graded, ...old.filter((member) => !isSilentMember(member))]
      .map((member) => ({ bridge: member.node, ...readGrade(member) }))
      .filter((rival) => rival.cost < (cost ?? Infinity));
    const times = rivals.length === 0 ? 0 : (this.#readings.get(key)?.times ?? 0) + 1;
    return [key, { since, rivals, times }];
  }
}
