import { run } from "./run.mjs";

/** @returns whether npm already has this version */
export async function isPublished(name: string, version: string): Promise<boolean> {
  const { stdout } = await run("npm", ["view", `${name}@${version}`, "version"], { quiet: true });
  return stdout.trim() === version;
}
