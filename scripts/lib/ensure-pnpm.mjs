import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./root.mjs";
import { run } from "./run.mjs";

let found;

/**
 * Returns the command for the pnpm version that package.json names. That is `pnpm` if the one in PATH has
 * this version. Otherwise `npx` fetches it into npm's cache, so nothing is installed globally.
 * @returns {Promise<string[]>} program and leading arguments
 */
export function ensurePnpm() {
  found ??= find();
  return found;
}

async function find() {
  const { packageManager } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const version = packageManager.replace(/^pnpm@/, "");
  // Ask outside the workspace. Inside it, any pnpm would switch to the version in package.json and report
  // that.
  const inPath = await run("pnpm", ["--version"], { cwd: "/", quiet: true });
  if (inPath.status === 0 && inPath.stdout.trim() === version) return ["pnpm"];
  return ["npx", "--yes", `pnpm@${version}`];
}
