// Recognizes the commands that open a remote shell. At the end of its input, a remote IEx shell halts the node that it runs on, so
// such a command must have a terminal. It also has no unsaved work, so it can be ended when its connection is lost.

import { closeSync, openSync, readSync } from "node:fs";
import { delimiter, join } from "node:path";
import { listNames } from "@isthmus/epmd-client";

/** The flags whose argument is itself a command line, as in `sh -c` and `iex --erl`. */
const TAKES_WORDS = /^(-[a-z]*c|--erl)$/;
/** What the scripts of Mix, Distillery and rebar3 releases call their remote shell. */
const RELEASE_COMMANDS = new Set(["remote", "remote_console", "remsh"]);

/** Returns the command's arguments, including those in a command line that it passes on. */
export function wordsOf(command: readonly string[]): string[] {
  return command.flatMap((one, i) =>
    TAKES_WORDS.test(command[i - 1] ?? "") ? one.split(/[\s"';&|()]+/) : one,
  );
}

export function isRemoteShell(command: readonly string[]): boolean {
  const words = wordsOf(command);
  return words.some(
    (word, i) =>
      /^--?remsh$/.test(word) || (i > 0 && RELEASE_COMMANDS.has(word) && mayBeScript(words[i - 1]!)),
  );
}

/** Numbers the shell's own node name if it is in use, so that the same command works in a second terminal. */
export async function withFreeName(command: readonly string[], epmdPort: number): Promise<readonly string[]> {
  const at = command.findIndex((one) => /^--?name$/.test(one)) + 1;
  const [name, host] = command[at]?.split("@") ?? [];
  if (at === 0 || name === undefined || host === undefined) return command;
  const { nodes } = await listNames({ host: "127.0.0.1", port: epmdPort });
  let free = name;
  for (let number = 2; nodes.some((one) => one.name === free); number++) free = `${name}${number}`;
  return command.with(at, `${free}@${host}`);
}

/** Tells `bin/shop remote` from `grep remote`. A path that cannot be read may be relative to another folder. */
function mayBeScript(program: string): boolean {
  if (/[/\\$]/.test(program)) return (startOf(program) ?? "#!") === "#!" || program.endsWith(".bat");
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return (
    folders.map((folder) => startOf(join(folder, program))).find((start) => start !== undefined) === "#!"
  );
}

function startOf(path: string): string | undefined {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const start = Buffer.alloc(2);
    readSync(file, start, 0, 2, 0);
    return start.toString();
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
