import { type Cookie, digest, matchingCookie } from "./cookie.ts";
import type { HandshakeOutcome } from "./handshake.ts";

/**
 * The cookie with which each handshake succeeded. It is not a field of `HandshakeOutcome`, because callers
 * may log that.
 */
export const provenCookies = new WeakMap<HandshakeOutcome, Cookie>();

/** Whether a handshake was made with a cookie that is not among `cookies`. */
export function isRevoked(outcome: HandshakeOutcome, cookies: readonly Cookie[]): boolean {
  const proven = provenCookies.get(outcome);
  return proven !== undefined && matchingCookie(0, cookies, digest(0, proven)) === undefined;
}
