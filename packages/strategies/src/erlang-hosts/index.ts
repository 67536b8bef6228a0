/** @module @isthmus/strategies/erlang-hosts */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { REGISTERED_OPTIONS, registeredNodes } from "../local-epmd/registered-nodes.ts";
import type { OptionsInput } from "../options.ts";
import { pollingStrategy } from "../polling-strategy.ts";
import { about, filePath, milliseconds, orInfinity } from "../schemas.ts";
import { hostsFilePaths, MAX_HOSTS, parseHostsFile, readFirst } from "./hosts-file.ts";
import { HostsRound, PARALLEL_HOSTS } from "./hosts-round.ts";

const DEFAULT_INTERVAL_MS = 5000;

const OPTIONS = {
  file: about(
    "The hosts file. Default: the first `.hosts.erlang` in the working, home or Erlang root directory.",
    v.optional(filePath),
  ),
  ...REGISTERED_OPTIONS,
  pollingInterval: about(
    "The time between polls, in milliseconds. libcluster's `infinity` means the default.",
    v.optional(orInfinity(milliseconds(), DEFAULT_INTERVAL_MS), DEFAULT_INTERVAL_MS),
    { aliases: ["timeout"] },
  ),
  hostTimeout: about(
    "How long to wait for each host's epmd, in milliseconds.",
    v.optional(milliseconds(), 5000),
  ),
};

/** Where the hosts file is, and which of the nodes on its hosts to use. */
export type ErlangHostsStrategyOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers every node that epmd lists on the hosts in Erlang's `.hosts.erlang` file, like libcluster's
 * `Cluster.Strategy.ErlangHosts`. The file is read again for each poll.
 */
export const erlangHosts = defineStrategy({
  name: "erlang-hosts",
  options: OPTIONS,
  create({ file, names, pollingInterval: intervalMs, hostTimeout, epmdPort: port }) {
    return pollingStrategy(({ logger, clock }) => {
      const epmd = { timeoutMs: hostTimeout, clock, port };
      const hosts = new HostsRound(logger, (host, signal) =>
        registeredNodes({ ...epmd, host, signal }, host, names),
      );
      return {
        intervalMs,
        wanted: names?.join(", "),
        // Allow enough time for every batch of hosts to time out.
        timeoutMs: hostTimeout * Math.ceil(MAX_HOSTS / PARALLEL_HOSTS) + 15_000,
        async discover(signal) {
          const { path, text } = await readFirst(file === undefined ? hostsFilePaths() : [file]);
          const nodes = await hosts.run(parseHostsFile(text, path), signal);
          const { failedHosts } = hosts;
          return { nodes, ...(failedHosts.length > 0 && { failedHosts }) };
        },
      };
    });
  },
});
