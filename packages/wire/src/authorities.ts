// Node.js trusts only its own list of certificate authorities (CAs), so it refuses a company's CA that every
// other program on the machine accepts. This file adds the system's CAs for connections that have no `ca` of
// their own.

import { readdirSync, readFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import type { SecureContext, SecureContextOptions } from "node:tls";
// A default import would be undefined under Jest, which compiles this file to CommonJS.
import * as tls from "node:tls";
import { pemBlocks } from "./pem.ts";

/** Where Debian, Red Hat, SUSE, Alpine and the BSDs keep their bundle. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const FOLDER = "/etc/ssl/certs";
const HASHED_NAME = /^[0-9a-f]{8}\.\d+$/;
/** Client certificates are renewed, so the contexts of old ones must not pile up. */
const MAX_CONTEXTS = 16;

let authorities: string[] | undefined;
/**
 * Parsing the certificates blocks the event loop for tens of milliseconds, which is too slow for every
 * request.
 */
const contexts = new Map<string, SecureContext>();

/**
 * Returns the TLS options to add to a client's own. Without a `ca`, they trust the system's CAs, Node.js's
 * own list and `NODE_EXTRA_CA_CERTS`, as they were at the first call. With a `ca`, nothing is added.
 */
export function defaultTrust(
  options: Pick<SecureContextOptions, "ca" | "cert" | "key" | "passphrase"> = {},
): { readonly secureContext?: SecureContext } {
  const { ca, cert, key, passphrase } = options;
  if (ca !== undefined) return {};
  authorities ??= readAuthorities();
  const id = [cert, key, passphrase].join("\0");
  const secureContext =
    contexts.get(id) ??
    tls.createSecureContext({ ca: authorities, cert, key, passphrase, minVersion: "TLSv1.2" });
  if (contexts.size >= MAX_CONTEXTS) contexts.clear();
  contexts.set(id, secureContext);
  return { secureContext };
}

/** As in OpenSSL, `SSL_CERT_FILE` replaces the system's bundle, and `SSL_CERT_DIR` its folder. */
function readAuthorities(): string[] {
  const { SSL_CERT_FILE: bundle, SSL_CERT_DIR: folders, NODE_EXTRA_CA_CERTS: extra } = process.env;
  const files = [
    ...(extra ? [extra] : []),
    ...(bundle ? [bundle] : BUNDLES),
    ...(folders || FOLDER)
      .split(delimiter)
      .flatMap((folder) => orNothing(() => trustedFiles(folder, readdirSync(folder)))),
  ];
  const all = [
    ...tls.getCACertificates("default"),
    // On Linux, this list has every file of the system's folder.
    ...(process.platform === "linux" ? [] : orNothing(() => tls.getCACertificates("system"))),
    ...files.flatMap((file) => orNothing(() => certificatesOf(file))),
  ];
  return [...new Map(all.map((pem) => [pem.replace(/\s/g, ""), pem])).values()];
}

/**
 * OpenSSL reads only the hashed names in the system's folder, so any other file there may be a retired CA.
 */
export function trustedFiles(folder: string, names: readonly string[]): string[] {
  const trusted = resolve(folder) === FOLDER ? names.filter((name) => HASHED_NAME.test(name)) : names;
  return trusted.map((name) => join(folder, name));
}

/** This leaves out a `TRUSTED CERTIFICATE`, which may be in the file only to be distrusted. */
function certificatesOf(file: string): string[] {
  const blocks = pemBlocks(new TextDecoder().decode(readFileSync(file)));
  return blocks.filter((block) => block.startsWith("-----BEGIN CERTIFICATE-----"));
}

/** Each system has only some of the files. */
function orNothing(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
