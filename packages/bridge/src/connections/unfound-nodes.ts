// A node cannot call through a pool until a bridge has dialed it, so one that discovery misses leaves no sign
// at any bridge. Its peers know it, though. We only show their answers, because dialing them would let a node
// choose what the bridge connects to.

import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { Router } from "../router/router.ts";

/** Nodes are asked in turn, and may not all have the same peers. So an answer counts this long. */
const RECENT_MS = 15_000;
/** A node chooses the names in its answer. */
const MAX_NAMES = 20;

interface Sighting {
  readonly cluster: Router;
  /** The node that has answered. */
  readonly node: Atom;
  readonly peers: readonly Atom[];
  readonly at: number;
}

/** The nodes that a connected node sees, but that the bridge is neither connected to nor dialing. */
export class UnfoundNodes {
  readonly #clock: Clock;
  #sightings: readonly Sighting[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records the visible peers of a node, in place of its last answer. */
  record(cluster: Router, node: Atom, visible: readonly Atom[]): void {
    if (cluster.restricted !== undefined) return;

    const peers = visible.filter((peer) => isUnfound(cluster, peer)).slice(0, MAX_NAMES);
    const others = this.#recent().filter((one) => one.cluster !== cluster || one.node !== node);
    this.#sightings = [...others, { cluster, node, peers, at: this.#clock.now() }];
  }

  of(cluster: Router): string[] {
    const seen = new Set(this.#recent().flatMap((one) => (one.cluster === cluster ? one.peers : [])));
    const names = [...seen].filter((peer) => isUnfound(cluster, peer)).map(({ text }) => text);
    return names.sort().slice(0, MAX_NAMES);
  }

  #recent(): Sighting[] {
    const now = this.#clock.now();
    return this.#sightings.filter(({ at }) => now - at < RECENT_MS);
  }
}

function isUnfound(cluster: Router, peer: Atom): boolean {
  return !cluster.connected.has(peer) && !cluster.dials(peer.text) && !cluster.isOwnName(peer.text);
}
