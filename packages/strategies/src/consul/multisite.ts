import { strategiesError } from "../errors.ts";
import type { MergedNodes, NodesPart } from "../merged-nodes.ts";
import { type Polling, startPolling } from "../polling-strategy.ts";
import { askConsul, type ConsulAccess, datacenterNames } from "./consul-api.ts";
import type { ConsulLookup } from "./lookup.ts";
import { type WatchOptions, watchLookup } from "./watch.ts";

/** Queries to run in every Consul datacenter. */
export interface MultisiteLookup {
  readonly access: ConsulAccess;
  readonly endpoints: readonly ConsulLookup[];
}

const MAX_DATACENTERS = 256;

interface Watched {
  readonly part: NodesPart;
  readonly watch: Polling;
}

/**
 * Runs the lookups in each datacenter, and watches the list of datacenters. Consul still lists an unreachable
 * datacenter, so we keep its nodes. They are dropped only when the datacenter's servers are removed from
 * Consul.
 */
export function watchMultisite(
  merged: MergedNodes,
  { access, endpoints }: MultisiteLookup,
  options: WatchOptions,
): Polling {
  const sites = new Map<string, readonly Watched[]>();
  let stopped = false;
  const { context } = merged.add();

  const start = (dc: string): readonly Watched[] =>
    endpoints.map((lookup) => {
      const part = merged.add();
      return { part, watch: watchLookup(part.context, { ...lookup, dc }, options) };
    });
  const polling = startPolling(context, {
    intervalMs: options.intervalMs,
    async discover(signal) {
      const { value } = await askConsul(access, { path: "/catalog/datacenters", signal });
      const names = new Set(datacenterNames(value));
      if (names.size > MAX_DATACENTERS) {
        const message = `Consul has ${names.size} datacenters, but the limit is ${MAX_DATACENTERS}. List the datacenters that you need in the datacenters option.`;
        throw strategiesError("DISCOVERY_FAILED", message, { context: { count: names.size } });
      }
      for (const [name, watched] of sites) {
        if (names.has(name)) continue;
        sites.delete(name);
        await Promise.all(watched.map(({ watch }) => watch.stop()));
        for (const { part } of watched) part.remove();
      }
      for (const name of names) if (!stopped && !sites.has(name)) sites.set(name, start(name));
      return { nodes: [] };
    },
  });
  return {
    refresh() {
      polling.refresh();
      for (const { watch } of [...sites.values()].flat()) watch.refresh();
    },
    async stop() {
      stopped = true;
      await polling.stop();
      await Promise.all([...sites.values()].flat().map(({ watch }) => watch.stop()));
    },
  };
}
