import { type CertificateProblem, certificateProblem, clientAdvice } from "@isthmus/wire/internal";

/**
 * Returns advice to append to a connection error that is about a certificate. Returns an empty string for any
 * other error.
 * @param tlsOption the option that has the CA, and our own certificate
 */
export function certificateAdvice(error: unknown, tlsOption: string): string {
  const problem = problemOf(error);
  if (problem === undefined) return "";
  return ` ${clientAdvice(problem, {
    untrustedServer: `For a private CA, set ${tlsOption}.ca to the CA's certificate.`,
    otherHost: "Use one of the host names that are listed in the server's certificate.",
    clientCertificate: `Check the certificate and its key in ${tlsOption}.`,
  })}`;
}

/** Whether a connection failed because no trusted CA has signed the server's certificate. */
export function isUnknownAuthority(error: unknown): boolean {
  return problemOf(error) === "untrusted";
}

function problemOf(error: unknown): CertificateProblem | undefined {
  // `@nats-io/transport-node` wraps the original Node.js error.
  return certificateProblem(error) ?? certificateProblem((error as Error | undefined)?.cause);
}
