/** @module @isthmus/strategies/local-epmd */
import { ownHost } from "@isthmus/wire/internal";
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import type { OptionsInput } from "../options.ts";
import { pollingStrategy } from "../polling-strategy.ts";
import { about, milliseconds, pollingInterval, text } from "../schemas.ts";
import { REGISTERED_OPTIONS, registeredNodes } from "./registered-nodes.ts";

const OPTIONS = {
  ...REGISTERED_OPTIONS,
  host: about("The host in node names. Default: the host in this node's name.", v.optional(text)),
  epmdHost: about("The address of epmd.", v.optional(text, "127.0.0.1")),
  pollingInterval: pollingInterval(),
  timeout: about("How long to wait for epmd, in milliseconds.", v.optional(milliseconds(), 5000)),
};

/** Which epmd to ask, and which of its nodes to use. */
export type LocalEpmdStrategyOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers every node that this host's epmd lists, including hidden nodes. This corresponds to libcluster's
 * `Cluster.Strategy.LocalEpmd`, except that libcluster asks epmd only once.
 */
export const localEpmd = defineStrategy({
  name: "local-epmd",
  options: OPTIONS,
  create({ names, host, epmdHost, epmdPort: port, pollingInterval: intervalMs, timeout: timeoutMs }) {
    const epmd = { host: epmdHost, timeoutMs, port };
    return pollingStrategy(({ self, clock, assumeHost }) => {
      const nodesHost = host ?? assumeHost?.() ?? ownHost(self);
      return {
        intervalMs,
        wanted: names?.join(", "),
        // Let the epmd client time out first, because its error is more informative.
        timeoutMs: timeoutMs + 1000,
        discover: async (signal) => ({
          nodes: await registeredNodes({ ...epmd, signal, clock }, nodesHost, names),
        }),
      };
    });
  },
});
