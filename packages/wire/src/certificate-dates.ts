// When our own TLS files stop working. Peers rarely say why they end a connection, so we have to look
// ourselves.

import type { X509Certificate } from "node:crypto";
import { type Pem, pemCertificates } from "./pem.ts";

/** When a certificate is valid. */
export interface Validity {
  readonly from: Date;
  readonly to: Date;
}

/** Returns the validity period of each certificate in `pem`, starting with the leaf certificate. */
export function validitiesIn(pem: Pem): Validity[] {
  return certificatesIn(pem).map(validityOf);
}

/**
 * Finds the CA whose expiry will end our connections. That is the one which signed `own`, even if its
 * successor is already trusted, or a CA above it that expires sooner. If none signed `own`, or the runtime
 * cannot tell, it is the one that expires last.
 * @param own our certificates, each followed by its chain
 * @returns its validity, and the position of its file in `files`
 */
export function decidingAuthority(
  files: readonly Pem[],
  own: readonly Pem[],
): (Validity & { readonly file: number }) | undefined {
  // A CA can be renewed with the same key, and then its latest certificate counts.
  const latestFirst = files
    .flatMap((pem, file) => certificatesIn(pem).map((ca) => ({ ca, file, ...validityOf(ca) })))
    .sort((one, other) => other.to.getTime() - one.to.getTime());

  const trusted = latestFirst.map(({ ca }) => ca);
  const needed = new Set(own.flatMap((pem) => pathToRoot(certificatesIn(pem), trusted)));

  const deciding = latestFirst.findLast(({ ca }) => needed.has(ca)) ?? latestFirst[0];
  return deciding && { from: deciding.from, to: deciding.to, file: deciding.file };
}

/**
 * Follows the signers from the first certificate of `chain`. Like OpenSSL, this prefers a trusted signer. So
 * a trusted root ends the path, even if the chain also has a copy of it that an older root has signed.
 */
function pathToRoot(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): X509Certificate[] {
  const candidates = [...trusted, ...chain];
  const path = new Set(chain.slice(0, 1));
  try {
    for (const link of path) {
      const signer = candidates.find((one) => link.checkIssued(one) && link.verify(one.publicKey));
      if (signer !== undefined) path.add(signer);
    }
  } catch {
    // `publicKey` throws for a kind of key that OpenSSL does not know.
    return [];
  }
  return [...path];
}

/**
 * Returns why a certificate is not valid at the time `now`, such as "expired on 2026-12-24", or undefined if
 * it is valid.
 */
export function dateProblem({ from, to }: Validity, now: number): string | undefined {
  if (now > to.getTime()) return `expired on ${dayOf(to)}`;
  return now < from.getTime() ? `is not valid before ${dayOf(from)}` : undefined;
}

/** The CAs that we trust, and the certificate that we present. */
export interface OwnTlsFiles {
  readonly ca?: Pem | readonly Pem[] | undefined;
  readonly cert?: Pem | undefined;
}

/** Anybody can make a handshake fail, and parsing a bundle of CAs each time would let them keep us busy. */
const authorities = new WeakMap<OwnTlsFiles, Validity | undefined>();

/** Returns the sentences for a failed connection if our own CA has expired. */
export function expiredAuthorityAdvice(files: OwnTlsFiles): string | undefined {
  if (!authorities.has(files))
    authorities.set(files, decidingAuthority([files.ca ?? []].flat(), [files.cert ?? []].flat()));

  const end = authorities.get(files)?.to;
  if (end === undefined || Date.now() <= end.getTime()) return undefined;
  return `The certificate authority (CA) in our own ca option expired on ${dayOf(end)}. Renew it on both sides, and check the clock of this host.`;
}

/** Formats a date as `2026-12-24`. */
export function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}

/** Like OpenSSL, this skips a block that cannot be read. */
function certificatesIn(pem: Pem): X509Certificate[] {
  return pemCertificates(pem).filter((one) => one !== undefined);
}

function validityOf({ validFromDate, validToDate }: X509Certificate): Validity {
  return { from: validFromDate, to: validToDate };
}
