import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { root } from "./root.mjs";

/** The folder of one of our packages, by its name on npm. */
export const folderOf = (name) => join(root, "packages", name.replace("@isthmus/", ""));

export function readManifest(folder) {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
}

/** The names of a package and of all our packages that it needs, directly or not. */
export function withDependencies(name, found = []) {
  if (found.includes(name)) return found;
  found.push(name);
  for (const one of Object.keys(readManifest(folderOf(name)).dependencies ?? {}))
    if (one.startsWith("@isthmus/")) withDependencies(one, found);
  return found;
}

/** A package's entry points: the name to import, and the compiled file relative to the package's folder. */
export function entriesOf({ name, exports }) {
  return Object.entries(exports)
    .filter(([, { default: file }]) => file !== undefined && !file.includes("*"))
    .map(([entry, { default: file }]) => ({ name: posix.join(name, entry), file: posix.normalize(file) }));
}

/** Resolves `@isthmus/NAME/ENTRY` to its compiled file in this workspace. */
export function compiledFile(entry) {
  const home = join(root, "packages", entry.split("/")[1]);
  return join(home, entriesOf(readManifest(home)).find(({ name }) => name === entry).file);
}
