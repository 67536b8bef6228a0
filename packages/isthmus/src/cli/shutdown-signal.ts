import type { Logger } from "@isthmus/wire";
import { EXIT } from "./exit-status.ts";

/** How long an open handle may keep the process alive after the shutdown. */
const LINGER_MS = 1000;

/**
 * Waits for SIGTERM or SIGINT and then shuts down. A second signal exits at once.
 * @param shutDown performs the shutdown. If nothing has started yet, it returns undefined and the process
 * exits at once
 * @returns the exit status
 */
export function waitForShutdownSignal(
  logger: Logger,
  shutDown: () => Promise<void> | undefined,
): Promise<number> {
  return new Promise((resolve) => {
    let isShuttingDown = false;
    const onSignal = (signal: NodeJS.Signals): void => {
      if (isShuttingDown) {
        logger.warn({ signal }, "shutdown forced");
        process.exit(EXIT.FAILED);
      }
      isShuttingDown = true;
      logger.info({ signal }, "shutting down");
      const done = shutDown();
      if (done === undefined) process.exit(EXIT.OK);
      done.then(
        () => resolve(EXIT.OK),
        (err: unknown) => {
          logger.error({ err }, "shutdown failed");
          resolve(EXIT.FAILED);
        },
      );
    };
    process.on("SIGTERM", onSignal);
    process.on("SIGINT", onSignal);
  });
}

/** Exits soon, even if an open handle would keep the process alive. */
export function exitSoon(status: number): void {
  setTimeout(() => process.exit(status), LINGER_MS).unref();
}
