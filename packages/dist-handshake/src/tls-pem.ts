import { pemBlocks, pemCertificates } from "@isthmus/wire/internal";

/** A certificate or key in PEM. */
export type Pem = string | Buffer;

/** A kind of PEM text, as the labels of its blocks name it. */
export type PemKind = "certificate" | "private key" | "DH parameters";

/**
 * Checks that PEM content has a usable certificate, key or parameters. OpenSSL silently skips blocks that it
 * cannot read, and would then trust fewer CAs than the file seems to contain.
 * @returns the problem as a phrase such as "is empty", or undefined if there is no problem
 */
export function pemProblem(pem: Pem, kind: PemKind): string | undefined {
  const text = pem.toString();
  if (text.trim() === "") return "is empty";
  if (pemBlocks(text).length < text.split("-----BEGIN ").length - 1)
    return "is damaged: each -----BEGIN and each -----END marker must be on its own line";
  if (pemBlocks(text, kind.toUpperCase()).length === 0) return `has no ${kind} in PEM format`;
  const damaged = kind === "certificate" ? pemCertificates(text).indexOf(undefined) : -1;
  return damaged < 0 ? undefined : `is damaged: certificate number ${damaged + 1} cannot be read`;
}
