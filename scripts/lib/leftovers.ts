import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

/**
 * Kills the processes that have `marker` ("NAME=value") in their environment, after giving them three seconds
 * to exit. It reads /proc, so it finds nothing on systems other than Linux.
 * @returns the pid and command line of each killed process
 */
export async function endLeftovers(marker: string): Promise<string[]> {
  const deadline = Date.now() + 3000;
  while (marked(marker).length > 0 && Date.now() < deadline) await sleep(100);
  return marked(marker).map((pid) => {
    const line = `${pid}: ${read(`/proc/${pid}/cmdline`).replaceAll("\0", " ").slice(0, 200)}`;
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // The process has exited in the meantime.
    }
    return line;
  });
}

function marked(marker: string): number[] {
  let entries: string[];
  try {
    entries = readdirSync("/proc");
  } catch {
    return [];
  }
  const pids = entries.filter((name) => /^\d+$/.test(name)).map(Number);
  return pids.filter(
    (pid) => pid !== process.pid && read(`/proc/${pid}/environ`).split("\0").includes(marker),
  );
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
