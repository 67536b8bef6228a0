import type { Clock, Logger } from "@isthmus/wire";
import { clusterLogger } from "../connections/cluster-logger.ts";
import { type ClusterOptions, isRemote, type MirrorOptions } from "../plan/options.ts";
import type { Router } from "../router/router.ts";
import type { SiteNodes } from "../sites/site-nodes.ts";
import { MirrorEntry, type MirrorStatus, type UnmirroredNode } from "./mirror-entry.ts";
import { MirrorNames } from "./mirror-names.ts";

/** The parts of the bridge that mirrors depend on. */
export interface MirrorsOptions {
  readonly cluster: (id: string) => ClusterOptions;
  readonly router: (cluster: string) => Router;
  /** Returns the node announcements of a cluster at another site, and undefined for any other cluster. */
  readonly siteNodes: (cluster: string) => SiteNodes | undefined;
  /** The configured nodes of a cluster. */
  readonly hosts: (cluster: string) => readonly string[];
  /** See `PairOptions.visible`. */
  readonly isVisible: (one: string, other: string) => boolean;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** All mirrors of a bridge. */
export class Mirrors {
  readonly #options: MirrorsOptions;
  readonly #names = new MirrorNames();
  /** The entries that a reload has removed and whose mirrors are still stopping. */
  readonly #retiring = new Set<MirrorEntry>();
  /**
   * Keyed by the entry's options, trust and visibility, so that a change to any of these values creates a new
   * entry.
   */
  #entries: ReadonlyMap<string, MirrorEntry> = new Map();

  constructor(options: MirrorsOptions) {
    this.#options = options;
  }

  /** Replaces the entries, which must already be validated. Unchanged entries keep their mirrors. */
  configure(given: readonly MirrorOptions[]): void {
    const { router, isVisible } = this.#options;
    // Changing the trust restarts the mirrors, because their creation depends on it. With full trust a mirror
    // uses its node's real creation. Otherwise it uses the node's index in the creation map.
    const kind = ({ from, to }: MirrorOptions) => [router(from).trusts(router(to)), isVisible(from, to)];
    const wanted = new Map(
      given.map(({ acceptWarnings: _, ...one }) => [JSON.stringify([one, kind(one)]), one]),
    );
    const before = this.#entries;
    for (const [key, entry] of before) {
      if (wanted.has(key)) continue;
      this.#retiring.add(entry);
      void entry.retire().then(() => this.#retiring.delete(entry));
    }
    this.#entries = new Map(Array.from(wanted, ([key, one]) => [key, before.get(key) ?? this.#entry(one)]));
  }

  status(): MirrorStatus[] {
    return [...this.#entries.values()].flatMap((entry) => entry.status());
  }

  unmirrored(): UnmirroredNode[] {
    return [...this.#entries.values()].flatMap((entry) => entry.unmirrored());
  }

  /**
   * Whether a mirror must stop when a real node with the same name connects. A mirror that does not listen
   * must stop, because its name can contain any host, and so may belong to a real node of `cluster`. The
   * exception is when the bridge finds the mirrored node through its configuration or discovery, because the
   * name is then known to be genuine.
   */
  givesWay(cluster: string, name: string): boolean {
    const mirror = this.status().find((one) => one.from === cluster && one.name === name);
    return mirror?.port === 0 && !this.#options.router(mirror.to).dials(mirror.of);
  }

  /** Deregisters all mirrors from epmd and starts no new ones. Connections stay open. */
  async leave(): Promise<void> {
    await Promise.all(Array.from(this.#entries.values(), (entry) => entry.leave()));
  }

  /** Resolves when all sent data is written to the sockets, or after `timeoutMs`. */
  async flushed(timeoutMs: number): Promise<void> {
    await Promise.all(Array.from(this.#entries.values(), (entry) => entry.flushed(timeoutMs)));
  }

  /** Stops all mirrors. It is safe to call this more than once. */
  async close(): Promise<void> {
    await Promise.all([...this.#entries.values(), ...this.#retiring].map((entry) => entry.close()));
  }

  #entry(options: MirrorOptions): MirrorEntry {
    const { cluster, router, siteNodes, hosts, isVisible, logger, clock } = this.#options;
    return new MirrorEntry(options, {
      from: router(options.from),
      to: router(options.to),
      cluster: () => {
        const present = cluster(options.from);
        return isRemote(present) ? undefined : present;
      },
      siteNodes: siteNodes(options.from) ?? siteNodes(options.to),
      hosts: () => hosts(options.from),
      visible: isVisible(options.from, options.to),
      names: this.#names,
      onNode: (connection) => {
        for (const back of this.#entries.values())
          if (back.options.from === options.to && back.options.to === options.from) back.precede(connection);
      },
      logger: clusterLogger(logger, options.from),
      clock,
    });
  }
}
