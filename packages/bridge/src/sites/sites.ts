import { createHmac, randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { NatsListener, OpenWire, TrunkLink, TrunkStatus } from "@isthmus/trunk";
import { dialTrunk, startNatsListener, startWebSocketListener, TrunkAcceptor } from "@isthmus/trunk";
import type { Clock, Logger } from "@isthmus/wire";
import { bridgeError } from "../errors.ts";
import type { People } from "../people/people.ts";
import { linkName } from "../plan/joined-clusters.ts";
import type { TrunkOptions } from "../plan/trunk-options.ts";
import type { RemoteCluster } from "./remote-cluster.ts";

/** Our site's name, and the logger and clock for its trunks. */
export interface SitesOptions {
  /** Our site's name. */
  readonly site: string;
  readonly people: People;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** A trunk link to another site, and the options that the link was created with. */
interface Linked {
  readonly trunk: TrunkLink;
  readonly options: unknown;
  /**
   * The functions that open a connection, one for each address of the other site. The trunk rereads this
   * array before each attempt to connect.
   */
  readonly open: OpenWire[];
}

type Listener = Pick<NatsListener, "close" | "failure">;

/** The trunks to all other sites. There is one link for each pair of joined clusters. */
export class Sites {
  readonly site: string;
  readonly #options: SitesOptions;
  readonly #acceptor: TrunkAcceptor;
  readonly #decoyKey = randomBytes(32);
  readonly #links = new Map<RemoteCluster, Linked>();
  readonly #listeners = new Map<string, { readonly options: unknown; readonly listener: Listener }>();

  constructor(options: SitesOptions) {
    this.site = options.site;
    this.#options = options;
    this.#acceptor = new TrunkAcceptor({
      ...options,
      decoy: (site, link) => this.#decoy(site, link),
      onRefused: (peer, reason) => options.people.refused(peer, reason),
    });
  }

  status(): TrunkStatus[] {
    return Array.from(this.#links.keys(), (cluster) => this.statusOf(cluster)!);
  }

  statusOf(cluster: RemoteCluster): TrunkStatus | undefined {
    const linked = this.#links.get(cluster);
    if (linked === undefined) return undefined;
    const status = linked.trunk.status();
    const awaitsSite =
      status.state !== "up" && linked.open.length === 0 && !this.#options.people.has(cluster.joined.id);
    return awaitsSite ? { ...status, lastReason: this.#withNatsFailure(status.lastReason) } : status;
  }

  /**
   * Listens for other sites and connects to them. Anything that has not changed keeps running. A session
   * survives a change of addresses, certificates or listeners, but not a change of secret.
   * @param clusters the remote clusters, whose nodes must already be running
   * @throws IsthmusError `BRIDGE_OPTIONS_INVALID`, `TRUNK_OPTIONS_INVALID`, `PEER_DEPENDENCY_MISSING`
   */
  async configure(trunk: TrunkOptions, clusters: readonly RemoteCluster[]): Promise<void> {
    for (const [cluster, { trunk: link }] of this.#links)
      if (!clusters.includes(cluster)) this.#close(cluster, link);
    for (const cluster of clusters) this.#configureLink(trunk, cluster);
    const { logger, clock } = this.#options;
    const acceptor = this.#acceptor;
    await this.#listen("listen", trunk.listen, (listen) =>
      startWebSocketListener({ host: "0.0.0.0", ...listen, acceptor, logger }),
    );
    // Connect in the background, so that this site's own clusters do not have to wait for NATS.
    await this.#listen("nats", trunk.nats, (nats) =>
      startNatsListener({ ...nats, acceptor, logger, clock, connectInBackground: true }),
    );
  }

  /** Waits up to `ms` milliseconds for the other sites to acknowledge all data sent to them. */
  async drain(ms: number): Promise<void> {
    const links = Array.from(this.#links.values(), ({ trunk }) => trunk);
    await Promise.all(links.filter(({ state }) => state === "up").map((link) => link.drain(ms)));
  }

  /**
   * Closes all trunks, which notifies the other sites, and then the listeners. It is safe to call more than
   * once.
   */
  async close(): Promise<void> {
    for (const [cluster, { trunk }] of this.#links) this.#close(cluster, trunk);
    this.#acceptor.close();
    await Promise.all(Array.from(this.#listeners.values(), ({ listener }) => listener.close()));
  }

  /** A link that waits for the other site makes no attempts, so only the listener knows if NATS fails. */
  #withNatsFailure(reason: TrunkStatus["lastReason"]): TrunkStatus["lastReason"] {
    const failure = this.#listeners.get("nats")?.listener.failure;
    if (failure === undefined) return reason;
    // A site that may connect over WebSocket can be away for a reason of its own.
    if (reason !== undefined && this.#listeners.has("listen"))
      return { code: reason.code, message: `${reason.message} ${failure.message}` };
    return { code: failure.code, message: failure.message };
  }

  /**
   * Makes up the metadata of a link that does not exist: our real flags, after a creation that is stable for
   * each name.
   */
  #decoy(site: string, link: string): Buffer {
    const [cluster] = this.#links.keys();
    const metadata = Buffer.from(cluster?.metadata ?? []);
    createHmac("sha256", this.#decoyKey).update(`${site}\n${link}`).digest().copy(metadata, 0, 0, 4);
    return metadata;
  }

  async #listen<T>(
    key: string,
    options: T | undefined,
    start: (options: T) => Promise<Listener>,
  ): Promise<void> {
    const known = this.#listeners.get(key);
    if (isDeepStrictEqual(known?.options, options)) return;
    this.#listeners.delete(key);
    await known?.listener.close();
    if (options === undefined) return;
    const listener = await start(options);
    this.#listeners.set(key, { options, listener });
    if (this.#acceptor.closed) await listener.close();
  }

  #configureLink(trunk: TrunkOptions, cluster: RemoteCluster): void {
    const { open = [], acceptWarnings: _, ...options } = trunk.sites[cluster.joined.site]!;
    const known = this.#links.get(cluster);
    if (known !== undefined) {
      if (isDeepStrictEqual(known.options, options) && known.open.length > 0 === open.length > 0) {
        known.open.splice(0, known.open.length, ...open);
        return;
      }
      this.#close(cluster, known.trunk);
    }
    const addresses = [...open];
    this.#links.set(cluster, { trunk: this.#link(trunk, cluster, addresses), options, open: addresses });
  }

  #close(cluster: RemoteCluster, link: TrunkLink): void {
    this.#links.delete(cluster);
    this.#options.people.end(cluster.joined.id);
    link.close();
  }

  #link(trunk: TrunkOptions, cluster: RemoteCluster, open: readonly OpenWire[]): TrunkLink {
    const { people, logger, clock } = this.#options;
    const { joined, metadata } = cluster;
    const dials = open.length > 0;
    const options = {
      ...trunk.sites[joined.site],
      peer: joined.site,
      link: linkName(joined, dials),
      metadata,
      onSession: cluster.adopt.bind(cluster),
    };
    if (dials) return dialTrunk({ ...options, open, site: trunk.site, logger, clock });
    if (people.has(joined.id)) return this.#acceptor.accept(people.link(options));
    if (trunk.listen !== undefined || trunk.nats !== undefined) return this.#acceptor.accept(options);
    throw bridgeError(
      "BRIDGE_OPTIONS_INVALID",
      `This bridge has no way to connect with site ${joined.site}. Give site ${joined.site} an address to dial, or set trunk.listen or trunk.nats.`,
    );
  }
}
