import { MergedNodes } from "./merged-nodes.ts";
import { type Polling, startPolling } from "./polling-strategy.ts";
import type { Strategy, StrategyContext } from "./strategy.ts";

/** Our own node's entry in a service registry such as Consul or etcd. */
export interface Registration {
  /** The registry drops the entry after this many milliseconds without a renewal. */
  readonly ttlMs: number;
  /** Renews the entry, or creates it if it is missing. */
  renew(self: string, signal: AbortSignal): Promise<void>;
  withdraw(self: string, signal: AbortSignal): Promise<unknown>;
}

const WITHDRAW_MS = 2000;

/**
 * A strategy that looks up nodes in a registry, and keeps our own node registered there. The registration is
 * renewed three times per time to live (TTL), until our node begins to shut down.
 * @param lookUp starts the lookups, and adds each lookup to `merged`
 */
export function registryStrategy(
  lookUp: (merged: MergedNodes) => Polling[],
  registration: Registration | undefined,
): Strategy {
  let lookups: Polling[] = [];
  let own: Polling | undefined;
  return {
    start(context) {
      const merged = new MergedNodes(context);
      if (registration && !context.passive) own = register(merged.add([]).context, registration);
      lookups = lookUp(merged);
    },
    refresh() {
      for (const one of [...lookups, own]) one?.refresh();
    },
    drain: () => void own?.stop(),
    async stop() {
      await Promise.all([...lookups, own].map((one) => one?.stop()));
    },
  };
}

function register(context: StrategyContext, { ttlMs, renew, withdraw }: Registration): Polling {
  const { self, logger } = context;
  const polling = startPolling(context, {
    intervalMs: Math.ceil(ttlMs / 3),
    timeoutMs: Math.max(15_000, ttlMs),
    discover: (signal) => renew(self, signal).then(() => ({ nodes: [] })),
  });
  const leave = async (): Promise<void> => {
    await polling.stop();
    await withdraw(self, AbortSignal.timeout(WITHDRAW_MS)).catch((err: unknown) =>
      logger.warn({ err, node: self }, "deregistration failed"),
    );
  };
  let left: Promise<void> | undefined;
  return { refresh: () => polling.refresh(), stop: () => (left ??= leave()) };
}
