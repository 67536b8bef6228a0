import { type Atom, atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import { registeredName } from "@isthmus/wire";
import type { RouteOptions } from "../../plan/options.ts";
import { nameByPattern } from "../../policy/pattern.ts";
import type { Traffic } from "../../traffic/traffic.ts";
import type { Cluster } from "../cluster.ts";
import { NodeChoice, type Reachable } from "./node-choice.ts";
import type { RegisteredName } from "./registered-name.ts";

/** Limit of the cache of names that match a pattern: peers can invent names. */
const MAX_CACHED = 16_384;

/** A route with its receiving cluster and nodes. */
export interface ClusterRoute<To = Cluster> extends RouteOptions {
  readonly cluster: To;
  readonly nodes: readonly string[];
  readonly traffic: Traffic;
}

/** An exported name, or a pattern of names. */
export interface ExportedName<To = Cluster> {
  /** The exported name. */
  readonly as: Atom;
  /** The cluster that has the process, and the registered name there. */
  readonly cluster: To;
  readonly name: Atom;
  readonly choice: NodeChoice;
  /** The counters of its route. */
  readonly traffic: Traffic;
  /** On which nodes `name` is registered, while someone wants to know: see `RouteNames`. */
  registered?: RegisteredName | undefined;
}

/** The names that are exported to one cluster. */
export class Exports<To extends { readonly connected: Reachable } = Cluster> {
  readonly #names = new Map<Atom, ExportedName<To>>();
  readonly #patterns = new Map<Atom, ExportedName<To>>();
  readonly #found = new Map<Atom, ExportedName<To> | null>();

  /** Replaces the routes. Callers of an unchanged route stay with their node. */
  configure(routes: readonly ClusterRoute<To>[]): void {
    const before = new Map([...this.#names, ...this.#patterns]);
    for (const one of [this.#names, this.#patterns, this.#found]) one.clear();
    for (const route of routes) {
      const { nodes, balance = "first_up", cluster, traffic } = route;
      const name = atom(registeredName(route.name));
      const as = route.as === undefined ? name : atom(registeredName(route.as));
      const known = before.get(as);
      let choice = new NodeChoice(nodes, balance, cluster.connected);
      if (known?.cluster === cluster && known.choice.equals(choice)) choice = known.choice;
      const names = route.name.includes("*") ? this.#patterns : this.#names;
      names.set(as, { as, cluster, name, choice, traffic });
    }
  }

  /** Those without a pattern. */
  get literal(): Iterable<ExportedName<To>> {
    return this.#names.values();
  }

  /** Finds a route with this literal name. */
  named(name: Atom): ExportedName<To> | undefined {
    return this.#names.get(name);
  }

  /** Finds the first route with a pattern that matches. */
  matching(name: Atom): ExportedName<To> | undefined {
    if (this.#patterns.size === 0) return undefined;
    const known = this.#found.get(name);
    if (known !== undefined) return known ?? undefined;
    let found: ExportedName<To> | undefined;
    for (const route of this.#patterns.values()) {
      const there = nameByPattern(route.as.text, route.name.text, name.text);
      if (there === undefined) continue;
      found = { ...route, as: name, name: internWeakly(there) };
      break;
    }
    if (this.#found.size >= MAX_CACHED) this.#found.clear();
    this.#found.set(name, found ?? null);
    return found;
  }
}
