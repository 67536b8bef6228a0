import { groupBy } from "@isthmus/bridge/internal";
import type { OptionPath } from "@isthmus/wire";
import { dateProblem, dayOf, decidingAuthority, type Validity } from "@isthmus/wire/internal";

/** A certificate that the bridge presents to others or a CA that it depends on, and when it is valid. */
export interface OwnCertificate extends Validity {
  /** The configuration key that names the certificate, such as `clusters.shop.tls.certificate`. */
  readonly key: string;
}

/**
 * We warn two weeks before a certificate expires. For a short-lived certificate, we wait until the last fifth
 * of its lifetime.
 */
const SOON_MS = 14 * 86_400_000;

/**
 * Picks the certificate that determines when a PEM file stops working. A chain works only while all its
 * certificates are valid. A CA bundle works while any of its certificates is valid.
 */
export function decidingCertificate(all: readonly Validity[], isChain: boolean): Validity {
  const byEnd = all.toSorted((a, b) => a.to.getTime() - b.to.getTime());
  const isUsable = (one: Validity): boolean => dateProblem(one, Date.now()) === undefined;
  return isChain
    ? (all.find((one) => !isUsable(one)) ?? byEnd[0]!)
    : (byEnd.findLast(isUsable) ?? byEnd.at(-1)!);
}

/**
 * Returns a warning if the certificate is not valid now, or expires soon.
 * @param effect describes what happens while the certificate is not valid
 */
export function expiryWarning(certificate: Validity, effect: string): string | undefined {
  const { from, to } = certificate;
  const problem = dateProblem(certificate, Date.now());
  if (problem !== undefined) return `${problem}, so ${effect}. Renew it.`;
  const left = to.getTime() - Date.now();
  const isSoon = left < SOON_MS && left < (to.getTime() - from.getTime()) / 5;
  return isSoon ? `expires on ${dayOf(to)}. After that, ${effect}. Renew it.` : undefined;
}

/** A certificate file, and the key that names it. */
export interface PemFile {
  readonly path: OptionPath;
  readonly pem: Buffer;
}

/** For each `ca` key, finds the CA whose expiry will end the bridge's connections. */
export function watchedAuthorities(
  authorities: readonly PemFile[],
  certificates: readonly PemFile[],
): (PemFile & Validity)[] {
  const sections = groupBy(authorities, (file) => (file.path.includes("ca") ? [sectionOf(file, "ca")] : []));

  return Array.from(sections, ([section, files]) => {
    // `tls.dial` and `tls.accept` inherit the keys of `tls`.
    const own = certificates.filter((file) => {
      const other = sectionOf(file, "certificate");
      return other.startsWith(section) || section.startsWith(other);
    });
    const { file, from, to } = decidingAuthority(
      files.map(({ pem }) => pem),
      own.map(({ pem }) => pem),
    )!;
    return { ...files[file]!, from, to };
  });
}

function sectionOf({ path }: PemFile, key: string): string {
  return `${path.slice(0, path.lastIndexOf(key)).join("\n")}\n`;
}
