// What the seed decides about the clusters and the bridge's configuration.
import { COOKIES } from "./beam.ts";
import { network, openWire } from "./network.ts";
import { random } from "./random.ts";

const SUBNETS = { shop: "127.1.0", billing: "127.2.0" };
export const CLUSTERS = ["shop", "billing"] as const;
export const MAX_MESSAGE_BYTES = 70_000;

export const otherCluster = (cluster: string): string => (cluster === "shop" ? "billing" : "shop");
export const clusterOf = (node: string): string => (node.includes(SUBNETS.shop) ? "shop" : "billing");
export const bridgeName = (cluster: string): string => `to_${otherCluster(cluster)}@${SUBNETS[cluster]}.9`;

/** The part of the configuration that a reload changes. Only the name `stock` is ever denied or without a route. */
export interface Routing {
  readonly routes: object[];
  readonly policy: object[];
  readonly mirrors: object[];
}

export class Topology {
  readonly hasSites = random.chance(0.35);
  readonly isTrusted = random.chance(0.25);
  readonly groupMode = random.pick([undefined, undefined, "members", "fan_out", "fan_out"]);
  readonly maxWaitingBytes = random.pick([3000, 20_000, 2 ** 26, 2 ** 26]);
  readonly nodes = Object.fromEntries(
    CLUSTERS.map((id) => [
      id,
      Array.from(
        { length: random.int(1, id === "shop" ? 2 : 3) },
        (_, i) => `${id}${i + 1}@${SUBNETS[id]}.${i + 1}`,
      ),
    ]),
  );
  /** The model nodes answer `global:whereis_name/1` from their local names, so both spellings mean the same processes. */
  readonly orders = random.pick([{ name: "orders" }, { name: "{global, orders}", as: "orders" }]);
  readonly ready = random.chance(0.3) ? { ready: "stock" } : {};
  routing = this.chooseRouting();

  /** @param before the routing that a reload replaces; most of it stays */
  chooseRouting(before?: Routing): Routing {
    const way = { from: "shop", to: "billing" };
    const choice = (to: string) => ({
      nodes: random.pick([["*"], this.nodes[to], this.nodes[to].toReversed()]),
      balance: random.pick(["first_up", "round_robin", "least_busy"]),
    });
    // Either one route for all nodes of billing, or one target for each.
    const targets = (route: object) =>
      random.chance(0.6)
        ? [{ ...way, ...route, ...this.ready, ...choice("billing") }]
        : this.nodes.billing.map((node) => ({
            ...way,
            ...route,
            ...this.ready,
            nodes: [node],
            priority: random.int(0, 1),
            weight: random.int(0, 3),
          }));
    const hasRule = random.chance(0.5);
    const routes = [
      ...targets(this.orders),
      ...(hasRule ? [] : targets({ function: "jobs:*" })),
      { from: "billing", to: "shop", name: "orders", ...choice("shop") },
      ...random.some([{ ...way, name: "stock", ...choice("billing") }], 0.8),
    ];
    const rules = [
      { action: "allow", operations: ["call"] },
      { action: "allow", operations: ["send"] },
      { action: "deny", operations: ["monitor"] },
      { action: "deny", operations: ["cast"] },
      { action: "deny" },
    ];
    const policy = [
      ...(this.isTrusted ? [] : random.some(rules, 0.25)).map((rule) => ({
        ...rule,
        ...way,
        names: ["stock"],
      })),
      ...(hasRule ? [{ action: "allow", ...way, rpc: ["jobs:run/1"], ...choice("billing") }] : []),
    ];
    const mirrors = CLUSTERS.map((from) => ({
      from,
      to: otherCluster(from),
      as: random.pick([`{name}_m@${SUBNETS[from]}.9`, "{name}@{host}"]),
    }));
    const keepsMirrors = before !== undefined && random.chance(0.7);
    return {
      routes,
      policy,
      mirrors: keepsMirrors ? before.mirrors : random.some(mirrors, this.isTrusted ? 0 : 0.35),
    };
  }

  /** The name under which a node's mirror would be known in the other cluster. */
  mirrorOf(node: string): string | undefined {
    const entry = this.routing.mirrors.find(({ to }) => to === clusterOf(node));
    const [name, host] = node.split("@");
    return this.isTrusted ? node : entry?.as.replace("{name}", name).replace("{host}", host);
  }

  /** The options of each bridge. */
  bridges(): object[] {
    return this.hasSites ? CLUSTERS.map((id) => this.#site(id)) : [this.#options()];
  }

  #options() {
    const own = (id: string) => ({
      node: bridgeName(id),
      cookie: COOKIES,
      hosts: this.nodes[id],
      resolver: async ({ name, host }) => {
        if (clusterOf(host) !== id || !network.ports.has(name)) throw new Error(`${name} is not registered.`);
        return { host, port: network.ports.get(name), highVersion: 6 };
      },
    });
    return {
      clusters: Object.fromEntries(CLUSTERS.map((id) => [id, own(id)])),
      ...this.routing,
      policy: this.routing.policy.map((rule) => ({ ...rule, from: [rule.from], to: [rule.to] })),
      groups: this.groupMode ? [{ from: "shop", to: "billing", groups: ["all"], mode: this.groupMode }] : [],
      pairs: this.isTrusted ? [{ clusters: CLUSTERS, trust: "full" }] : [],
      limits: { maxWaitingBytes: this.maxWaitingBytes, maxMessageBytes: MAX_MESSAGE_BYTES },
    };
  }

  /** The same configuration as the bridge of one site needs it: the other site's bridge chooses the nodes there. */
  #site(own: string) {
    const options = this.#options();
    const far = otherCluster(own);
    const local = (entry) => {
      if ([entry.to].flat()[0] !== far) return entry;
      const { nodes, balance, ready, as, ...near } = entry;
      return as === undefined ? near : { ...near, name: as };
    };
    const site = { secret: "a secret that both sites share", backoff: { firstMs: 20, maxMs: 100 } };
    return {
      ...options,
      clusters: { [own]: options.clusters[own], [far]: { site: far } },
      routes: options.routes.map(local),
      policy: options.policy.map(local),
      mirrors: options.mirrors.map(({ as, ...entry }) => (entry.from === own ? { ...entry, as } : entry)),
      trunk:
        own === "shop"
          ? { site: own, sites: { [far]: { ...site, open: [openWire] } } }
          : { site: own, listen: { port: 1 }, sites: { [far]: site } },
    };
  }
}
