/**
 * Returns advice to append to a connection error if the server's certificate was rejected. Returns an empty
 * string for any other error.
 * @param caOption the option that names the CA certificates to trust
 */
export function certificateAdvice(error: unknown, caOption: string): string {
  const codes = codesOf(error);
  if (isUnknownAuthority(error))
    return ` The server's certificate is not signed by a CA that we trust. For a private CA, set ${caOption} to the CA's certificate.`;
  if (codes.includes("ERR_TLS_CERT_ALTNAME_INVALID"))
    return " Use one of the host names that are listed in the server's certificate.";
  if (codes.includes("CERTIFICATE_REQUIRED")) return " The server requires a client certificate.";
  return "";
}

/** Whether a connection failed because no trusted CA has signed the server's certificate. */
export function isUnknownAuthority(error: unknown): boolean {
  return /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY)/.test(codesOf(error));
}

function codesOf(error: unknown): string {
  // `@nats-io/transport-node` wraps the original Node.js error, so the code may be in `cause`.
  const { code, cause } = (error ?? {}) as { code?: unknown; cause?: { code?: unknown } };
  return `${code} ${cause?.code}`;
}
