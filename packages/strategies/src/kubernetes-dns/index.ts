/** @module @isthmus/strategies/kubernetes-dns */
import { defineStrategy } from "../define-strategy.ts";
import { DNS_OPTIONS, dnsStrategy, domainName, recordTypes } from "../dns/strategy.ts";
import { BASENAME, basenames } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about } from "../schemas.ts";

export type { HostsFunction } from "../dns/hosts.ts";

const OPTIONS = {
  service: about(
    "A headless service, such as `shop-nodes`, or `shop-nodes.orders` in another namespace. A fully qualified name with a trailing dot skips the DNS search list.",
    domainName,
  ),
  applicationName: about(BASENAME, basenames),
  resourceTypes: recordTypes(["a", "aaaa"], ["a"]),
  ...DNS_OPTIONS,
};

/** Names the headless service whose pods run the nodes. */
export type KubernetesDnsOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers a node at every address of a headless Kubernetes service, like libcluster's
 * `Cluster.Strategy.Kubernetes.DNS`.
 */
export const kubernetesDns = defineStrategy({
  name: "kubernetes-dns",
  options: OPTIONS,
  create(options) {
    const { service: name, applicationName: basename, resourceTypes: types } = options;
    return dnsStrategy([{ basename, name, types, search: true, srv: "name" }], options);
  },
});
