import * as v from "valibot";
import type { OptionsOf } from "../options.ts";
import { about, text } from "../schemas.ts";
import { requiredFile } from "../text-file.ts";
import type { HttpRequest } from "./http-client.ts";

/** The options for a service with certificates of its own. */
export const TLS_OPTIONS = {
  caFile: about("Certificates to trust instead of the system's, PEM.", v.optional(text)),
  certFile: about("A client certificate, PEM.", v.optional(text)),
  keyFile: about("Its key, PEM.", v.optional(text)),
};

/** Reads the files; for each request, because certificates are renewed. @throws IsthmusError `DISCOVERY_FAILED` */
export async function readTls({
  caFile,
  certFile,
  keyFile,
}: OptionsOf<typeof TLS_OPTIONS>): Promise<Pick<HttpRequest, "ca" | "cert" | "key">> {
  const read = (path: string | undefined) => (path === undefined ? undefined : requiredFile(path));
  return { ca: await read(caFile), cert: await read(certFile), key: await read(keyFile) };
}
