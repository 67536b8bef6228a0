/** @module @isthmus/strategies/kubernetes-dnssrv */
import { isDomainName } from "@isthmus/epmd-client/internal";
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { DNS_OPTIONS, dnsStrategy, domainName } from "../dns/strategy.ts";
import { optionInvalid } from "../errors.ts";
import { BASENAME, basenames } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, text } from "../schemas.ts";

export type { HostsFunction } from "../dns/hosts.ts";

const OPTIONS = {
  service: about("The short name of a headless service.", domainName),
  namespace: about("The service's namespace.", domainName),
  portName: about("The name of a TCP port of the service.", v.optional(text, "epmd")),
  applicationName: about(BASENAME, basenames),
  clusterDomain: about(
    "The cluster's DNS domain. Default: `CLUSTER_DOMAIN`, or `cluster.local`.",
    v.optional(domainName),
  ),
  ...DNS_OPTIONS,
};

/** Names the headless service of the StatefulSet that runs the nodes. */
export type KubernetesDnssrvOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers a node on every pod of a StatefulSet from its headless service's SRV records, like libcluster's
 * `Cluster.Strategy.Kubernetes.DNSSRV`.
 */
export const kubernetesDnssrv = defineStrategy({
  name: "kubernetes-dnssrv",
  options: OPTIONS,
  create(options) {
    const { service, namespace, applicationName: basename, portName: port } = options;
    const { clusterDomain = process.env["CLUSTER_DOMAIN"] || "cluster.local" } = options;
    const name = `${service}.${namespace}.svc.${clusterDomain}`;
    if (!isDomainName(name)) {
      const message = `${JSON.stringify(name)} is not a valid domain name. Correct service, namespace and cluster_domain.`;
      throw optionInvalid("kubernetes-dnssrv", "service", message);
    }
    return dnsStrategy([{ basename, name, port, types: ["srv"], search: false, srv: "name" }], options);
  },
});
