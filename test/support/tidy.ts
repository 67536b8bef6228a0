import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const MARK = `ISTHMUS_TEST_FILE=${randomUUID()}`;

/** The running processes that this test file has started. */
export const owned = new Set<{ stop(): Promise<unknown> }>();

/**
 * The environment for child processes. It has no variables that affect Erlang, and has a marker that
 * identifies this test file.
 */
export const ENVIRONMENT: Readonly<Record<string, string>> = Object.fromEntries(
  [...Object.entries(process.env), MARK.split("=") as [string, string]].filter(
    (entry): entry is [string, string] =>
      entry[1] !== undefined && !/^(ERL_|ERLC_|RELEASE_|NODE_)/.test(entry[0]),
  ),
);

/**
 * The processes, with their descendants, that have this file's marker in their environment, as "pid:
 * command". They are found through /proc, so the list is empty on systems other than Linux.
 */
export function marked(): string[] {
  return processIds()
    .filter((pid) => read(`/proc/${pid}/environ`).split("\0").includes(MARK))
    .map((pid) => `${pid}: ${read(`/proc/${pid}/cmdline`).replaceAll("\0", " ").trim()}`);
}

/** Stops the processes of the test file that has ended. @throws if any others are left */
export async function stopOwned(): Promise<void> {
  await Promise.all([...owned].map((process) => process.stop()));
  for (const end = Date.now() + 20_000; marked().length > 0 && Date.now() < end;) await sleep(50);
  const left = marked();
  if (left.length === 0) return;
  for (const line of left) process.kill(Number.parseInt(line, 10), "SIGKILL");
  throw new Error(`These processes were left behind, and were ended now:\n  ${left.join("\n  ")}`);
}

function processIds(): string[] {
  try {
    return readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
