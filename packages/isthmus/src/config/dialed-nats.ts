// A site's `connect` replaces the URLs in `trunk.nats.servers`, but those URLs say more than where the
// servers are. They can demand encryption, and they can hold the login.
import type { NatsOptions } from "@isthmus/trunk";

const DEFAULT_PORT = "4222";

/**
 * Returns the options for dialing a site over NATS.
 * @param nats the `trunk.nats` section
 * @param connect the site's NATS URLs
 */
export function dialedNats(nats: NatsOptions | undefined, connect: readonly string[]): NatsOptions {
  if (nats === undefined) return { servers: connect };

  const listed = [nats.servers].flat();
  const hasLoginKeys = (nats.token ?? nats.user) !== undefined;
  const demandsTls = listed.some((url) => url.startsWith("tls://"));
  return {
    ...(demandsTls && { tls: {} }),
    ...nats,
    servers: hasLoginKeys ? connect : withLoginOf(listed, connect),
  };
}

/** Copies the login in `listed` to the URLs in `connect`, unless another server would then get it. */
function withLoginOf(listed: readonly string[], connect: readonly string[]): readonly string[] {
  // Invalid URLs are reported elsewhere.
  if (![...listed, ...connect].every(isReadable)) return connect;

  const servers = listed.map((url) => new URL(url));
  const dialed = connect.map((url) => new URL(url));
  const login = servers.find(({ username }) => username !== "");
  const known = servers.map(addressOf);
  const mayGetLogin = (url: URL): boolean => url.username === "" && known.includes(addressOf(url));
  if (login === undefined || !dialed.every(mayGetLogin)) return connect;
  return dialed.map(({ protocol, host }) => `${protocol}//${login.username}:${login.password}@${host}`);
}

function isReadable(url: string): boolean {
  try {
    const { username, password } = new URL(url);
    decodeURIComponent(username + password);
    return true;
  } catch {
    return false;
  }
}

function addressOf({ hostname, port }: URL): string {
  return `${hostname.toLowerCase()}:${port || DEFAULT_PORT}`;
}
