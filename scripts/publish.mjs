// Publishes the packages that `npm run release` built, with provenance. The `publish` workflow runs it, and
// arguments such as --dry-run are passed on to `npm publish`. npm refuses to publish a version twice, so
// packages that are already there are skipped. That lets the workflow run again after a failure.
import { join } from "node:path";
import { readManifest, withDependencies } from "./lib/manifest.mjs";
import { tarballName } from "./lib/pack.ts";
import { isPublished } from "./lib/registry.ts";
import { packageFolders, root } from "./lib/root.mjs";
import { main, run, StepFailed } from "./lib/run.mjs";

await main(async () => {
  // Dependencies go first, so that whatever has been published before a failure can be installed.
  const manifests = packageFolders().map(readManifest);
  manifests.sort((one, other) => withDependencies(one.name).length - withDependencies(other.name).length);
  for (const { name, version } of manifests) {
    if (await isPublished(name, version)) {
      console.log(`${name}@${version} is already published.`);
      continue;
    }
    const file = join(root, "dist", "release", "npm", tarballName(name));
    const args = ["publish", file, "--provenance", "--access=public", ...process.argv.slice(2)];
    const { status } = await run("npm", args);
    if (status !== 0)
      throw new StepFailed(
        `${name} was not published. npm may still be scanning an earlier attempt, or may not trust this workflow. Follow "If npm refuses a package" in docs/contributing/releasing.md.`,
      );
  }
  return 0;
});
