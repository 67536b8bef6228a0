import { inspect } from "node:util";
import { catching } from "./callbacks.ts";
import type { Clock } from "./clock.ts";

/** Logs one line at a particular level. */
export type LogMethod = (fields: Readonly<Record<string, unknown>>, message: string) => void;

/**
 * The logger interface of all Isthmus packages. You can pass a pino logger as it is. A thrown error is in the
 * field `err`, which is the only one that pino expands.
 */
export interface Logger {
  readonly debug: LogMethod;
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
}

const nothing: LogMethod = () => undefined;
const print: LogMethod = (fields, message) =>
  void process.stderr.write(`isthmus: ${message} ${inspect(fields, { breakLength: Infinity })}\n`);

/** Drops every line. */
export const silentLogger: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing };

/** Writes warnings and errors to stderr. This is a node's default logger. */
export const stderrLogger: Logger = { ...silentLogger, warn: print, error: print };

const bounded = new WeakSet<Logger>();

/**
 * Wraps the application's logger, so that its failure cannot interrupt the work that we were logging. A
 * warning or an error that it fails to log goes to stderr.
 */
export function guardedLogger(logger: Logger): Logger {
  if (logger === silentLogger || logger === stderrLogger || bounded.has(logger)) return logger;

  const guard =
    (level: keyof Logger): LogMethod =>
    (fields, message) => {
      catching(
        () => logger[level](fields, message),
        (loggerError) => stderrLogger[level]({ ...fields, loggerError }, message),
      );
    };
  return { debug: guard("debug"), info: guard("info"), warn: guard("warn"), error: guard("error") };
}

/** Runs a callback of the application. If it throws or rejects, the error is logged and we carry on. */
export function guarded<T>(logger: Logger, event: string, run: () => T): T | undefined {
  return catching(run, (error) => logListenerFailure(logger, event, error));
}

/** Logs the failure of a callback for which {@link guarded} is not enough. */
export function logListenerFailure(logger: Logger, event: string, error: unknown): void {
  logger.error({ event, err: error }, "listener failed");
}

/** Log lines are counted in periods of this length. */
const WINDOW_MS = 30_000;
/** How many lines with the same message and the same cluster may be logged in one period. */
const MAX_LINES = 200;
/**
 * The maximum number of lines in one period that one node or address may cause. This keeps a noisy peer from
 * using up all of `MAX_LINES`.
 */
const MAX_SOURCE_LINES = 50;

interface Window {
  readonly ends: number;
  readonly bySource: Map<unknown, number>;
  lines: number;
  omitted: number;
  lastSource: unknown;
}

/**
 * Rate-limits the log, so that peers cannot flood it. Each message is logged at most 200 times in 30 seconds
 * for each `cluster`, and at most 50 times for one `address`, `node` or `peer`. At the end of the 30 seconds,
 * a summary line reports how many lines were omitted. Debug lines are not limited.
 */
export function boundedLogger(target: Logger, clock: Clock): Logger {
  if (bounded.has(target)) return target;

  const logger = guardedLogger(target);
  const windows = new Map<string, Window>();
  const limit =
    (level: "info" | "warn" | "error"): LogMethod =>
    (fields, message) => {
      const { cluster, address, node, peer } = fields;
      const source = address ?? node ?? peer;
      const now = clock.now();
      // Group by the message's fixed phrase. Anything after a colon varies, because it comes from an error.
      const phrase = message.split(":", 1)[0];
      const kind = `${phrase} ${cluster}`;
      let window = windows.get(kind);
      // If lines were omitted, the period does not end until their number has been logged.
      if (window === undefined || (now >= window.ends && window.omitted === 0)) {
        window = { ends: now + WINDOW_MS, bySource: new Map(), lines: 0, omitted: 0, lastSource: undefined };
        windows.set(kind, window);
      }
      const { bySource, ends } = window;
      const lines = bySource.get(source) ?? 0;
      if (window.lines < MAX_LINES && lines < MAX_SOURCE_LINES) {
        window.lines++;
        bySource.set(source, lines + 1);
        logger[level](fields, message);
        return;
      }
      window.lastSource = source;
      if (window.omitted++ > 0) return;
      const full = window;
      clock.after(ends - now, () => {
        windows.delete(kind);
        const { omitted, lastSource } = full;
        logger[level]({ of: phrase, cluster, omitted, lastSource }, "log lines omitted");
      });
    };
  const result: Logger = {
    debug: logger.debug,
    info: limit("info"),
    warn: limit("warn"),
    error: limit("error"),
  };
  bounded.add(result);
  return result;
}
