import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { readManifest } from "./manifest.mjs";
import { packageFolders } from "./root.mjs";
import { run, StepFailed } from "./run.mjs";
import { writePackage } from "./write-package.mjs";

/**
 * Packs each compiled package twice: into `folder` as it is published on npm, where it depends on our other packages, and into
 * `folder/alone` with those packages inside, so that it can be installed by itself.
 */
export async function packAll(folder) {
  mkdirSync(join(folder, "alone"), { recursive: true });
  const packed = [];
  for (const source of packageFolders()) {
    const { name } = readManifest(source);
    packed.push({ source, name, ...(await pack(name, folder)) });
    await pack(name, join(folder, "alone"), true);
  }
  return packed;
}

export const tarballName = (name) => `${name.replace(/^@/, "").replace("/", "-")}.tgz`;

async function pack(name, folder, alone = false) {
  const tarball = join(folder, tarballName(name));
  const unpacked = mkdtempSync(join(folder, "unpacked-"));
  const manifest = await writePackage({ name, folder: join(unpacked, "package"), alone });
  const { status, output } = await run("tar", ["-czf", tarball, "package"], { cwd: unpacked, quiet: true });
  if (status !== 0) throw new StepFailed(`${name} cannot be packed:\n${output}`);
  rmSync(unpacked, { recursive: true });
  return { manifest, tarball };
}
