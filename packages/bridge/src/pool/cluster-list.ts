import { type PgScope, type Process, startPg } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import { type Clock, type Logger, silentLogger } from "@isthmus/wire";
import type { Router } from "../router/router.ts";
import { BRIDGES, badge, isSilentMember, LIST_SCOPE, poolGroup } from "./list-terms.ts";
import { ListedNode, type ListedNodeContext } from "./listed-node.ts";
import { nodeView } from "./node-view.ts";
import { type SeatedGroups, Seats } from "./seats.ts";
import { type ListEntry, ServiceList } from "./service-list.ts";

/** The pool's state in one cluster of this site. */
export interface PoolClusterStatus {
  readonly cluster: string;
  /** The node names of the pool's other bridges, excluding bridges that are stopping. */
  readonly others: readonly string[];
  /** The number of nodes that list this bridge. */
  readonly listedOn: number;
  /**
   * The number of seats that this bridge holds. A seat is the right to announce groups to one node, and each node has
   * one seat per `pg` scope and exporting cluster.
   */
  readonly seats: number;
  /** Why this bridge is not yet ready to take over during a rolling upgrade, or undefined if it is ready. */
  readonly unready: string | undefined;
}

/** The state and callbacks that all clusters of a pool share. */
export interface ClusterListContext {
  readonly pool: string;
  readonly logger: Logger;
  readonly clock: Clock;
  isStopping(): boolean;
  /** Schedules a call to {@link ClusterList.update}. */
  onChange(): void;
  onEvicted(): void;
}

/** Publishes what this bridge serves on every node of one cluster, and manages its seats there (see `pool.ts`). */
export class ClusterList {
  readonly pool: string;
  readonly seats: Set<Seats> = new Set();
  readonly #router: Router;
  readonly #context: ClusterListContext;
  readonly #nodeContext: ListedNodeContext;
  readonly #nodes = new Map<Atom, ListedNode>();
  readonly #process: Process;
  readonly #scope: PgScope;
  readonly #list: ServiceList;
  readonly #unsubscribe: () => void;
  /**
   * The nodes for which another bridge can serve more names than we can (see `BridgeState.score`). If all servers of a
   * name have stopped answering us, we hide that name from these nodes.
   */
  readonly #outrankedOn = new Set<Atom>();
  /** The nodes that do not run OTP, such as Node.js programs and C nodes. */
  readonly #others = new Set<Atom>();
  #score = 0;

  constructor(router: Router, context: ClusterListContext) {
    const { node } = router;
    this.pool = context.pool;
    this.#router = router;
    this.#context = context;
    this.#process = node.spawn({ trapExit: true, onMessage: () => undefined });
    const view = nodeView(node, (peer) => this.#nodes.get(peer)?.kind === "otp");
    this.#scope = startPg(view, {
      scope: LIST_SCOPE,
      hides: (peer, member) => isSilentMember(member) && this.#outrankedOn.has(peer),
      // We do not need to track the groups that the nodes themselves join.
      maxMembersPerNode: 0,
      plainNames: true,
      logger: silentLogger,
      clock: context.clock,
    });
    this.#list = new ServiceList(node, this.#scope);
    const onScope = (peer: Atom): void => this.#scope.refresh(peer);
    this.#nodeContext = { ...context, node, process: this.#process, onScope };
    this.#unsubscribe = node.onNodeEvent((event) => this.#nodeChanged(event.node));
    for (const connected of node.nodes()) this.#nodeChanged(connected.node);
  }

  /**
   * Whether the bridge announces groups to a node without needing a seat (see `seat.ts`). This is true for nodes that
   * do not run OTP.
   */
  isSeatless(node: Atom): boolean {
    return this.#others.has(node);
  }

  addSeats(groups: SeatedGroups): Seats {
    const isOutranked = (node: ListedNode): boolean => this.#outrankedOn.has(node.name);
    const seats = new Seats(groups, {
      ...this.#context,
      router: this.#router,
      nodes: this.#nodes,
      isOutranked,
    });
    this.seats.add(seats);
    this.#context.onChange();
    return seats;
  }

  /** @param isComplete whether the bridge is connected to all its clusters */
  update(served: readonly ListEntry[], isComplete: boolean): void {
    const isStopping = this.#context.isStopping();
    const seats = this.#openSeats();
    this.#score =
      served.filter(({ silent }) => !silent).length +
      seats.filter(({ delivery }) => delivery === "possible").length;
    for (const node of this.#nodes.values()) this.#review(node);
    const member = badge(this.#router.node, { score: this.#score, isComplete, isStopping });
    const running = isStopping ? [] : [...served, { group: BRIDGES }];
    this.#list.publish([...running, { group: poolGroup(this.#context.pool), member }]);
    for (const one of seats) one.update(false);
  }

  round(): void {
    for (const node of this.#nodes.values()) node.round();
    for (const one of this.#openSeats()) one.update(true);
  }

  status(): PoolClusterStatus {
    const nodes = [...this.#nodes.values()].filter(({ kind }) => kind !== "other");
    const listed = nodes.filter(({ own }) => own !== undefined);
    const others = nodes.flatMap(({ bridges }) => [...bridges].filter(([, other]) => !other.isStopping));
    let unready: string | undefined;
    if (nodes.length > 0 && listed.length === 0) unready = "is not listed on any node yet";
    else if (others.some(([, other]) => other.isComplete) && !listed.some(({ own }) => own?.isComplete))
      unready = "is not connected to all of its clusters, although another bridge of the pool is";
    return {
      cluster: this.#router.id,
      others: [...new Set(others.map(([{ text }]) => text))].sort(),
      listedOn: listed.length,
      seats: this.#openSeats().reduce((sum, { held }) => sum + held, 0),
      unready,
    };
  }

  close(): void {
    this.#unsubscribe();
    for (const node of this.#nodes.values()) node.close();
    for (const one of this.seats) one.close();
    this.#list.close();
    if (this.#process.alive) this.#process.exit();
  }

  #openSeats(): Seats[] {
    for (const one of this.seats) if (one.isClosed) this.seats.delete(one);
    return [...this.seats];
  }

  /** Recomputes which members are hidden from a node, and refreshes the affected scopes. */
  #review(node: ListedNode): void {
    const { name } = node;
    if (node.isOutranked(this.#score) !== this.#outrankedOn.has(name)) {
      if (!this.#outrankedOn.delete(name)) this.#outrankedOn.add(name);
      this.#scope.refresh(name);
    }
    if (node.kind === "other" && !this.#others.has(name)) {
      this.#others.add(name);
      for (const { groups } of this.seats) groups.here.refresh(name);
    }
  }

  #nodeChanged(text: string): void {
    const name = internWeakly(text);
    if (this.#nodes.get(name)?.isOpen) return;
    for (const known of [this.#nodes, this.#outrankedOn, this.#others]) known.delete(name);
    const connection = this.#router.node.connection(name);
    if (connection !== undefined) {
      const node = new ListedNode(connection, this.#nodeContext);
      this.#nodes.set(name, node);
      node.round();
    }
    this.#context.onChange();
  }
}
