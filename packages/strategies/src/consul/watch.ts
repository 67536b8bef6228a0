import { withAnySignal } from "@isthmus/wire/internal";
import { strategiesError } from "../errors.ts";
import { type PollAnswer, type Polling, startPolling } from "../polling-strategy.ts";
import type { StrategyContext } from "../strategy.ts";
import { type ConsulLookup, type LookupAnswer, lookUp, queryTimeoutMs } from "./lookup.ts";

export interface WatchOptions {
  /** The time between polls when a blocking query is not possible. */
  readonly intervalMs: number;
  /** How long a blocking query waits for a change. 0 turns blocking queries off. */
  readonly waitMs: number;
  /**
   * Whether a result with no instances is valid. If false, the disappearance of the last instance counts as a
   * failure.
   */
  readonly emptyIsValid: boolean;
  readonly usePort: boolean;
}

/** The minimum time between two queries, no matter how often the result changes. */
const MIN_QUERY_GAP_MS = 200;

/** Repeats one lookup, with blocking queries if possible, and reports its nodes to `context`. */
export function watchLookup(context: StrategyContext, lookup: ConsulLookup, options: WatchOptions): Polling {
  const { intervalMs, waitMs, emptyIsValid, usePort } = options;
  const { clock, compat } = context;
  const basename = context.self.slice(0, context.self.indexOf("@"));
  let index: string | undefined;
  let known = 0;
  const wanted = "name" in lookup.service ? lookup.service.name : lookup.service.id;
  /** Interrupts a blocking query. */
  let hurry = new AbortController();

  const ask = (from: string | undefined, signal: AbortSignal): Promise<LookupAnswer> =>
    lookUp(lookup, { index: from, waitMs, basename, compat, signal, usePort });

  const wait = async (from: string, signal: AbortSignal): Promise<LookupAnswer> => {
    const { signal: hurried } = hurry;
    try {
      return await withAnySignal([signal, hurried], (both) => ask(from, both));
    } catch (error) {
      if (!hurried.aborted || signal.aborted) throw error;
      return ask(undefined, signal);
    }
  };

  const discover = async (signal: AbortSignal): Promise<PollAnswer> => {
    const startedAt = clock.now();
    const from = index;
    // Clear the index, so that the retry after a failed query does not block. An agent that lost its state
    // may never reach the old index again.
    index = undefined;
    hurry = new AbortController();
    const answer = await (from === undefined ? ask(from, signal) : wait(from, signal));
    const { index: next, isFiltered, ...found } = answer;
    const { nodes } = found;
    const wentBack = from !== undefined && next !== undefined && BigInt(next) < BigInt(from);
    if (waitMs > 0 && !wentBack) index = next;
    if (nodes.length === 0 && !emptyIsValid && !compat) {
      if (isFiltered) throw hidden(wanted);
      if (known > 0) throw emptied(lookup.using, wanted);
    }
    known = nodes.length;
    const waits = next !== undefined && (from !== next || clock.now() - startedAt >= waitMs / 2);
    return waitMs > 0 && waits ? { ...found, nextMs: MIN_QUERY_GAP_MS } : found;
  };

  const timeoutMs = queryTimeoutMs(waitMs) + 15_000;
  const polling = startPolling(context, { intervalMs, timeoutMs, wanted, discover });
  return {
    refresh() {
      index = undefined;
      hurry.abort();
      polling.refresh();
    },
    stop: () => polling.stop(),
  };
}

/**
 * Creates the error for an empty result. Such a result is suspect, because Consul also returns no instances
 * if the token lacks a permission or if Consul has lost its state.
 */
function emptied(using: string, which: string): Error {
  const message =
    `Consul's ${using} API no longer lists any instance of ${which}. ` +
    "Check that the token has service:read and node:read, or set empty_is_valid if the service may have no instances.";
  return strategiesError("DISCOVERY_FAILED", message, { context: { using, service: which, empty: true } });
}

function hidden(service: string): Error {
  const message = `Consul's ACLs hide every instance of ${service}. Give the token service:read and node:read.`;
  return strategiesError("DISCOVERY_FAILED", message, { context: { service } });
}
