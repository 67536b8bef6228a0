/**
 * The version in package.json. The number is repeated here because the standalone binary has no package.json
 * to read.
 */
export function version(): string {
  return "0.14.0";
}
