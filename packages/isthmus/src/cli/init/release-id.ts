// On Fly.io and similar platforms, a node's name ends in the ID of its release, as in `shop-01JB2Q7M...`. A
// file with that name would work only until the next deployment.

/** A ULID, or a commit's hash. */
const RELEASE_ID = /(?<=.[-_])(?:\d+[A-Z][\dA-Z]+|(?=[a-f]*\d)[\da-f]{7,})$/;

/** Replaces a release's ID with `*`, in the part of a node name before the `@`. */
export function forAnyRelease(basename: string): string {
  return basename.replace(RELEASE_ID, "*");
}
