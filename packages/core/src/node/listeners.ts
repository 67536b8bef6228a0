import type { EventEmitter } from "node:events";
import type { Logger } from "@isthmus/wire";
import { guarded } from "@isthmus/wire/internal";

/** Like `emitter.emit`, but each listener is {@link guarded}, so one that throws does not stop the others. */
export function emitGuarded(logger: Logger, emitter: object, event: string, value: unknown): void {
  for (const listener of (emitter as EventEmitter).rawListeners(event))
    guarded(logger, event, () => listener(value));
}
