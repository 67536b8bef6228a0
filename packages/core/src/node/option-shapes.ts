// The options that protect a node, which must not be overlooked because of their spelling.
import type { TlsSide } from "@isthmus/dist-handshake";
import type { ObjectShape, OptionShape } from "@isthmus/wire/internal";

/** Describes the TLS options for dialing or for accepting. */
export const TLS_SIDE_SHAPE: ObjectShape = {
  keys: {
    cert: "any",
    key: "any",
    passphrase: "any",
    ca: "any",
    verify: "any",
    failIfNoPeerCert: "any",
    serverName: "any",
    minVersion: "any",
    maxVersion: "any",
    ciphers: "any",
    honorCipherOrder: "any",
    dhparam: "any",
  } satisfies Record<keyof TlsSide, OptionShape>,
  restricting: ["ca", "minVersion", "ciphers"],
};

/** Describes a node's `tls` option for `checkShape`. */
export const NODE_TLS_SHAPE: ObjectShape = {
  keys: { dial: TLS_SIDE_SHAPE, accept: TLS_SIDE_SHAPE, checkNames: { oneOf: [true, false] } },
  restricting: ["dial", "accept", "checkNames"],
};

export const NODE_SHAPE: ObjectShape = {
  keys: {
    listen: { keys: { host: "any", port: "any" }, restricting: ["host"] },
    allow: "function",
    tls: NODE_TLS_SHAPE,
    limits: {
      keys: { maxFrameBytes: "number", maxBacklogBytes: "number" },
      restricting: ["maxFrameBytes", "maxBacklogBytes"],
    },
    maxPendingHandshakes: "number",
  },
  restricting: ["listen", "allow", "tls", "limits", "maxPendingHandshakes"],
};
