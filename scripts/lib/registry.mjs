import { run } from "./run.mjs";

/**
 * @param {string} name
 * @param {string} version
 * @returns {Promise<boolean>} whether npm already has this version
 */
export async function isPublished(name, version) {
  const { stdout } = await run("npm", ["view", `${name}@${version}`, "version"], { quiet: true });
  return stdout.trim() === version;
}
