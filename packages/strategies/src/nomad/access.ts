// Connects to a Nomad agent. Options that are not set default to the environment variables that Nomad's own
// CLI uses.

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import * as v from "valibot";
import { optionInvalid, strategiesError } from "../errors.ts";
import { httpJson, urlAt } from "../http/http-client.ts";
import { readTls } from "../http/tls-files.ts";
import type { OptionsOf } from "../options.ts";
import { about, filePath, parsed, text } from "../schemas.ts";
import { requiredFile } from "../text-file.ts";

export const ACCESS_OPTIONS = {
  namespace: about("The service's namespace. Default: `NOMAD_NAMESPACE`, or `default`.", v.optional(text)),
  region: about("The service's region. Default: `NOMAD_REGION`, or the agent's region.", v.optional(text)),
  baseUrl: about(
    "The URL of a Nomad agent. Inside a task, use `unix:///secrets/api.sock`. Default: `NOMAD_ADDR`, or `http://127.0.0.1:4646`.",
    v.optional(text),
    { aliases: ["nomad_server_url"] },
  ),
  // An empty string is allowed, because that is the default in libcluster's Nomad strategy.
  token: about(
    "An ACL token with the `read-job` capability. Default: `NOMAD_TOKEN`.",
    v.optional(parsed("a string", (value) => (typeof value === "string" ? value : undefined))),
    { secret: true },
  ),
  caFile: about(
    "A PEM file with the CA certificates to trust instead of the system's. Default: `NOMAD_CACERT`, or the files in `NOMAD_CAPATH`. Without this option, `NOMAD_SKIP_VERIFY=true` turns verification off.",
    v.optional(filePath),
  ),
  certFile: about(
    "A PEM file with a client certificate. Default: `NOMAD_CLIENT_CERT`.",
    v.optional(filePath),
  ),
  keyFile: about(
    "A PEM file with the client certificate's private key. Default: `NOMAD_CLIENT_KEY`.",
    v.optional(filePath),
  ),
  tlsServerName: about(
    "The name that the server's certificate must have. Default: `NOMAD_TLS_SERVER_NAME`, or the host in the URL.",
    v.optional(text),
  ),
};

type Options = OptionsOf<typeof ACCESS_OPTIONS>;
type Get = (path: string, filter: string | undefined, signal: AbortSignal) => Promise<unknown>;

const variable = (name: string): string | undefined => process.env[`NOMAD_${name}`] || undefined;

/** The agent's URL, which may also be that of a Unix socket. */
export function addressOf({ baseUrl }: Options): string {
  return baseUrl ?? variable("ADDR") ?? "http://127.0.0.1:4646";
}

/**
 * Returns a function that sends GET requests to Nomad's API.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function nomadApi(options: Options): Get {
  const { namespace = variable("NAMESPACE"), region = variable("REGION") } = options;
  const address = addressOf(options);
  const socketPath = /^unix:\/\/(\/.+)/.exec(address)?.[1];
  if (socketPath === undefined && !(/^https?:\/\//.test(address) && URL.canParse(address))) {
    const message = "base_url (or NOMAD_ADDR) is not a valid URL. Write a URL such as http://127.0.0.1:4646.";
    throw optionInvalid("nomad", "base_url", message);
  }
  const base = socketPath === undefined ? address : "http://localhost";
  const headers = credentials(options.token || variable("TOKEN"), variable("HTTP_AUTH"));
  return async (path, filter, signal) => {
    const url = urlAt(base, path, { namespace, region, filter });
    const tls = url.protocol === "https:" ? await tlsOf(options) : {};
    return httpJson({ url, socketPath, headers, signal, explains: true, ...tls });
  };
}

/**
 * Builds the authentication headers.
 * @param login `user:password` for a proxy in front of Nomad. If given, the login is sent in the
 * `authorization` header, and the token is sent in `x-nomad-token` instead.
 */
function credentials(token: string | undefined, login: string | undefined): Record<string, string> {
  if (login === undefined) return token ? { authorization: `Bearer ${token}` } : {};
  const basic = Buffer.from(login.includes(":") ? login : `${login}:`).toString("base64");
  return { authorization: `Basic ${basic}`, ...(token && { "x-nomad-token": token }) };
}

async function tlsOf(options: Options) {
  const tls = await readTls({
    caFile: options.caFile ?? variable("CACERT"),
    certFile: options.certFile ?? variable("CLIENT_CERT"),
    keyFile: options.keyFile ?? variable("CLIENT_KEY"),
    tlsServerName: options.tlsServerName ?? variable("TLS_SERVER_NAME"),
  });
  const folder = variable("CAPATH");
  // If `ca_file` is set, the user wants verification, so NOMAD_SKIP_VERIFY must not turn it off.
  const skipsVerification =
    options.caFile === undefined && /^(1|t|true)$/i.test(variable("SKIP_VERIFY") ?? "");
  return {
    ...tls,
    ca: tls.ca ?? (folder && (await certificatesIn(folder))),
    rejectUnauthorized: !skipsVerification,
  };
}

async function certificatesIn(folder: string): Promise<string> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((cause: NodeJS.ErrnoException) => {
    const message = `The folder ${folder} cannot be read (${cause.code}). Correct NOMAD_CAPATH.`;
    throw strategiesError("DISCOVERY_FAILED", message, { cause });
  });
  // Skip hidden entries, because a folder that Kubernetes mounts contains links such as `..data`.
  const files = entries.filter((entry) => !entry.isDirectory() && !entry.name.startsWith("."));
  return (await Promise.all(files.map(({ name }) => requiredFile(join(folder, name))))).join("\n");
}
