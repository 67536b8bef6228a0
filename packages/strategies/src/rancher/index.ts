/** @module @isthmus/strategies/rancher */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { strategiesError } from "../errors.ts";
import { httpJson } from "../http/http-client.ts";
import { asObject, asText } from "../json.ts";
import { BASENAME, basenames, canonicalAddress, nodeName, nodeNames } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { pollingStrategy } from "../polling-strategy.ts";
import { about, httpUrl, milliseconds, pollingInterval, text } from "../schemas.ts";

const OPTIONS = {
  nodeBasename: about(BASENAME, basenames),
  service: about(
    "The service that runs the nodes, written as `stacks/STACK/services/NAME`. `self/service` is this container's.",
    v.optional(text, "self/service"),
  ),
  baseUrl: about(
    "The URL of the metadata service, including the API version.",
    v.optional(httpUrl(), "http://rancher-metadata/latest"),
  ),
  pollingInterval: pollingInterval(5000, 100),
  timeout: about(
    "How long to wait for the metadata service, in milliseconds.",
    v.optional(milliseconds(1, 14_000), 10_000),
  ),
};

/** Selects the Rancher service whose containers run the nodes. */
export type RancherOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers a node in every container of a Rancher 1.x service, like libcluster's `Cluster.Strategy.Rancher`.
 */
export const rancher = defineStrategy({
  name: "rancher",
  options: OPTIONS,
  create(options) {
    const { nodeBasename, pollingInterval: intervalMs, baseUrl, service, timeout: timeoutMs } = options;
    nodeName(nodeBasename, "127.0.0.1");
    const url = `${baseUrl.replace(/\/+$/, "")}/${service.replace(/^\/+/, "")}`;
    return pollingStrategy(({ compat, logger }) => ({
      intervalMs,
      wanted: compat ? undefined : service,
      async discover(signal) {
        try {
          const hosts = containerHosts(await httpJson({ url, timeoutMs, signal }), url);
          return { nodes: nodeNames(nodeBasename, hosts, logger) };
        } catch (error) {
          if (!compat || signal.aborted) throw error;
          logger.warn({ err: error }, "metadata service failed");
          return { nodes: [] };
        }
      },
    }));
  },
});

/**
 * Returns the first address of each container. A container has no address if it is still starting or uses the
 * host's network.
 */
function containerHosts(body: unknown, url: string): readonly string[] {
  const { containers } = asObject(body);
  if (!Array.isArray(containers)) {
    const message = `${url} does not describe a service with containers. Check base_url and service.`;
    throw strategiesError("HTTP_BODY_INVALID", message, { context: { url } });
  }
  return containers.flatMap((container: unknown) => {
    const { ips } = asObject(container);
    const first = Array.isArray(ips) ? asText(ips[0]) : undefined;
    return first === undefined ? [] : canonicalAddress(first);
  });
}
