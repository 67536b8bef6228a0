/**
 * The parts of the nightly run, each with the paths of its test files. Each part should take at most 80
 * minutes on two cores. A file belongs to the first part that matches, and the last part takes whatever is
 * left, so that no new file can be forgotten.
 */
export const NIGHTLY_PARTS: Readonly<Record<string, RegExp>> = {
  week: /^packages\/bridge\/test\/simulator\/growth\./,
  histories: /^packages\/bridge\/test\/simulator\/(simulator|determinism)\./,
  simulator: /^packages\/bridge\/test\/simulator\//,
  packages: /^(packages|test\/documentation)\//,
  fuzz: /^test\/fuzz\//,
  pods: /^test\/deploy\/pods\./,
  deploy: /^test\/(deploy|releases|runtimes)\//,
  faults: /^test\/(faults|fairness|pool|trunk)\//,
  discovery: /^test\/(discovery|formation|applications|uptime)\//,
  boundary: /^test\/(attacks|interop|streams|strict)\//,
  machines: /^test\/machines\//,
  rest: /^/,
};

/** One more part, which has no files of its own. It repeats the run of a pull request. */
export const PULL_REQUEST_PART = "portable";

export const PART_NAMES = [...Object.keys(NIGHTLY_PARTS), PULL_REQUEST_PART];

/** The part that also installs the packed packages. */
export const PACKING_PART = "deploy";

/** The part that also runs `npm test` with the newest Node.js and OpenSSL. */
export const NEWEST_PART = "machines";

/** @param file the path of a test file, from the root of the repository */
export function nightlyPartOf(file: string): string {
  return Object.keys(NIGHTLY_PARTS).find((name) => NIGHTLY_PARTS[name]!.test(file))!;
}
