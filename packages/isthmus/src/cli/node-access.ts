// The flags that say how to reach a single node, shared by all the commands that connect to one.
import type { TlsSide } from "@isthmus/dist-handshake";
import { epmdResolver, fixedPortResolver, type NodeResolver } from "@isthmus/epmd-client";
import { IsthmusError } from "@isthmus/wire";
import { readUserFile } from "@isthmus/wire/internal";
import { decodePem } from "../config/named-file.ts";
import { type NodeAccess, userCookie } from "../running-node.ts";

export interface AccessOptions {
  readonly cookieFile?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly epmdPort?: number | undefined;
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsServerName?: string | undefined;
}

/** @throws IsthmusError if the cookie or a TLS file cannot be read */
export function accessOf(
  options: AccessOptions,
  cookie: NodeAccess["cookie"] = userCookie(options.cookieFile),
): NodeAccess {
  const tls = tlsOf(options);
  return { cookie, resolver: resolverOf(options), ...(tls && { tls: { dial: tls, accept: tls } }) };
}

/** Returns a resolver that uses `--port` if it is given, and asks epmd otherwise. */
export function resolverOf({ host, port, epmdPort }: AccessOptions): NodeResolver {
  const resolver =
    port === undefined
      ? epmdResolver(epmdPort === undefined ? {} : { port: epmdPort })
      : fixedPortResolver(port);
  return (name, within) => resolver({ ...name, host: host ?? name.host }, within);
}

/**
 * Reads the files that are given in the `--tls-*` flags.
 * @throws IsthmusError `TLS_OPTIONS_INVALID`
 */
export function tlsOf({ tlsCa, tlsCert, tlsKey, tlsServerName }: AccessOptions): TlsSide | undefined {
  if (tlsCa === undefined) return undefined;
  return {
    ca: readPem("--tls-ca", tlsCa),
    ...(tlsCert !== undefined && { cert: readPem("--tls-cert", tlsCert) }),
    ...(tlsKey !== undefined && { key: readPem("--tls-key", tlsKey, "private key") }),
    ...(tlsServerName !== undefined && { serverName: tlsServerName }),
    // If the node connects back to us, it needs only the cookie and no client certificate.
    failIfNoPeerCert: false,
  };
}

function readPem(flag: string, path: string, kind: "certificate" | "private key" = "certificate"): string {
  const file = readUserFile(path, { maxBytes: 1024 * 1024, allowsPipe: true });
  const pem = "bytes" in file ? decodePem(file.bytes, kind) : file;
  if (typeof pem === "string") return pem;
  throw new IsthmusError("TLS_OPTIONS_INVALID", `The file given to ${flag} ${pem.problem}.`);
}
