// `prepare` in package.json: builds the folder `package`, which is what a git URL of this repository
// installs. A package manager runs it after installing the dependencies, either in its own copy of the
// repository or in a clone. That copy may lie below a folder called node_modules, where Node.js refuses to
// strip types, so this script must not import a TypeScript file, directly or not.
import { existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { build } from "./lib/ensure-workspace.mjs";
import { readManifest } from "./lib/manifest.mjs";
import { packageFolders, root } from "./lib/root.mjs";
import { main, StepFailed } from "./lib/run.mjs";
import { writePackage } from "./lib/write-package.mjs";

await main(async () => {
  // Only pnpm links the workspace's packages, so do that for the other package managers.
  mkdirSync(join(root, "node_modules", "@isthmus"), { recursive: true });
  for (const folder of packageFolders()) {
    const link = join(root, "node_modules", readManifest(folder).name);
    if (!existsSync(link)) symlinkSync(folder, link, "junction");
  }
  if (!(await build())) throw new StepFailed("The packages do not compile.");
  const folder = join(root, "package");
  rmSync(folder, { recursive: true, force: true });
  // Yarn 1 drops every folder called node_modules when it packs a git dependency.
  await writePackage({ name: "isthmus", folder, alone: true, declarations: "included" });
  return 0;
});
