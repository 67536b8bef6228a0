import type { Logger } from "@isthmus/wire";

/** Adds the field `cluster` to every log line. */
export function clusterLogger(logger: Logger, cluster: string): Logger {
  return {
    debug: (fields, message) => logger.debug({ cluster, ...fields }, message),
    info: (fields, message) => logger.info({ cluster, ...fields }, message),
    warn: (fields, message) => logger.warn({ cluster, ...fields }, message),
    error: (fields, message) => logger.error({ cluster, ...fields }, message),
  };
}
