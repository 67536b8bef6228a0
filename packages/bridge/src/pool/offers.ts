import type { BridgedCluster } from "../router/cluster.ts";
import type { Router } from "../router/router.ts";
import { seedOf } from "../router/targets/choose-target.ts";
import type { Served } from "../router/targets/served.ts";
import { RANK, type Target } from "../router/targets/target.ts";
import { BRIDGES, bridgeGroup } from "./list-terms.ts";
import type { ListEntry } from "./service-list.ts";
import { keyOf, type Offer, offer, type ServiceContext, services } from "./services.ts";

/** All offers of a bridge at one moment, and the lists in which each belongs. */
export class Offers {
  /** Whether the bridge is connected to all the clusters that it dials. */
  readonly reachesAll: boolean;
  readonly #routers: readonly Router[];
  readonly #dialed: ReadonlySet<BridgedCluster>;
  readonly #exports = new Map<
    Router,
    { readonly served: readonly Served[]; readonly offers: readonly Offer[] }
  >();
  readonly #connections: readonly Offer[];

  constructor(
    routers: readonly Router[],
    dialed: ReadonlySet<BridgedCluster>,
    surcharge: ServiceContext["surcharge"],
  ) {
    this.#routers = routers;
    this.#dialed = dialed;
    const dials = new Map<BridgedCluster, (node: string) => boolean>(
      routers.map((one) => [one, (node) => dialed.has(one) && (one.isRemote || one.dials(node))]),
    );
    const isGuest = (target: Target): boolean =>
      !target.parts.choice.nodes.some(
        (node) => target.rank(node) >= RANK.HAS && dials.get(target.cluster)?.(node.text),
      );
    for (const from of routers) {
      const served = from.routes.served();
      this.#exports.set(from, { served, offers: services(from, served, { surcharge, isGuest }) });
    }
    const isConnected = (one: Router): boolean =>
      isReachable(one) && one.node.nodes().some(({ node }) => dials.get(one)!(node));
    this.reachesAll = routers.every((one) => !dialed.has(one) || isConnected(one));
    // Every cluster sees these groups, so they hold a hash instead of the cluster's name.
    this.#connections = routers.map((one) =>
      offer(bridgeGroup("connected", seedOf(one.id)), {
        cost: isReachable(one) ? 0 : undefined,
        isGuest: !isConnected(one),
        duty: `reach the cluster ${one.id}`,
      }),
    );
  }

  /**
   * The offers for the nodes of one cluster. Another site or a cluster of clients has no nodes on which bridges could
   * meet, so what is exported to it is compared in the clusters that serve it.
   */
  listedIn(cluster: Router): Offer[] {
    const hosted = this.#routers
      .filter((from) => from !== cluster && (from.isRemote || !this.#dialed.has(from)))
      .flatMap((from) => {
        const { served, offers } = this.#exports.get(from)!;
        const here = served.filter(({ target }) => target.cluster === cluster);
        const keys = new Set(here.flatMap(({ group, broadGroup }) => [keyOf(group), keyOf(broadGroup)]));
        return offers.filter(({ key }) => keys.has(key)).map((one) => hostedOffer(from, one));
      });
    return [...this.#exports.get(cluster)!.offers, ...hosted, ...this.#connections];
  }

  /** The names, modules and clusters that another site can use. */
  forSite(site: Router, isBeaten: (offer: Offer) => boolean): ListEntry[] {
    return this.#exports
      .get(site)!
      .offers.filter(({ isBroad, cost }) => isBroad && cost !== undefined)
      .map((one) => ({ group: one.group, silent: one.isSilent || isBeaten(hostedOffer(site, one)) }));
  }
}

export function isReachable({ node, health }: Router): boolean {
  return node.nodes().length > 0 && health.remoteList.has(BRIDGES) !== false;
}

function hostedOffer(from: Router, one: Offer): Offer {
  return offer(bridgeGroup("hosted", seedOf(from.id), one.group), {
    ...one,
    isPublic: false,
    isBroad: false,
  });
}
