// A strategy may be the application's own code, so we rely neither on what it reports nor on its not failing.

import { type IsthmusError, isIsthmusError, type Logger } from "@isthmus/wire";
import { strategiesError } from "./errors.ts";
import type { Discovery, FailedHost, Strategy } from "./strategy.ts";

/** Turns whatever a strategy has reported into a list of names or one of our errors. */
export function checkedDiscovery(report: unknown): Discovery {
  const { ok, nodes, error, failedHosts } = (report ?? {}) as Readonly<Record<string, unknown>>;
  if (ok === false) return { ok, error: discoveryError(error) };
  if (ok && Array.isArray(nodes) && nodes.every((node) => typeof node === "string")) {
    const found = report as Extract<Discovery, { ok: true }>;
    if (failedHosts === undefined) return found;
    return { ...found, failedHosts: [failedHosts].flat().filter(isFailedHost) };
  }

  const message =
    "The strategy's report is invalid. Report { ok: true, nodes } with an array of node names, or { ok: false, error }.";
  return { ok: false, error: strategiesError("DISCOVERY_FAILED", message) };
}

function isFailedHost(entry: unknown): entry is FailedHost {
  const { host, code, reason } = (entry ?? {}) as Readonly<Record<string, unknown>>;
  return [host, code, reason].every((field) => typeof field === "string");
}

function discoveryError(cause: unknown): IsthmusError {
  if (isIsthmusError(cause)) return cause;

  // Only the message is shown, because the other fields of an HTTP client's error may hold credentials.
  const text = typeof cause === "string" ? cause : (cause as Error | undefined)?.message;
  const message =
    typeof text === "string" ? `The discovery source failed: ${text}` : "The discovery source failed.";
  return strategiesError("DISCOVERY_FAILED", message, { cause });
}

/** Stops a strategy, and only logs a failure. */
export async function stopStrategy(strategy: Strategy, logger: Logger, topology?: string): Promise<void> {
  try {
    await strategy.stop();
  } catch (error) {
    logger.warn({ topology, err: error }, "strategy stop failed");
  }
}
