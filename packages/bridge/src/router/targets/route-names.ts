import type { Connection } from "@isthmus/core";
import type { Timer } from "@isthmus/wire";
import type { Cluster } from "../cluster.ts";
import type { RouterContext } from "../context.ts";
import type { ExportedName } from "./exports.ts";
import { RegisteredName } from "./registered-name.ts";

/** A name that matches a pattern is forgotten when it was not used for this time. */
const UNUSED_MS = 30_000;
/** Maximum number of such names: callers can invent them. */
const MAX_USED = 1000;

/** Where the name of a route is registered. */
export interface RouteNameStatus {
  readonly from: string;
  readonly to: string;
  /** The exported name. */
  readonly name: string;
  /** The connected nodes of the route where it is registered. */
  readonly nodes: readonly string[];
  /** Connected nodes that do not tell: foreign nodes, and the bridge of another site, which chooses the node itself. */
  readonly unknown: readonly string[];
  /** For how long there have been neither `nodes` nor `unknown`, in milliseconds; undefined while there are. */
  readonly nowhereMs: number | undefined;
}

/** Watches where the names are registered that are exported to one cluster. */
export class RouteNames {
  readonly #cluster: Cluster;
  readonly #context: RouterContext;
  #literal: ReadonlyMap<ExportedName["as"], ExportedName> = new Map();
  /** Names that match a pattern. */
  readonly #used = new Set<ExportedName>();
  #timer: Timer | undefined;

  /** @param cluster the one that uses the names */
  constructor(cluster: Cluster, context: RouterContext) {
    this.#cluster = cluster;
    this.#context = context;
  }

  /** Replaces the routes without a pattern. */
  configure(literal: Iterable<ExportedName>): void {
    const before = this.#literal;
    this.#literal = new Map(Array.from(literal, (route) => [route.as, route]));
    for (const route of this.#literal.values()) {
      const known = before.get(route.as)?.registered;
      const isSame = known?.choice === route.choice && known.name === route.name;
      route.registered = isSame ? known : new RegisteredName(route, this.#context);
    }
    for (const { as, registered } of before.values())
      if (this.#literal.get(as)?.registered !== registered) registered?.close();
    for (const route of this.#used) this.#forget(route);
  }

  /** A signal of `source` is forwarded to a name. */
  use(route: ExportedName, source: Connection): void {
    if (route.registered !== undefined) route.registered.isUsed = true;
    else if (route.choice.chooses && this.#used.size < MAX_USED) this.#watch(route, source);
  }

  status(): RouteNameStatus[] {
    return Array.from(this.#literal.values(), ({ as, cluster, registered }) => ({
      ...{ from: this.#cluster.id, to: cluster.id, name: as.text },
      ...registered!.status(),
    }));
  }

  /** The caller pays for the name at each node that is asked. */
  #watch(route: ExportedName, { peer }: Connection): void {
    const { states, clock } = this.#context;
    const charge = (connection: Connection): void =>
      states.get(connection)?.budget.charge(this.#cluster, peer, route.name);
    route.registered = new RegisteredName(route, this.#context, charge);
    this.#used.add(route);
    this.#timer ??= clock.after(UNUSED_MS, () => this.#forgetUnused());
  }

  #forgetUnused(): void {
    for (const route of this.#used)
      if (route.registered?.isUsed === true) route.registered.isUsed = false;
      else this.#forget(route);
    const { clock } = this.#context;
    this.#timer = this.#used.size === 0 ? undefined : clock.after(UNUSED_MS, () => this.#forgetUnused());
  }

  #forget(route: ExportedName): void {
    route.registered?.close();
    route.registered = undefined;
    this.#used.delete(route);
  }
}
