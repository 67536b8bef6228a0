// How `authenticated-gossip` gets the cookie of the node that it discovers for. The cookie is not part of a
// strategy's context, because custom strategies get that context too.

import type { Strategy } from "./strategy.ts";

/** The part of a `Cookie` that gives access to its Latin-1 bytes. */
export interface CookieBytes {
  addTo(hash: { update(bytes: Buffer): unknown }): void;
}

/** Returns the node's current cookies, of which there may be none. */
export type CookieSource = () => readonly CookieBytes[];

/** `@isthmus/client` does not depend on this package, and finds the symbol by its name. */
export const USE_COOKIES = Symbol.for("isthmus.useCookies");

export interface CookieUser extends Strategy {
  /** Called before `start`. @throws IsthmusError `STRATEGY_OPTIONS_INVALID` if a needed cookie is missing */
  [USE_COOKIES](cookies: CookieSource): void;
}

/**
 * Gives the cookies to `strategy` if it uses them.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID` if it needs a cookie and there is none
 */
export function withCookies(strategy: Strategy, cookies: CookieSource = () => []): Strategy {
  (strategy as Partial<CookieUser> | undefined)?.[USE_COOKIES]?.(cookies);
  return strategy;
}
