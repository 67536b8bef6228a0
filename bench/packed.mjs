// The benchmarks measure what users install. A checkout loads hundreds of modules where a package loads a few
// bundles, so it starts more slowly and needs more memory.
import { existsSync, mkdtempSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";

/**
 * Writes the package `isthmus` of a built checkout into `folder`, as `npm run pack` would, and returns the
 * package's folder. `checkout` may also be the folder of an installed `isthmus`, which is used as it is.
 */
export async function pack(checkout, folder) {
  if (existsSync(join(checkout, "bin/isthmus.js"))) return resolve(checkout);
  const { writePackage } = await import(
    pathToFileURL(resolve(checkout, "scripts/lib/write-package.mjs")).href
  );
  const home = mkdtempSync(join(folder, "packed-"));
  await writePackage({ name: "isthmus", folder: join(home, "isthmus"), alone: true });
  symlinkSync(resolve(checkout, "node_modules"), join(home, "node_modules"));
  return join(home, "isthmus");
}
