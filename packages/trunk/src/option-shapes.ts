// The options that protect a trunk, which must not be overlooked because of their spelling.
import type { ObjectShape } from "@isthmus/wire/internal";

const CERTIFICATES = { ca: "any", cert: "any", key: "any", passphrase: "any" } as const;

export const CREDENTIALS_SHAPE: ObjectShape = {
  keys: { secret: "any", certificate: "flag" },
  restricting: ["secret", "certificate"],
};

/** Describes the options of a trunk's listener for `checkShape`. */
export const LISTENER_SHAPE: ObjectShape = {
  keys: {
    host: "string",
    port: "number",
    path: "any",
    tls: { keys: CERTIFICATES, required: ["cert"], restricting: ["ca"] },
    maxConnections: "number",
    logger: "any",
  },
  restricting: ["host", "tls", "maxConnections"],
};

export const WEB_SOCKET_SHAPE: ObjectShape = {
  keys: {
    url: "any",
    tls: { keys: { ...CERTIFICATES, servername: "any", site: "any" }, restricting: ["ca", "site"] },
    proxyCa: "any",
    proxy: "any",
  },
  restricting: ["tls", "proxyCa"],
};

/** Describes the options of a trunk over NATS for `checkShape`. */
export const NATS_SHAPE: ObjectShape = {
  keys: {
    servers: "any",
    token: "any",
    user: "any",
    password: "any",
    tls: { keys: { ...CERTIFICATES, handshakeFirst: "flag" }, restricting: ["ca"] },
    prefix: "any",
    backoff: "any",
    connectInBackground: "any",
    logger: "any",
    clock: "any",
    load: "any",
  },
  restricting: ["tls"],
};
