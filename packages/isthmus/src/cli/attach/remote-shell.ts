// Recognizes the commands that open a remote shell. Such a command needs a terminal and a node name. It also
// has no unsaved work, so it can be ended when its connection is lost. This is a guess, on which production's
// safety does not depend: the laptop's bridge keeps every shell from halting its node.

import { closeSync, openSync, readSync } from "node:fs";
import { delimiter, join, parse } from "node:path";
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

/**
 * Names a shell that has no node name. It would otherwise take a short name, with which it cannot reach the
 * mirrors.
 */
export function withName(
  command: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): readonly string[] {
  const flags = ["ERL_AFLAGS", "ERL_FLAGS", "ERL_ZFLAGS", "ELIXIR_ERL_OPTIONS"].flatMap(
    (name) => env[name]?.split(/\s+/) ?? [],
  );
  const mayHaveName = [...wordsOf(command), ...flags].some((one) =>
    /^--?(s?name|args_file|vm-args)$/.test(one),
  );
  const at = command.findIndex((one) => /^--?remsh$/.test(one));
  // A script may add a name of its own.
  const isDirect = command.slice(0, at).some((one) => /^(iex|erl)$/.test(parse(one).name));
  if (mayHaveName || at < 0 || !isDirect) return command;
  return command.toSpliced(at, 0, command[at]!.replace("remsh", "name"), "me@127.0.0.1");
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

/**
 * Tells `bin/shop remote` from `grep remote`. A path that cannot be read may be relative to another folder.
 */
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
