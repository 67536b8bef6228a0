import type { EventEmitter } from "node:events";
import { type Logger, promiseOf } from "@isthmus/wire";

/**
 * Runs a callback of the application. If it throws or rejects, the error is logged and we carry on, so that our own
 * state is never left half changed.
 */
export function guarded<T>(logger: Logger, event: string, run: () => T): T | undefined {
  const failed = (error: unknown): void => logger.error({ event, error }, "listener failed");
  try {
    const result = run();
    promiseOf(result)?.catch(failed);
    return result;
  } catch (error) {
    failed(error);
    return undefined;
  }
}

/** Like `emitter.emit`, but each listener is {@link guarded}, so one that throws does not stop the others. */
export function emitGuarded(logger: Logger, emitter: object, event: string, value: unknown): void {
  for (const listener of (emitter as EventEmitter).rawListeners(event))
    guarded(logger, event, () => listener(value));
}
