// The epmd that a bridge starts when its host has none. A release that starts later on the same host registers with it, so it must be
// reachable like a real epmd, or that release is cut off from its own cluster. Clusters with the same epmd port share one server, which
// listens wherever one of their nodes listens and runs until the last of them has left.
import { lookup } from "node:dns/promises";
import { type EpmdServer, ensureEpmdServer, epmdEnvironment, startEpmdServer } from "@isthmus/epmd-client";
import { isIsthmusError, isLoopback, type Logger } from "@isthmus/wire";
import type { OwnClusterOptions } from "../plan/options.ts";

/** One cluster's use of an embedded epmd. */
export interface EpmdUse {
  /** Stops the server if no other cluster uses it. May be called again. */
  close(): Promise<void>;
}

interface SharedEpmd {
  readonly server: EpmdServer;
  /** The addresses that each cluster needs. */
  readonly users: Map<EpmdUse, readonly string[]>;
}

const ALL_ADDRESSES = ["0.0.0.0", "::"];

/** By port. A port belongs to the process, so this is not per bridge. */
const running = new Map<number, SharedEpmd>();
let queue: Promise<unknown> = Promise.resolve();

/** Clusters start and stop concurrently, but each change must see the result of the one before. */
function inTurn<T>(change: () => Promise<T>): Promise<T> {
  const result = queue.then(change);
  queue = result.catch(() => undefined);
  return result;
}

/**
 * Starts or joins the embedded epmd, as the cluster's `embeddedEpmd` says.
 * @returns undefined if the cluster uses another epmd, or none
 * @throws IsthmusError the codes of `startEpmdServer`
 */
export async function useEmbeddedEpmd(
  cluster: OwnClusterOptions,
  logger: Logger,
): Promise<EpmdUse | undefined> {
  const { embeddedEpmd: mode = "never", epmd } = cluster;
  if (mode === "never" || epmd === false) return undefined;
  const port = epmd?.port ?? epmdEnvironment().port;
  const addresses = await addressesOf(cluster);
  return await inTurn(async () => {
    const known = running.get(port);
    // `epmd -kill` may have stopped it
    const shared = known?.server.addresses.length ? known : await start(mode, port, addresses, logger);
    if (shared === undefined) return undefined;
    const use: EpmdUse = {
      close: () =>
        inTurn(async () => {
          if (!shared.users.delete(use)) return;
          if (shared.users.size > 0) return await listen(shared, logger);
          if (running.get(port) === shared) running.delete(port);
          await shared.server.close();
        }),
    };
    running.set(port, shared);
    shared.users.set(use, addresses);
    await listen(shared, logger);
    return use;
  });
}

async function addressesOf({ listen }: OwnClusterOptions): Promise<readonly string[]> {
  const { addresses } = epmdEnvironment();
  if (addresses.length > 0) return addresses;
  if (listen?.host === undefined || listen.host === "::") return ALL_ADDRESSES;
  // the same lookup as the node's own listener, which reports a host that does not resolve
  return await lookup(listen.host).then(
    ({ address }) => [address],
    () => [],
  );
}

async function start(
  mode: "auto" | "always",
  port: number,
  addresses: readonly string[],
  logger: Logger,
): Promise<SharedEpmd | undefined> {
  let hasWarned = false;
  const onForeignNode = (node: string): void => {
    if (hasWarned) return;
    hasWarned = true;
    const isLocal = running.get(port)?.server.addresses.every(isLoopback) === true;
    const reason = `${node} has registered with the bridge's embedded epmd, so it accepts no new connections while the bridge is down.${isLocal ? " Other hosts cannot find it at all, because this epmd listens on loopback only (see listen.host and ERL_EPMD_ADDRESS)." : ""} Start epmd before the bridge (epmd -daemon), or set epmd.embedded: never.`;
    logger.warn({ node, port, reason }, "node depends on embedded epmd");
  };
  const startOn = (addresses: readonly string[]): Promise<EpmdServer | undefined> =>
    (mode === "always" ? startEpmdServer : ensureEpmdServer)({ port, addresses, onForeignNode, logger });
  // loopback is enough to start with; `listen` then reports the address that failed
  const server = await startOn(addresses).catch(() => startOn([]));
  return server && { server, users: new Map() };
}

/** An address that cannot be used does not stop the bridge: its nodes can still register and connect to others. */
async function listen({ server, users }: SharedEpmd, logger: Logger): Promise<void> {
  const { port, addresses: before } = server;
  try {
    await server.setAddresses([...users.values()].flat());
    const { addresses } = server;
    if (addresses.join() !== before.join()) logger.info({ port, addresses }, "epmd addresses changed");
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    logger.warn({ port, code: error.code, reason: error.message }, "epmd address not available");
  }
}
