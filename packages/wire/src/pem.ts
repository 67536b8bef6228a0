// Splits PEM text into its blocks, because Node.js's classes read only the first block of a bundle.
import { X509Certificate } from "node:crypto";

/** A certificate or key in PEM. */
export type Pem = string | Buffer;

const BLOCK = /^-----BEGIN ([^\n-]+)-----[ \t]*\r?\n[\s\S]*?^-----END \1-----[ \t]*\r?$/gm;

/** The blocks whose label, such as `EC PRIVATE KEY`, ends in `label`. */
export function pemBlocks(pem: Pem, label = ""): string[] {
  return [...pem.toString().matchAll(BLOCK)].filter((one) => one[1]!.endsWith(label)).map(([block]) => block);
}

/** The certificates of a chain or bundle, with undefined for each one that is damaged. */
export function pemCertificates(pem: Pem): (X509Certificate | undefined)[] {
  return pemBlocks(pem, "CERTIFICATE").map((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return undefined;
    }
  });
}
