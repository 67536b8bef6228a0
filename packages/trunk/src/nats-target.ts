import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { requireShape } from "@isthmus/wire/internal";
import { trunkError } from "./errors.ts";
import { NATS_SHAPE } from "./option-shapes.ts";

/**
 * How to reach NATS. The servers, the login and `tls` are read again for each attempt to connect, so a getter
 * can supply short-lived credentials.
 */
export interface NatsOptions {
  /**
   * The servers of one NATS system, such as `nats://host:4222`. Use `tls://` to require encryption. A
   * `user:password@` or `token@` in an address overrides the options below.
   */
  readonly servers: string | readonly string[];
  readonly token?: string | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  /** PEM certificates and key. If this is set, the connection must be encrypted. */
  readonly tls?: {
    readonly ca?: string;
    readonly cert?: string;
    readonly key?: string;
    /**
     * Start TLS before the server sends its greeting. Servers with `handshake_first` need this.
     * @default false
     */
    readonly handshakeFirst?: boolean;
  };
  /** The prefix of all subjects. @default "isthmus.trunk" */
  readonly prefix?: string | undefined;
}

/** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
export function readNatsOptions<Options extends NatsOptions>(options: Options): Options {
  return requireShape(options, NATS_SHAPE, "TRUNK_OPTIONS_INVALID");
}

/**
 * Builds the NATS client's options for the servers and the login. We parse the URLs ourselves, because the
 * client uses only their host and port.
 * @throws IsthmusError `TRUNK_OPTIONS_INVALID`
 */
export function natsTarget(options: NatsOptions): {
  readonly servers: readonly string[];
  readonly tls?: object;
} {
  const { servers, token, user, password, tls } = readNatsOptions(options);
  const urls = [servers].flat().map(parseServer);
  const logins = new Map(
    urls.map(({ username, password }) => [`${username}:${password}`, { username, password }]),
  );
  logins.delete(":");
  if (logins.size > 1)
    throw invalid(
      "The NATS server addresses contain different logins. Use the same login in every address, or put the login in only one address.",
    );
  const [{ username, password: secret } = { username: "", password: "" }] = logins.values();
  const login =
    username === ""
      ? { ...(token !== undefined && { token }), ...(user !== undefined && { user, pass: password }) }
      : secret === ""
        ? { token: decodeURIComponent(username) }
        : { user: decodeURIComponent(username), pass: decodeURIComponent(secret) };
  const isEncrypted = tls !== undefined || urls.some(({ protocol }) => protocol === "tls:");
  const hosts = urls.map(({ hostname }) => hostname);
  return {
    servers: urls.map(({ host }) => host),
    ...login,
    ...(isEncrypted && { tls: { ...tls, checkServerIdentity: identityCheck(hosts) } }),
  };
}

function parseServer(server: string): URL {
  const text = server.includes("://") ? server : `nats://${server}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^(nats|tls):$/.test(url.protocol) || url.hostname === "")
    throw invalid("The address of a NATS server must be nats://host:port or tls://host:port.");
  try {
    decodeURIComponent(url.username + url.password);
  } catch {
    throw invalid(
      'The login in the address of a NATS server contains an unescaped "%". Write a percent sign as %25.',
    );
  }
  return url;
}

function invalid(message: string): Error {
  return trunkError("TRUNK_OPTIONS_INVALID", message);
}

/**
 * Returns a function that checks a server's certificate. When a server is given by IP address, the NATS
 * client would check the certificate against "localhost", so the function uses the configured addresses
 * instead.
 */
function identityCheck(
  hosts: readonly string[],
): (name: string, certificate: PeerCertificate) => Error | undefined {
  const addresses = hosts.map((host) => host.replace(/^\[(.*)\]$/, "$1")).filter((host) => isIP(host) > 0);
  return (name, certificate) => {
    if (name !== "localhost" || addresses.length === 0) return checkServerIdentity(name, certificate);
    const asked = hosts.includes(name) ? [name, ...addresses] : addresses;
    const wrong = asked.map((host) => checkServerIdentity(host, certificate));
    return wrong.includes(undefined) ? undefined : wrong[0];
  };
}
