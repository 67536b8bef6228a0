import { spawnSync } from "node:child_process";
import { root } from "./root.mjs";
import { StepFailed } from "./run.mjs";

/**
 * Tests to which the release of OTP hardly matters use only one, and this number chooses it. It changes with
 * the commit, so that all releases get their turn. Set `ISTHMUS_ROTATION` to repeat another commit's choice.
 */
export function chooseRotation(): string {
  const given = process.env["ISTHMUS_ROTATION"];
  if (given && !/^\d{1,15}$/.test(given))
    throw new StepFailed(`ISTHMUS_ROTATION must be the whole number that a run has printed, not "${given}".`);
  if (given) return given;

  const commit = spawnSync("git", ["rev-parse", "HEAD"], { cwd: root, encoding: "utf8" }).stdout ?? "";
  return String(Number.parseInt(commit.slice(0, 6), 16) || 0);
}
