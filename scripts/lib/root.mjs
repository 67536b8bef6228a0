import { readdirSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";

/** The folder of the workspace. */
export const root = fileURLToPath(new URL("../..", import.meta.url));

/**
 * A path with forward slashes, which imports, URLs and published files need on every system.
 * @param {string} path
 * @returns {string}
 */
export function withSlashes(path) {
  return path.replaceAll(sep, "/");
}

/**
 * Like `relative`, but with forward slashes.
 * @param {string} from
 * @param {string} to
 * @returns {string}
 */
export function pathFrom(from, to) {
  return withSlashes(relative(from, to));
}

/** The folders of the workspace's packages. */
export function packageFolders() {
  const packages = join(root, "packages");
  return readdirSync(packages, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map((entry) => join(packages, entry.name))
    .sort();
}
