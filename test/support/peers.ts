import { dirname, join } from "node:path";
import { describe, expect, inject, type TestContext, test } from "vitest";
import { isNightly } from "./nightly.ts";
import type { Otp, OtpPeer, OtpRelease } from "./otp.ts";

export type { Otp, OtpRelease } from "./otp.ts";

/**
 * Whether tests fail when a program that they need is missing, instead of being skipped. `npm test -- --all`
 * sets this.
 */
export const peersRequired: boolean = process.env["ISTHMUS_REQUIRE_PEERS"] === "1";

/** The Erlang/OTP releases that are installed, oldest first. */
export function otpReleases(): readonly Otp[] {
  return inject("otpPeers").filter((peer): peer is Otp => !("missing" in peer));
}

/**
 * The release that a test gets when it asks for `otp`. Most tests name a release only so that the whole suite
 * covers all of them. So the one in PATH replaces a missing release, unless {@link peersRequired} is set.
 */
export function availableOtp(otp: OtpRelease): OtpRelease {
  return peersRequired || !("missing" in peerOf(otp)) ? otp : 25;
}

/**
 * Returns the installation that {@link availableOtp} chooses.
 * @throws if it is missing, with the reason
 */
export function requireOtp(otp: OtpRelease = 25): Otp {
  const peer = peerOf(availableOtp(otp));
  if ("missing" in peer) throw new Error(peer.missing);
  return peer;
}

/** The `elixir` that belongs to a release. For the release in PATH, it may be in another folder. */
export function elixirOf(release: OtpRelease): string {
  const { otp, erl } = requireOtp(release);
  return otp === 25 ? "elixir" : join(dirname(erl), "elixir");
}

/** Skips a test of what only certain releases do, if it would get other ones. */
export function needsOtp({ skip, task }: TestContext, ...releases: OtpRelease[]): void {
  const missing = releases.filter((otp) => requireOtp(otp).release !== otp);
  if (missing.length === 0 || peersRequired) return;

  // Vitest's report for `npm test` has a test's metadata, but not its note.
  const skipReason = `it needs OTP ${missing.join(" and ")}`;
  Object.assign(task.meta, { skipReason });
  skip(skipReason);
}

/**
 * Applies {@link availableOtp} to the numbers in a table for `each`. A row that would then only repeat
 * another is reported as skipped.
 */
export function availableRows<const Row extends readonly (OtpRelease | string)[]>(
  rows: readonly Row[],
): Row[] {
  const distinct = new Map<string, Row>();
  for (const row of rows) {
    const available = row.map((cell) => (typeof cell === "number" ? availableOtp(cell) : cell));
    if (distinct.has(available.join())) skipRepetition(`the row ${row.join(", ")}`);
    else distinct.set(available.join(), available as unknown as Row);
  }
  return [...distinct.values()];
}

/**
 * Takes the releases, or the rows with releases, on which a test only repeats itself. The nightly run uses
 * all of them. `--all` and a named file use one whose releases are installed, which `ISTHMUS_ROTATION`
 * chooses. A test that needs one release must not be among them.
 */
export function inTurn<const Variant extends OtpRelease | readonly (OtpRelease | string)[]>(
  variants: readonly Variant[],
): readonly Variant[] {
  const rotation = process.env["ISTHMUS_ROTATION"];
  const isInstalled = (cell: OtpRelease | string) => typeof cell === "string" || !("missing" in peerOf(cell));
  const possible = variants.filter((variant) => [variant].flat().every(isInstalled));
  if (rotation === undefined || possible.length === 0) return variants;
  return [possible[Number(rotation) % possible.length]!];
}

export function skipRepetition(title: string): void {
  test.skip(`${title}: it repeats other tests with a release of OTP that is not installed`, () => {});
}

/**
 * Calls `describe` once for each release. A missing release gets one test that gives the reason. That test
 * fails if {@link peersRequired} is set, and is skipped otherwise. It is always skipped for OTP 29, which
 * Debian may not offer.
 */
export function eachOtp(
  title: string,
  body: (otp: Otp) => void,
  releases: readonly OtpRelease[] = defaultReleases(),
): void {
  for (const release of releases) {
    const peer = peerOf(release);
    if (!("missing" in peer)) {
      describe(`${title} on OTP ${peer.release}`, () => body(peer));
    } else if (peersRequired && release !== 29) {
      test(`${title} on OTP ${release}`, () => {
        throw new Error(peer.missing);
      });
    } else {
      test.skip(`${title} on OTP ${release}: ${peer.missing}`, () => {});
    }
  }
}

/**
 * The tests of the handshake, the term format, `pg` and OTP's own modules, and the attacks. Their results
 * depend on the release.
 */
const DEPENDS_ON_RELEASE = /\/(dist-handshake|etf|interop|groups|attacks|policy|applications|support)\//;

/**
 * The full check uses the oldest release and the newest one that is installed, or one release that changes
 * with the commit.
 */
function defaultReleases(): readonly OtpRelease[] {
  if (!DEPENDS_ON_RELEASE.test(expect.getState().testPath ?? "")) return inTurn([25, 27, 29]);
  return isNightly || "missing" in peerOf(29) ? [25, 27, 29] : [25, 29];
}

function peerOf(otp: OtpRelease): OtpPeer {
  return inject("otpPeers").find((peer) => peer.otp === otp)!;
}

/**
 * Returns a PATH that has this OTP release. A folder that is already listed does not move to the front,
 * because `/usr/bin` may also hold an older Node.js.
 */
export function pathWith({ erl }: { readonly erl: string }): string {
  const folders = (process.env["PATH"] ?? "").split(":");
  return (folders.includes(dirname(erl)) ? folders : [dirname(erl), ...folders]).join(":");
}
