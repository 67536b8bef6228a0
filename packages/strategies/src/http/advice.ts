// What to tell the user when an HTTP request to a discovery service fails.

/** The sentences that name an option. A lease has other options than a strategy, so it brings its own. */
export interface Remedies {
  readonly untrustedServer: string;
  readonly otherHost: string;
  readonly clientCertificate: string;
  readonly throttled: string;
}

const STRATEGY_REMEDIES: Remedies = {
  untrustedServer:
    "Set ca_file to the CA's certificate. If the strategy has no ca_file option, set NODE_EXTRA_CA_CERTS.",
  otherHost:
    "Use the certificate's host name in the URL, or set tls_server_name if the strategy has that option.",
  clientCertificate:
    "Check cert_file and key_file if the strategy has those options, and that both files can be read.",
  throttled: "If this happens often, raise polling_interval.",
};

/**
 * Returns advice if `reason` is a rate limit error from AWS or Google. These providers report rate limits
 * with status 400, 403 or 503 as well as 429.
 */
export function throttlingAdvice(reason: string): string | undefined {
  const isThrottled = /Throttl|RequestLimitExceeded|RateLimitExceeded|RATE_LIMIT_EXCEEDED|TooManyRequests/i;
  return isThrottled.test(reason) ? throttled(STRATEGY_REMEDIES) : undefined;
}

function throttled(remedies: Remedies): string {
  return `The service is limiting the request rate. ${remedies.throttled}`;
}

/** Advice for a response whose status is not 2xx. */
export function statusAdvice(status: number, body: string, remedies: Remedies = STRATEGY_REMEDIES): string {
  if (status === 429 || throttlingAdvice(body) !== undefined) return throttled(remedies);
  // AWS reports these credential errors with status 400, so check the body.
  if (/AccessDenied|UnrecognizedClient|ExpiredToken|InvalidSignature/.test(body))
    return "Check the credentials and their permissions.";
  if (status === 401 || status === 403) return "Check the token and its permissions.";
  return status >= 500 ? "Check the health of the service." : "Check the URL and the service.";
}

/** Advice for a Node.js error code, if the code is about TLS certificates. */
export function certificateAdvice(code: string, remedies: Remedies = STRATEGY_REMEDIES): string | undefined {
  if (/SELF_SIGNED|^UNABLE_TO_(GET_ISSUER|VERIFY)/.test(code))
    return `The server's certificate is not signed by a trusted CA. ${remedies.untrustedServer}`;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return `The server's certificate does not match the host in the URL. ${remedies.otherHost}`;
  if (/CERTIFICATE_REQUIRED|BAD_CERTIFICATE|UNKNOWN_CA/.test(code))
    return `The server requires a client certificate that it trusts. ${remedies.clientCertificate}`;
  // Node.js has no code of its own for a server's weak key.
  if (code === "UNSPECIFIED" || /_KEY_TOO_SMALL$|_MD_TOO_WEAK$/.test(code))
    return `${code === "UNSPECIFIED" ? "The server's" : "Our"} certificate may be too weak for this version of Node.js. An RSA key needs at least 2048 bits, and the signature needs SHA-256.`;
  if (/^ERR_OSSL_/.test(code))
    return "Check that the certificate and key files are in PEM format, and that the key matches the certificate.";
  return undefined;
}
