import { mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { readManifest } from "./manifest.mjs";
import { packageFolders } from "./root.mjs";
import { run, StepFailed } from "./run.mjs";
import { writePackage } from "./write-package.mjs";

/**
 * Packs each compiled package twice: into `folder` as it is published on npm, where it depends on our other
 * packages, and into `folder/alone` with those packages inside, so that it can be installed by itself.
 */
export async function packAll(folder: string) {
  await pack(join(folder, "alone"), { alone: true });
  return pack(folder, { alone: false });
}

export const tarballName = (name: string): string => `${name.replace(/^@/, "").replace("/", "-")}.tgz`;

async function pack(folder: string, { alone }: { readonly alone: boolean }) {
  // The bundles mention this folder's name, so a random one would make every build different.
  const work = join(folder, "unpacked");
  rmSync(work, { recursive: true, force: true });
  mkdirSync(work, { recursive: true });
  try {
    const packed = [];
    for (const source of packageFolders()) {
      const { name } = readManifest(source);
      const manifest = await writePackage({ name, folder: join(work, name), alone });
      packed.push({ source, name, manifest, tarball: join(folder, tarballName(name)) });
    }
    const args = [
      "pack",
      "--loglevel=error",
      `--pack-destination=${work}`,
      ...packed.map(({ name }) => join(work, name)),
    ];
    const { status, output } = await run("npm", args, { cwd: work, quiet: true });
    if (status !== 0) throw new StepFailed(`npm pack failed:\n${output}`);
    // The manual's commands name the files without a version.
    for (const { name, manifest, tarball } of packed)
      renameSync(join(work, tarballName(`${name}-${manifest.version}`)), tarball);
    return packed;
  } finally {
    rmSync(work, { recursive: true });
  }
}
