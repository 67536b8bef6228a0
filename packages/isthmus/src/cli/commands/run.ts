import { loadConfig } from "../../config/config.ts";
import { type Daemon, startDaemon } from "../../daemon.ts";
import { raiseHeapGrowth } from "../heap-growth.ts";
import { type LogChoice, serviceLogger } from "../service-logger.ts";
import { shareLookups } from "../share-lookups.ts";
import { exitSoon, waitForShutdownSignal } from "../shutdown-signal.ts";

/**
 * `isthmus run`: runs the bridge until a signal shuts it down, and resolves with the exit status.
 * @throws IsthmusError if the configuration is invalid, or the bridge cannot start
 */
export async function run(file: string, options: LogChoice): Promise<number> {
  const config = await loadConfig(file);
  const logger = serviceLogger(options, config.log);
  let daemon: Daemon | undefined;
  const stopped = waitForShutdownSignal(logger, () => daemon?.stop());
  const endSharing = shareLookups();
  try {
    daemon = await startDaemon(config, {
      logger,
      onReload: ({ log }) => logger.configure(log),
      lostLogLines: logger.lost,
    });
    if (config.trunk !== undefined) raiseHeapGrowth();
    const status = await stopped;
    exitSoon(status);
    return status;
  } finally {
    endSharing();
  }
}
