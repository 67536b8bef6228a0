// The real shells confirm the rules of test/documentation/shell-blocks.test.ts, and parse every block.
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { HAZARDS, shellBlocks } from "../support/shell-blocks.ts";

function shell(program: string, args: string[], input: string) {
  // Without a session of its own, an interactive shell would read from our terminal.
  const env = { PATH: process.env["PATH"], HISTFILE: "/dev/null" };
  const result = spawnSync("setsid", ["--wait", program, ...args], { input, env, encoding: "utf8" });
  expect(result.stderr).not.toContain("failed to execute");
  return result;
}

it.each(HAZARDS)("an interactive zsh misreads: $example", ({ example }) => {
  const meant = shell("bash", [], `${example}\n`).stdout;
  expect(meant).not.toBe("");
  expect(shell("zsh", ["-f", "-i"], `${example}\n`).stdout).not.toBe(meant);
});

it("an interactive zsh reads a harmless command as bash does", () => {
  expect(shell("zsh", ["-f", "-i"], "echo 'one # two!'\n").stdout).toBe("one # two!\n");
});

it.each(["bash", "zsh"])("%s parses every block", (program) => {
  for (const { page, commands } of shellBlocks())
    expect(shell(program, ["-n"], commands), `${page}:\n${commands}`).toMatchObject({
      status: 0,
      stderr: "",
    });
});
