// Sorts the certificate errors of Node.js and OpenSSL by their cause. Distribution, HTTP and trunks all use
// this table, and add the names of their own options to the advice.

const CODES = {
  untrusted: [
    "UNABLE_TO_GET_ISSUER_CERT",
    "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
    "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
    "DEPTH_ZERO_SELF_SIGNED_CERT",
    "SELF_SIGNED_CERT_IN_CHAIN",
    "CERT_SIGNATURE_FAILURE",
    "CERT_UNTRUSTED",
    "CERT_REJECTED",
    "CERT_REVOKED",
    "CERT_CHAIN_TOO_LONG",
    "INVALID_CA",
    "PATH_LENGTH_EXCEEDED",
    "ERR_SSL_CERTIFICATE_VERIFY_FAILED",
  ],
  expired: ["CERT_HAS_EXPIRED", "CERT_NOT_YET_VALID"],
  otherHost: ["ERR_TLS_CERT_ALTNAME_INVALID"],
  otherPurpose: ["INVALID_PURPOSE"],
  // Node.js has this code for all of OpenSSL's newer reasons to refuse a certificate.
  unusable: ["UNSPECIFIED"],
  missing: ["ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE"],
  ownRejected: [
    "ALERT_UNKNOWN_CA",
    "ALERT_BAD_CERTIFICATE",
    "ALERT_CERTIFICATE_UNKNOWN",
    "ALERT_CERTIFICATE_EXPIRED",
    "ALERT_CERTIFICATE_REVOKED",
    "ALERT_UNSUPPORTED_CERTIFICATE",
    "ALERT_ACCESS_DENIED",
    "ALERT_DECRYPT_ERROR",
  ],
  ownMissing: ["ALERT_CERTIFICATE_REQUIRED", "ALERT_NO_CERTIFICATE"],
  ownWeak: ["ERR_SSL_EE_KEY_TOO_SMALL", "ERR_SSL_CA_KEY_TOO_SMALL", "ERR_SSL_CA_MD_TOO_WEAK"],
  ownKeyMismatch: ["ERR_OSSL_X509_KEY_VALUES_MISMATCH", "ERR_OSSL_X509_KEY_TYPE_MISMATCH"],
} as const;

/** What is wrong with the peer's certificate, or with ours if the name starts with `own`. */
export type CertificateProblem = keyof typeof CODES | "weak" | "ownUnreadable";

const PROBLEMS: ReadonlyMap<string, CertificateProblem> = new Map(
  Object.entries(CODES).flatMap(([problem, codes]) =>
    codes.map((code) => [code, problem as CertificateProblem] as const),
  ),
);

/** How to replace a certificate that is too weak. */
export const STRONGER_CERTIFICATE =
  "Use an elliptic curve key or an RSA key of at least 2048 bits, and sign with SHA-256.";

/** Returns undefined if the error is not about a certificate. */
export function certificateProblem(error: unknown): CertificateProblem | undefined {
  const { code, message } = (error ?? {}) as { code?: unknown; message?: unknown };
  if (typeof code !== "string") return undefined;

  const problem = PROBLEMS.get(stableCode(code, String(message)));
  if (problem === "unusable" && String(message).includes("too weak")) return "weak";
  return problem ?? (code.startsWith("ERR_OSSL_") ? "ownUnreadable" : undefined);
}

/**
 * Node.js derives its codes from OpenSSL's sentences, and the protocol's name in front of an alert changes
 * between releases. So every alert becomes `ALERT_` and its name. An error that happens during a write has
 * the code `EPROTO`, and names the alert only in its message.
 */
function stableCode(code: string, message: string): string {
  const alert = code === "EPROTO" ? / alert ([a-z ]+):/.exec(message) : /^ERR_SSL_.*?_ALERT_(.+)/.exec(code);
  return alert === null ? code : `ALERT_${alert[1]!.toUpperCase().replaceAll(" ", "_")}`;
}

/** The sentences of advice that name a client's own options. */
export interface CertificateRemedies {
  readonly untrustedServer: string;
  readonly otherHost: string;
  readonly clientCertificate: string;
}

/** Says what a problem means to the client of a server, and what to do. */
export function clientAdvice(problem: CertificateProblem, remedies: CertificateRemedies): string {
  switch (problem) {
    case "untrusted":
      return `The server's certificate is not signed by a trusted CA. ${remedies.untrustedServer}`;
    case "expired":
      return "The server's certificate, or that of its CA, is expired or not valid yet. Renew it, and compare the clocks of both hosts.";
    case "otherHost":
      return `The server's certificate does not match the host in the URL. ${remedies.otherHost}`;
    case "otherPurpose":
      return "The server's certificate is not meant for a server. Its extended key usage must include serverAuth.";
    case "weak":
      return `The server's certificate is too weak for this version of Node.js. ${STRONGER_CERTIFICATE}`;
    case "unusable":
      return `The server's certificate may be too weak, or may have an unknown critical extension. ${STRONGER_CERTIFICATE}`;
    case "missing":
      return "The server has sent no certificate. Give it one.";
    case "ownRejected":
    case "ownMissing":
      return `The server requires a client certificate that it trusts. ${remedies.clientCertificate}`;
    case "ownWeak":
      return `Our certificate is too weak for this version of Node.js. ${STRONGER_CERTIFICATE}`;
    case "ownKeyMismatch":
    case "ownUnreadable":
      return "Check that the certificate and key files are in PEM format, and that the key matches the certificate.";
  }
}
