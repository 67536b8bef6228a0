// Publishes the packages that `npm run release` built, with provenance. The `publish` workflow runs it, and arguments such as --dry-run
// are passed on to `npm publish`. npm refuses to publish a version twice, so packages that are already there are skipped. That lets the
// workflow run again after a failure, and after the first version was published by hand.
import { join } from "node:path";
import { readManifest } from "./lib/manifest.mjs";
import { tarballName } from "./lib/pack.mjs";
import { packageFolders, root } from "./lib/root.mjs";
import { main, run, StepFailed } from "./lib/run.mjs";

await main(async () => {
  for (const { name, version } of packageFolders().map(readManifest)) {
    const { stdout } = await run("npm", ["view", `${name}@${version}`, "version"], { quiet: true });
    if (stdout.trim() === version) {
      console.log(`${name}@${version} is already published.`);
      continue;
    }
    const file = join(root, "dist", "release", "npm", tarballName(name));
    const args = ["publish", file, "--provenance", "--access=public", ...process.argv.slice(2)];
    const { status } = await run("npm", args);
    if (status !== 0)
      throw new StepFailed(
        `${name} was not published. A new package must first be published by hand: see CONTRIBUTING.md.`,
      );
  }
  return 0;
});
