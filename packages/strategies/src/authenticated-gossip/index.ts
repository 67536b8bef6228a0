/** @module @isthmus/strategies/authenticated-gossip */
import * as v from "valibot";
import { type CookieBytes, type CookieSource, type CookieUser, USE_COOKIES } from "../cookies.ts";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { GOSSIP_OPTIONS, gossipStrategy } from "../gossip/options.ts";
import type { OptionsInput } from "../options.ts";
import { about, milliseconds, text } from "../schemas.ts";
import { AuthenticatedFormat, type AuthenticatedFormatOptions } from "./format.ts";
import { heartbeatKey } from "./packet.ts";

const NAME = "authenticated-gossip";

const OPTIONS = {
  secret: about(
    "The shared secret from which the key is derived. Use a long random string, because guesses can be tested offline. Default: the cookie. Of a list of cookies, all are accepted and the first is used for sending.",
    v.optional(text),
    { secret: true },
  ),
  maxClockSkew: about(
    "How far the time in a heartbeat may be from this host's clock, in milliseconds.",
    v.optional(milliseconds(1, Number.MAX_SAFE_INTEGER), 30_000),
  ),
  ...GOSSIP_OPTIONS,
};

/** The secret, the allowed difference between clocks, and the network settings of `gossip`. */
export type AuthenticatedGossipOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers nodes that announce themselves by UDP multicast or broadcast, like libcluster's
 * `Cluster.Strategy.AuthenticatedGossip`. It drops forged, changed and replayed heartbeats.
 *
 * Without `secret`, the key comes from the cookie of the topology's `node`, or of the client. `secret` is
 * required with your own `hooks`, with `discoverNodes`, and if the node's cookie is a function.
 */
export const authenticatedGossip = defineStrategy({
  name: NAME,
  options: OPTIONS,
  create(given): CookieUser {
    const { secret, maxClockSkew } = given;
    let cookies: CookieSource = () => [];
    return {
      ...gossipStrategy(NAME, given, () => ({
        format: new AuthenticatedFormat({ ...keysOf(secret, cookies), maxClockSkew }),
      })),
      [USE_COOKIES](source) {
        if (secret === undefined) cookies = required(source);
      },
    };
  },
});

function keysOf(
  secret: string | undefined,
  cookies: CookieSource,
): Pick<AuthenticatedFormatOptions, "keys" | "keyAdvice"> {
  const advice = "The packet has another key. If the sender is one of your nodes, give it the same";
  if (secret !== undefined) {
    const keys = [heartbeatKey(secret)];
    return { keys: () => keys, keyAdvice: `${advice} secret.` };
  }

  const current = required(cookies);
  return {
    // A reload can replace the cookies while the strategy runs.
    keys: () => current().map((cookie) => heartbeatKey(cookieText(cookie))),
    keyAdvice: `${advice} cookie and no secret, or set the same secret on all nodes.`,
  };
}

function required(cookies: CookieSource): CookieSource {
  if (cookies().length > 0) return cookies;
  const message = `${NAME} has no cookie from which to derive its key. Set secret to the nodes' secret, or to their cookie if they have no secret.`;
  throw optionInvalid(NAME, "secret", message);
}

/** The handshake hashes a cookie as Latin-1, but libcluster derives the key from its UTF-8 text. */
function cookieText(cookie: CookieBytes): string {
  let text = "";
  cookie.addTo({ update: (bytes) => (text += bytes.toString("latin1")) });
  return text;
}
