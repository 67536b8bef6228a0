import type { Logger } from "@isthmus/wire";
import { createLogger, type LogOptions } from "../log.ts";
import { LogOutput } from "../log-output.ts";
import { EXIT } from "./exit-status.ts";

/** Flags that override `log` in the configuration. */
export interface LogChoice {
  readonly logLevel?: LogOptions["level"];
  readonly logFormat?: LogOptions["format"];
}

/** A logger whose level and format can be changed by a reload. */
export interface ServiceLogger extends Logger {
  configure(configured: Pick<LogOptions, "level" | "format">): void;
  /** How many lines could not be written. */
  lost(): number;
}

/**
 * Creates the logger of a long-running command. From then on, an uncaught error is logged and ends the
 * process. A failure to write the log does not end the process.
 */
export function serviceLogger(
  { logLevel, logFormat }: LogChoice,
  configured: Pick<LogOptions, "level" | "format">,
): ServiceLogger {
  // Dependencies may also write to stdout, and their write errors must not end the process either.
  process.stdout.removeAllListeners("error").on("error", () => undefined);
  const output = new LogOutput(process.stdout.fd, (lines) => logger.warn({ lines }, "log lines lost"));
  const create = ({ level, format }: typeof configured): Logger =>
    createLogger({ level: logLevel ?? level, format: logFormat ?? format, stream: output });
  let current = create(configured);
  const logger: ServiceLogger = {
    debug: (fields, message) => current.debug(fields, message),
    info: (fields, message) => current.info(fields, message),
    warn: (fields, message) => current.warn(fields, message),
    error: (fields, message) => current.error(fields, message),
    configure: (next) => {
      current = create(next);
    },
    lost: () => output.lost,
  };
  for (const event of ["uncaughtException", "unhandledRejection"] as const) {
    process.on(event, (err: unknown) => {
      logger.error({ err }, "unexpected error");
      process.exit(EXIT.FAILED);
    });
  }
  return logger;
}
