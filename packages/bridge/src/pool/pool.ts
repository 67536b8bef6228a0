// A pool is several active bridges with the same configuration and different node names. They share no state and never
// talk to each other. Instead they coordinate on each BEAM node, using functions that OTP already has:
//
//   the list    Each bridge joins one `pg` group per name that it can serve, and callers pick a bridge from that
//               group (`cluster-list.ts`).
//   eviction    A bridge tells the node to disconnect another bridge that has frozen (`listed-node.ts`).
//   seats       Only the bridge that holds a node's seat announces process groups to it (`seat.ts`).
//
// Two sites exchange their lists over the trunk, with or without a pool (`site-list.ts`). When the other site's bridge
// stops, its list becomes empty. Our bridge then also withdraws those names and hands over its seats.

import type { HiddenNode } from "@isthmus/core";
import { type Clock, type Logger, pause, type Timer } from "@isthmus/wire";
import type { Router } from "../router/router.ts";
import { ClusterList, type PoolClusterStatus } from "./cluster-list.ts";
import { BRIDGES, SEATED } from "./list-terms.ts";
import { ROUND_MS } from "./listed-node.ts";
import { SiteList } from "./site-list.ts";

/** How long changes are batched. They come in bursts, for example when a node with many names connects. */
const GATHER_MS = 5;
/**
 * A stopping bridge keeps serving until no call has arrived for this long. A caller may have picked the bridge just
 * before the bridge left the list.
 */
const QUIET_MS = 200;
const POLL_MS = 20;
/** The maximum time that a shutdown waits for a node or a site that does not answer. */
const MAX_WAIT_MS = 1300;

/** The pool as this bridge sees it. */
export interface PoolStatus {
  readonly name: string;
  /** The number of bridges that accept new work, including this one. */
  readonly size: number;
  /** How many times this bridge has told a node to disconnect a frozen bridge. */
  readonly evictions: number;
  readonly clusters: readonly PoolClusterStatus[];
}

/** The list for one cluster. It is replaced when the bridge's node in that cluster restarts. */
interface Listed {
  readonly node: HiddenNode;
  readonly list: ClusterList | SiteList;
}

/** Manages this bridge's membership in a pool, and the lists that it exchanges with other sites. */
export class Pool {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #lists = new Map<Router, Listed>();
  #routers: readonly Router[] = [];
  #unsubscribes: (() => void)[] = [];
  #name: string | undefined;
  #isStopping = false;
  #evictions = 0;
  #roundTimer: Timer | undefined;
  #updateTimer: Timer | undefined;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /**
   * Must be called before groups are configured, and before a cluster's node stops.
   * @param name the pool's name, or undefined if the bridge is not in one
   * @param routers the clusters whose nodes are running
   */
  configure(name: string | undefined, routers: readonly Router[]): void {
    for (const [router, { node, list }] of this.#lists) {
      if (routers.includes(router) && router.node === node && (router.isRemote || name === this.#name))
        continue;
      this.#lists.delete(router);
      list.close();
    }
    this.#name = name;
    this.#routers = routers;
    for (const router of routers) {
      const list = this.#lists.has(router) ? undefined : this.#start(router);
      if (list !== undefined) this.#lists.set(router, { node: router.node, list });
    }
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    for (const timer of [this.#roundTimer, this.#updateTimer]) timer?.cancel();
    this.#updateTimer = undefined;
    if (this.#lists.size === 0) return;
    for (const { health, node } of routers) {
      health.listeners.add(this.#changed);
      this.#unsubscribes.push(() => health.listeners.delete(this.#changed), node.onNodeEvent(this.#changed));
    }
    this.#changed();
    if (name !== undefined) this.#round();
  }

  /** The pool's state in a cluster of this site, or undefined if there is no pool. */
  in(router: Router): ClusterList | undefined {
    const list = this.#lists.get(router)?.list;
    return list instanceof ClusterList ? list : undefined;
  }

  /** @returns undefined without a pool */
  status(): PoolStatus | undefined {
    if (this.#name === undefined) return undefined;
    const clusters = this.#clusters().map((list) => list.status());
    const size = Math.max(0, ...clusters.map(({ others }) => others.length)) + (this.#isStopping ? 0 : 1);
    return { name: this.#name, size, evictions: this.#evictions, clusters };
  }

  /**
   * Removes this bridge from the lists, hands over its seats, and waits up to `ms` milliseconds for callers to stop
   * choosing it. The bridge must keep serving normally in the meantime.
   */
  async leave(ms: number): Promise<void> {
    const clock = this.#clock;
    this.#isStopping = true;
    this.#update();
    if (this.#name === undefined) return;
    const deadline = clock.now() + ms;
    let isSettled = false;
    void Promise.all(this.#routers.map((router) => router.settled())).then(() => (isSettled = true));
    let addressed = -1;
    let busyAt = 0;
    // Count polls instead of reading the clock. If the event loop was blocked, the clock would suggest that no calls
    // had arrived, although calls are waiting in the sockets.
    for (let waited = 0; clock.now() < deadline && this.#lists.size > 0; waited += POLL_MS) {
      const mayWait = waited < MAX_WAIT_MS;
      const total = this.#routers.reduce((sum, { routes }) => sum + routes.addressed, 0);
      if (total !== addressed || (mayWait && (!isSettled || this.#isUsedBySite()))) busyAt = waited;
      addressed = total;
      const isSeated = this.#clusters().some(({ seats }) => [...seats].some(({ isInUse }) => isInUse));
      if (waited >= busyAt + QUIET_MS && !(mayWait && isSeated)) return;
      await pause(clock, POLL_MS);
    }
  }

  close(): void {
    this.configure(this.#name, []);
  }

  #start(router: Router): ClusterList | SiteList | undefined {
    if (router.isRemote) return new SiteList(router, this.#logger, this.#clock);
    if (this.#name === undefined) return undefined;
    return new ClusterList(router, {
      pool: this.#name,
      logger: this.#logger,
      clock: this.#clock,
      isStopping: () => this.#isStopping,
      onChange: this.#changed,
      onEvicted: () => this.#evictions++,
    });
  }

  #clusters(): ClusterList[] {
    return this.#routers.flatMap((router) => this.in(router) ?? []);
  }

  #isUsedBySite(): boolean {
    return [...this.#lists.values()].some(
      ({ list }) => list instanceof SiteList && list.has(SEATED) === true,
    );
  }

  #round(): void {
    this.#roundTimer = this.#clock.after(ROUND_MS, () => this.#round());
    for (const list of this.#clusters()) list.round();
  }

  readonly #changed = (): void => {
    if (this.#lists.size > 0) this.#updateTimer ??= this.#clock.after(GATHER_MS, () => this.#update());
  };

  #update(): void {
    this.#updateTimer?.cancel();
    this.#updateTimer = undefined;
    const isComplete = this.#routers.every(isReachable);
    for (const router of this.#routers) this.in(router)?.update(router.routes.served(), isComplete);
    const isRunning = !this.#isStopping && this.#routers.some((one) => !one.isRemote && isReachable(one));
    const seats = this.#clusters().flatMap((list) => [...list.seats]);
    for (const [router, { list }] of this.#lists) {
      if (!(list instanceof SiteList)) continue;
      const isSeated = seats.some(({ groups, isInUse }) => groups.to === router && isInUse);
      list.publish([
        ...(isRunning ? [...router.routes.served(), { group: BRIDGES }] : []),
        ...(isSeated ? [{ group: SEATED }] : []),
      ]);
    }
  }
}

function isReachable({ node, health }: Router): boolean {
  return node.nodes().length > 0 && health.remoteList.has(BRIDGES) !== false;
}
