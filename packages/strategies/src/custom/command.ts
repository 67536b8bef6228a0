import { type ChildProcess, spawn } from "node:child_process";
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

/**
 * Runs a command and returns its output. If `signal` is aborted or the output is too large, the command's
 * process group is killed.
 * @throws IsthmusError `DISCOVERY_FAILED` if the command cannot be started, exits with a non-zero status or
 * prints too much. If `signal` is aborted, its reason is thrown instead.
 */
export async function runCommand(command: Command, signal: AbortSignal): Promise<string> {
  signal.throwIfAborted();
  const { argv, shell, maxBytes } = command;
  const [program, ...args] = shell ? ["/bin/sh", "-c", ...argv] : argv;
  const child = spawn(program!, args, { stdio: ["ignore", "pipe", "pipe"], detached: true });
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
    throw failed(program!, `cannot be started (${(cause as NodeJS.ErrnoException).code})`, "", cause);
  } finally {
    signal.removeEventListener("abort", abort);
  }
  if (problem !== undefined) throw failed(program!, problem, stderr);
  return Buffer.concat(chunks, length).toString("utf8");
}

/** Resolves when the process has exited and its output is complete. */
function exited(child: ChildProcess): Promise<[number | null, NodeJS.Signals | null]> {
  return new Promise((resolve, reject) => {
    child.once("error", reject).once("close", (status, signal) => resolve([status, signal]));
  });
}

function killGroup(child: ChildProcess): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
  } catch {
    // The process has already exited.
  }
  // Close the pipes, because a child that has left the process group survives the kill and could keep them
  // open.
  child.stdout?.destroy();
  child.stderr?.destroy();
}

/** Builds the error for a failed command. It omits the arguments, because they can contain a token. */
function failed(program: string, what: string, stderr: string, cause?: unknown): Error {
  const output = stderr.trim();
  const todo = output === "" ? "Run it by hand to see why." : `Its error output: ${output}`;
  const message = `The command ${program} ${what}. ${todo}`;
  return strategiesError("DISCOVERY_FAILED", message, { cause, context: { program } });
}
