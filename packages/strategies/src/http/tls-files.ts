import * as v from "valibot";
import type { OptionsOf } from "../options.ts";
import { about, filePath, text } from "../schemas.ts";
import { requiredFile } from "../text-file.ts";
import type { HttpRequest } from "./http-client.ts";

/** The options for a service that has a private certificate authority or asks for a client certificate. */
export const TLS_OPTIONS = {
  caFile: about(
    "A PEM file with the CA certificates to trust instead of the system's.",
    v.optional(filePath),
  ),
  certFile: about("A PEM file with a client certificate.", v.optional(filePath)),
  keyFile: about("A PEM file with the client certificate's private key.", v.optional(filePath)),
  tlsServerName: about(
    "The name that the server's certificate must have. Default: the host in the URL.",
    v.optional(text),
  ),
};

/** Whether requests to this URL are encrypted, so that {@link TLS_OPTIONS} apply to them. */
export function isHttps(url: string | undefined): boolean {
  return url !== undefined && URL.canParse(url) && new URL(url).protocol === "https:";
}

/**
 * Reads the certificate and key files. Call this for every request, so that renewed certificates are picked
 * up.
 * @throws IsthmusError `DISCOVERY_FAILED`
 */
export async function readTls(
  options: Partial<OptionsOf<typeof TLS_OPTIONS>>,
): Promise<Pick<HttpRequest, "ca" | "cert" | "key" | "servername">> {
  const read = (path: string | undefined) => (path === undefined ? undefined : requiredFile(path));
  return {
    ca: await read(options.caFile),
    cert: await read(options.certFile),
    key: await read(options.keyFile),
    servername: options.tlsServerName,
  };
}
