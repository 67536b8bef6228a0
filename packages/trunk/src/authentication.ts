// Checks a site's credentials, and computes the proofs with which two sites show that they know their shared
// secret.

import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import { requireShape } from "@isthmus/wire/internal";
import { isName } from "./codec.ts";
import { trunkError } from "./errors.ts";
import { CREDENTIALS_SHAPE } from "./option-shapes.ts";
import type { Resumption } from "./protocol.ts";

/** The minimum length of a secret, in bytes. */
const MIN_SECRET_BYTES = 16;

/** How two sites authenticate each other. At least one of the two methods is required. */
export interface CredentialOptions {
  /**
   * A random secret of at least 16 bytes that both sites share. The secret is never sent. Each side only
   * proves that it knows the secret.
   */
  readonly secret?: string | Buffer | undefined;
  /** Whether the remote site must present a TLS certificate that contains its site name. @default false */
  readonly certificate?: boolean | undefined;
}

/** {@link CredentialOptions} after validation. */
export interface Credentials {
  readonly secret: Buffer | undefined;
  readonly certificate: boolean;
}

/** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
export function credentials(given: CredentialOptions): Credentials {
  const options = requireShape(given, CREDENTIALS_SHAPE, "TRUNK_OPTIONS_INVALID");
  const { certificate = false } = options;
  if (options.secret === undefined) {
    if (certificate) return { secret: undefined, certificate };
    throw trunkError("TRUNK_OPTIONS_INVALID", "A trunk needs a secret, or certificates, or both.");
  }
  const secret = Buffer.from(options.secret);
  if (secret.length < MIN_SECRET_BYTES) {
    throw trunkError(
      "TRUNK_OPTIONS_INVALID",
      `The secret of a trunk must be at least ${MIN_SECRET_BYTES} bytes long. Generate one with: openssl rand -base64 32.`,
    );
  }
  return { secret, certificate };
}

/** @throws IsthmusError `TRUNK_OPTIONS_INVALID` if a name is invalid, or if both names are the same */
export function checkSites(site: string, peer: string): void {
  if (isName(site) && isName(peer) && site !== peer) return;
  throw trunkError(
    "TRUNK_OPTIONS_INVALID",
    "A site name must be 1 to 255 bytes long, must not contain control characters, and must differ from the remote site's name.",
    { context: { site, peer } },
  );
}

// Each proof includes the sender's role. Otherwise an attacker could send one side's proof back and pass it
// off as the other side's proof.
const DIALING = "isthmus trunk 2 dialing\0";
const ACCEPTING = "isthmus trunk 2 accepting\0";

/**
 * The raw bytes of both HELLO messages. The proofs are computed over these bytes, so nobody can tamper with
 * the nonces, names, versions or options.
 */
export interface Transcript {
  readonly dialing: Buffer;
  readonly accepting: Buffer;
}

/** The session that the accepting side announces along with its proof. */
export interface SessionState extends Resumption {
  readonly resumed: boolean;
}

/** Computes the dialing side's proof that it knows the secret. The proof is an HMAC-SHA256 of 32 bytes. */
export function dialingProof(secret: Buffer, transcript: Transcript): Buffer {
  return hmac(secret, DIALING, transcript).digest();
}

/**
 * Computes the accepting side's proof that it knows the secret. The proof also covers the session fields of
 * the WELCOME message, so that nobody can tamper with them.
 */
export function acceptingProof(secret: Buffer, transcript: Transcript, session: SessionState): Buffer {
  const acknowledged = Buffer.alloc(8);
  acknowledged.writeBigUInt64BE(BigInt(session.acknowledged));
  return hmac(secret, ACCEPTING, transcript)
    .update(session.session)
    .update(Buffer.of(session.resumed ? 1 : 0))
    .update(acknowledged)
    .digest();
}

/** Compares two proofs in constant time. */
export function sameProof(expected: Buffer, given: Buffer): boolean {
  return expected.length === given.length && timingSafeEqual(expected, given);
}

function hmac(secret: Buffer, role: string, transcript: Transcript): ReturnType<typeof createHmac> {
  // Hashes have a fixed length, so the boundary between the parts is unambiguous.
  return createHmac("sha256", secret)
    .update(role)
    .update(createHash("sha256").update(transcript.dialing).digest())
    .update(createHash("sha256").update(transcript.accepting).digest());
}
