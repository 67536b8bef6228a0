import { X509Certificate } from "node:crypto";

/** A certificate or key in PEM. */
export type Pem = string | Buffer;

/** The kinds of PEM content, and the block labels that each kind may have. */
const LABELS = {
  certificate: /^(X509 |TRUSTED )?CERTIFICATE$/,
  "private key": /PRIVATE KEY$/,
  "DH parameters": /DH PARAMETERS$/,
} as const;

/** A kind of PEM text. */
export type PemKind = keyof typeof LABELS;

const BLOCK = /^-----BEGIN ([^\n-]+)-----[ \t]*\r?\n[\s\S]*?^-----END \1-----[ \t]*\r?$/gm;

/**
 * Checks that PEM content has a usable certificate, key or parameters. OpenSSL silently skips blocks that it
 * cannot read, and would then trust fewer CAs than the file seems to contain.
 * @returns the problem as a phrase such as "is empty", or undefined if there is no problem
 */
export function pemProblem(pem: Pem, kind: PemKind): string | undefined {
  const text = Buffer.from(pem).toString("latin1");
  if (text.trim() === "") return "is empty";
  if (text.includes("\0") && /^(\xff\xfe|\xfe\xff|\0?-\0?-)/.test(text))
    return "is in UTF-16. Save it as UTF-8";
  if (text.startsWith("0\x82"))
    return "is in DER or PKCS #12, which are binary formats. Convert it to PEM with openssl";
  if (!text.includes("-----BEGIN ")) return `is not PEM: it has no -----BEGIN ${kind.toUpperCase()}-----`;
  if (/-----\\n/.test(text)) return 'contains the two characters "\\n" instead of real line breaks';
  const blocks = [...text.matchAll(BLOCK)];
  if (blocks.length < text.split("-----BEGIN ").length - 1)
    return "is damaged: each -----BEGIN and each -----END marker must be on its own line";
  const fitting = blocks.filter(([, label]) => LABELS[kind].test(label!));
  if (fitting.length === 0) return `has no ${kind}. It contains a ${blocks[0]![1]!.toLowerCase()}`;
  const damaged = kind === "certificate" ? fitting.findIndex(([block]) => !isCertificate(block)) : -1;
  return damaged < 0 ? undefined : `is damaged: certificate number ${damaged + 1} cannot be read`;
}

function isCertificate(block: string): boolean {
  try {
    new X509Certificate(block);
    return true;
  } catch {
    return false;
  }
}
