// npm puts a shell between itself and a script of package.json.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readManifest } from "../../../../scripts/lib/manifest.mjs";
import { root } from "../../../../scripts/lib/root.mjs";

const SCRIPT = `import { writeFileSync } from "node:fs";
import { main } from "${new URL("../../../../scripts/lib/run.mjs", import.meta.url)}";
await main(() => {
  let beats = 0;
  const timer = setInterval(() => writeFileSync("state", "beat " + ++beats), 50);
  process.on("SIGTERM", () => (clearInterval(timer), writeFileSync("state", "stopped")));
  writeFileSync("pid", String(process.pid));
});`;

/** Runs a command in a project whose shell stays between npm and the script, as Debian's dash does. */
async function start(command: string) {
  const cwd = mkdtempSync(join(tmpdir(), "isthmus-npm-"));
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ scripts: { start: "node script.mjs; true" } }));
  writeFileSync(join(cwd, "script.mjs"), SCRIPT);
  writeFileSync(join(cwd, "state"), "");
  const env = { PATH: process.env["PATH"], HOME: cwd, npm_config_update_notifier: "false" };
  const shell = spawn("sh", ["-c", command], { cwd, env, stdio: ["pipe", "ignore", "ignore"] });
  const read = (name: string): string => readFileSync(join(cwd, name), "utf8");
  onTestFinished(async () => {
    if (read("state") !== "stopped") process.kill(Number(read("pid")), "SIGTERM");
    await expect.poll(() => read("state")).toBe("stopped");
    rmSync(cwd, { recursive: true, force: true, maxRetries: 3 });
  });
  await expect.poll(() => read("state")).toContain("beat");
  return { shell, state: () => read("state") };
}

it("every script starts with a program that cmd.exe can find", () => {
  for (const script of Object.values(readManifest(root).scripts))
    expect(script).toMatch(/^(node|tsc|biome|vitest) /);
});

it("a script stops when npm gets SIGTERM", async () => {
  const { shell, state } = await start("exec npm start");
  shell.kill("SIGTERM");
  await expect.poll(state).toBe("stopped");
});

it.each(["npm start", "node script.mjs"])(
  "nohup %s outlives its shell",
  { tags: ["long"] },
  async (command) => {
    const { shell, state } = await start(`nohup ${command} & read line`);
    shell.stdin.end();
    await once(shell, "exit");
    const beats = (): number => Number(state().split(" ")[1] ?? 0);
    const before = beats();
    await expect.poll(beats).toBeGreaterThan(before + 10);
  },
);
