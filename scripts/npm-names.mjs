// Prepares npm for the first release of each package. npm accepts a trusted publisher only for a package that
// already exists.
//   node scripts/npm-names.mjs claim    publishes an empty version 0.0.0 of each package that has none
//   node scripts/npm-names.mjs trust    lets the `publish` workflow publish each package
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readManifest } from "./lib/manifest.mjs";
import { isPublished } from "./lib/registry.ts";
import { requireRepository } from "./lib/repository.mjs";
import { packageFolders } from "./lib/root.mjs";
import { main, StepFailed } from "./lib/run.mjs";

const PLACEHOLDER_VERSION = "0.0.0";
const STEPS = { claim, trust };

await main(async () => {
  const [step, ...others] = process.argv.slice(2);
  if (!Object.hasOwn(STEPS, step) || others.length > 0)
    throw new StepFailed("Usage: node scripts/npm-names.mjs claim|trust");
  const repository = requireRepository();
  // One failure does not stop the rest, because npm also refuses to trust a workflow that it already trusts.
  const failed = [];
  for (const manifest of packageFolders().map(readManifest))
    if (!(await STEPS[step](manifest, repository))) failed.push(manifest.name);
  if (failed.length > 0) throw new StepFailed(`npm refused ${failed.join(", ")}. Its reasons are above.`);
  return 0;
});

/** @returns {Promise<boolean>} whether the package now has its placeholder */
async function claim({ name, description, license }, { url }) {
  if (await isPublished(name, PLACEHOLDER_VERSION)) {
    console.log(`${name}@${PLACEHOLDER_VERSION} is already published.`);
    return true;
  }
  const folder = mkdtempSync(join(tmpdir(), "isthmus-placeholder-"));
  try {
    const manifest = { name, version: PLACEHOLDER_VERSION, description, license, homepage: url };
    writeFileSync(join(folder, "package.json"), JSON.stringify(manifest));
    writeFileSync(
      join(folder, "README.md"),
      `This version is empty. The first release follows from ${url}\n`,
    );
    return npm("publish", folder, "--access=public");
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** @returns {boolean} whether npm has accepted the workflow */
function trust({ name }, repository) {
  return npm(
    "trust",
    "github",
    name,
    `--repo=${repository.name}`,
    "--file=publish.yml",
    "--allow-publish",
    "--yes",
  );
}

/**
 * npm needs the terminal to ask for the second factor.
 * @param {...string} args
 * @returns {boolean} whether it succeeded
 */
function npm(...args) {
  return spawnSync("npm", args, { stdio: "inherit" }).status === 0;
}
