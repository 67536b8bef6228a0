import type { Logger } from "@isthmus/wire";
import { strategiesError, toIsthmusError } from "../errors.ts";
import { inParallel } from "../in-parallel.ts";
import type { FailedHost } from "../strategy.ts";

/** The maximum number of hosts that are queried concurrently. */
export const PARALLEL_HOSTS = 64;

/** Asks one host for its nodes. @returns full node names */
export type AskHost = (host: string, signal: AbortSignal) => Promise<readonly string[]>;

/** Asks a list of hosts for their nodes, and caches each host's last answer. */
export class HostsRound {
  readonly #logger: Logger;
  readonly #ask: AskHost;
  readonly #known = new Map<string, readonly string[]>();
  /** The hosts that did not answer in the last round. */
  readonly #failing = new Map<string, FailedHost>();

  constructor(logger: Logger, ask: AskHost) {
    this.#logger = logger;
    this.#ask = ask;
  }

  get failedHosts(): FailedHost[] {
    return [...this.#failing.values()];
  }

  /**
   * Asks these hosts for their nodes, and drops all other hosts from the cache. If a host does not answer,
   * its cached nodes are used.
   * @throws IsthmusError `DISCOVERY_FAILED` when no host answers
   */
  async run(hosts: readonly string[], signal: AbortSignal): Promise<string[]> {
    for (const host of [...this.#known.keys(), ...this.#failing.keys()]) {
      if (hosts.includes(host)) continue;
      this.#known.delete(host);
      this.#failing.delete(host);
    }
    const errors: unknown[] = [];
    await inParallel(hosts, PARALLEL_HOSTS, async (host) => {
      try {
        const nodes = await this.#ask(host, signal);
        if (this.#failing.delete(host)) this.#logger.info({ host }, "host answers again");
        this.#known.set(host, nodes);
      } catch (error) {
        errors.push(error);
        this.#failed(host, error);
      }
    });
    if (hosts.length > 0 && errors.length === hosts.length) {
      const first = asError(errors[0]);
      const message = `None of the ${hosts.length} hosts answered. The first error was: ${first.message}`;
      throw strategiesError("DISCOVERY_FAILED", message, { cause: first, context: { hosts: hosts.length } });
    }
    return hosts.flatMap((host) => this.#known.get(host) ?? []);
  }

  #failed(host: string, cause: unknown): void {
    const { code, message: reason } = asError(cause);
    const level = this.#failing.get(host)?.code === code ? "debug" : "warn";
    this.#failing.set(host, { host, code, reason });
    const nodes = this.#known.get(host)?.length ?? 0;
    this.#logger[level]({ host, code, reason, nodes }, "host does not answer");
  }
}

function asError(cause: unknown): Error & { readonly code: string } {
  return toIsthmusError(
    cause,
    "DISCOVERY_FAILED",
    "The host did not answer. Check that epmd is running on it.",
  );
}
