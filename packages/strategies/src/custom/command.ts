import { type ChildProcess, type ChildProcessByStdio, execFile, spawn } from "node:child_process";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { strategiesError } from "../errors.ts";

/** A command that prints node names. */
export interface Command {
  /** The program and its arguments. With `shell`, it is a single command line. */
  readonly argv: readonly string[];
  /** Whether to run the command line with `/bin/sh`. */
  readonly shell: boolean;
  /** The size limit for the output, in bytes. */
  readonly maxBytes: number;
}

/** How many characters from the end of stderr are shown in an error. */
const MAX_STDERR = 500;
const TRY_IT = "Run it by hand to see why.";

/**
 * Runs a command and returns its output. If `signal` is aborted or the output is too large, the command's
 * process group is killed, or its process tree on Windows.
 * @throws IsthmusError `DISCOVERY_FAILED` if the command cannot be started, exits with a non-zero status or
 * prints too much. If `signal` is aborted, its reason is thrown instead.
 */
export async function runCommand(command: Command, signal: AbortSignal): Promise<string> {
  signal.throwIfAborted();
  const { argv, shell, maxBytes } = command;
  const [program, ...args] = shell ? ["/bin/sh", "-c", ...argv] : argv;
  const child = start(program!, args, shell);
  const chunks: Buffer[] = [];
  let length = 0;
  let stderr = "";
  let problem: string | undefined;
  const abort = (): void => killGroup(child);
  signal.addEventListener("abort", abort, { once: true });
  child.stdout.on("data", (chunk: Buffer) => {
    length += chunk.length;
    if (length <= maxBytes) chunks.push(chunk);
    else if (problem === undefined) {
      problem = `printed more than ${maxBytes} bytes`;
      killGroup(child);
    }
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-MAX_STDERR);
  });
  try {
    const [status, killedBy] = await exited(child);
    signal.throwIfAborted();
    if (problem === undefined && status !== 0) problem = `exited with ${killedBy ?? `status ${status}`}`;
  } catch (cause) {
    if (signal.aborted) throw signal.reason;
    throw notStarted(program!, shell, cause);
  } finally {
    signal.removeEventListener("abort", abort);
  }
  if (problem !== undefined) {
    const output = stderr.trim();
    throw failed(program!, problem, output === "" ? TRY_IT : `Its error output: ${output}`);
  }
  return new TextDecoder().decode(Buffer.concat(chunks, length));
}

function start(
  program: string,
  args: string[],
  shell: boolean,
): ChildProcessByStdio<null, Readable, Readable> {
  // Windows has no process groups, and would give a detached command a console window of its own.
  const detached = process.platform !== "win32";
  try {
    return spawn(program, args, { stdio: ["ignore", "pipe", "pipe"], detached, windowsHide: true });
  } catch (cause) {
    // Node.js throws for a batch file, instead of emitting an error.
    throw notStarted(program, shell, cause);
  }
}

/** Resolves when the process has exited and its output is complete. */
function exited(child: ChildProcess): Promise<[number | null, NodeJS.Signals | null]> {
  return new Promise((resolve, reject) => {
    child.once("error", reject).once("close", (status, signal) => resolve([status, signal]));
  });
}

function killGroup(child: ChildProcess): void {
  try {
    if (process.platform === "win32") killTree(child);
    else if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
  // Close the pipes, because a child that has left the process group survives the kill and could keep them
  // open.
  child.stdout?.destroy();
  child.stderr?.destroy();
}

/** Ends a command on Windows. Killing only the `cmd` of `cmd /c` would leave its programs running. */
function killTree(child: ChildProcess): void {
  // Once the command has exited, its pid may belong to another process.
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const taskkill = join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", "taskkill.exe");
  // taskkill finds the descendants through their parent, so it goes first.
  execFile(taskkill, ["/F", "/T", "/PID", `${child.pid}`], { windowsHide: true }, () =>
    child.kill("SIGKILL"),
  );
}

function notStarted(program: string, shell: boolean, cause: unknown): Error {
  const { code } = cause as NodeJS.ErrnoException;
  const what = `cannot be started (${code})`;
  if (process.platform !== "win32" || (code !== "ENOENT" && code !== "EINVAL"))
    return failed(program, what, TRY_IT, cause);
  const todo = shell
    ? "On Windows, shell: true needs WSL. Without WSL, remove that option, and write the command as a list that starts with cmd and /c."
    : `Check that it is in PATH. If it is a batch file, run it with cmd /c, as in [cmd, /c, ${program}].`;
  return failed(program, what, todo, cause);
}

/** Builds the error for a failed command. It omits the arguments, because they can contain a token. */
function failed(program: string, what: string, todo: string, cause?: unknown): Error {
  const message = `The command ${program} ${what}. ${todo}`;
  return strategiesError("DISCOVERY_FAILED", message, { cause, context: { program } });
}
