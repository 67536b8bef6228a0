import type { Remedies } from "@isthmus/strategies/internal";

/**
 * What to do about a failed HTTP request. A lease shares its HTTP client with the discovery strategies, whose
 * advice names options that a lease does not have.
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
