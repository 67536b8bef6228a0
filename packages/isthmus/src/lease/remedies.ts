import type { Remedies } from "@isthmus/strategies/internal";

/**
 * The advice in the errors of a lease's HTTP requests. A lease uses the HTTP client of the discovery
 * strategies, but needs its own advice, because the default names options that a lease does not have.
 */
export function leaseRemedies(clientCertificate: string): Remedies {
  return {
    untrustedServer: "Set ca to the CA's certificate.",
    otherHost: "Use the certificate's host name in url.",
    clientCertificate,
    throttled:
      "If this happens often, give the lease a longer time to live, so that it is renewed less often.",
  };
}
