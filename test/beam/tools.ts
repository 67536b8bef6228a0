import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFinished } from "vitest";
import { OwnedProcess } from "../support/owned-process.ts";
import { type Otp, pathWith } from "../support/peers.ts";

export const root = fileURLToPath(new URL("../..", import.meta.url));

/** A folder that is removed after the test. */
export function scratch(): string {
  const folder = mkdtempSync(join(tmpdir(), "beam-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Runs a script that must succeed, with the Elixir of `otp`, and returns its output. */
export async function shell(otp: Otp, home: string, script: string, variables = {}): Promise<string> {
  const run = await OwnedProcess.start("shell", "bash", ["-ec", `cd '${home}'\n${script}`], {
    HOME: home,
    LC_ALL: "C.UTF-8",
    PATH: pathWith(otp),
    ERL_FLAGS: "+sbwt none +sbwtdcpu none +sbwtdio none",
    ...variables,
  });
  return run.succeeded();
}

/** Commands that make `~/isthmus` a git repository with the working copy of the Mix package. */
export const REPOSITORY = `mkdir isthmus
git -C '${root}' ls-files -z --cached --others --exclude-standard beam rebar.config | tar -C '${root}' --null -T - -c | tar -x -C isthmus
git -C isthmus init -q -b main && git -C isthmus add . && git -C isthmus -c user.name=test -c user.email=test@example.com commit -qm test`;
