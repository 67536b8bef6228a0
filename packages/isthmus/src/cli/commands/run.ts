import { type BridgeConfig, loadConfig } from "../../config/config.ts";
import type { LoadOptions } from "../../config/load.ts";
import type { Overrides } from "../../config/overrides.ts";
import { type Daemon, startDaemon } from "../../run/daemon.ts";
import { raiseHeapGrowth } from "../heap-growth.ts";
import { type LogChoice, serviceLogger } from "../service-logger.ts";
import { shareLookups } from "../share-lookups.ts";
import { exitSoon, waitForShutdownSignal } from "../shutdown-signal.ts";

/**
 * `isthmus run`: runs the bridge until a signal shuts it down, and resolves with the exit status.
 * @throws IsthmusError if the configuration is invalid, or the bridge cannot start
 */
export async function run(file: string, options: LogChoice & Overrides): Promise<number> {
  const config = await load(file, options);
  const logger = serviceLogger(options, config.log);
  let daemon: Daemon | undefined;
  const stopped = waitForShutdownSignal(logger, () => daemon?.stop());
  const endSharing = shareLookups();
  try {
    daemon = await startDaemon(config, {
      logger,
      load: (how) => load(config.file, options, how),
      onReload: ({ log }) => logger.configure(log),
      lostLogLines: logger.lost,
    });
    raiseHeapGrowth();
    const status = await stopped;
    exitSoon(status);
    return status;
  } finally {
    endSharing();
  }
}

async function load(file: string, overrides: Overrides, how: LoadOptions = {}): Promise<BridgeConfig> {
  const config = await loadConfig(file, { ...how, overrides });
  if (!overrides.acceptOpenAdminPort) return config;
  return { ...config, warnings: config.warnings.filter(({ name }) => name !== "open_admin_port") };
}
