import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { printable } from "../../printable.ts";

/** How long a command may take to stop before it is killed. */
const STOP_MS = 3000;

export type Variables = Readonly<Record<string, string>>;

/** Replaces `{node}`, except in an interpolation of Elixir or the shell. */
export function withNode(command: readonly string[], node: string): string[] {
  return command.map((one) => one.replace(/(?<![#$])\{node\}/g, () => node));
}

/** The command after `--`, which runs on our terminal. */
export class RunningCommand {
  /** Resolves with the exit status, as a shell would report it. */
  readonly status: Promise<number>;
  /**
   * The processes of the command's nodes. They are not our children if the command is a script that does not
   * use `exec`.
   */
  readonly nodePids = new Set<number>();
  readonly #child: ChildProcess | undefined;

  constructor([program, ...args]: readonly string[], variables: Variables, detach: () => void) {
    let child: ChildProcess;
    try {
      child = spawn(program!, args, { stdio: "inherit", env: { ...process.env, ...variables } });
    } catch (error) {
      // Node.js throws for a batch file, instead of emitting an error.
      this.status = Promise.resolve(notStarted(program!, error as NodeJS.ErrnoException));
      return;
    }
    this.#child = child;
    // The terminal sends these to the command too, and a BEAM answers Ctrl+C with a menu instead of exiting.
    for (const signal of ["SIGINT", "SIGQUIT"]) process.on(signal, () => undefined);
    process.on("SIGTERM", () => child.kill("SIGTERM"));
    process.on("SIGHUP", () => {
      detach();
      child.kill("SIGHUP");
    });
    this.status = once(child, "exit").then(
      ([code, signal]) => (code as number | null) ?? 128 + constants.signals[signal as NodeJS.Signals],
      (error: NodeJS.ErrnoException) => notStarted(program!, error),
    );
  }

  /** Ends the command. If it leaves the terminal in raw mode, Node.js restores the terminal when it exits. */
  async stop(): Promise<void> {
    const send = (signal: NodeJS.Signals): void => {
      for (const pid of this.nodePids) {
        try {
          process.kill(pid, signal);
        } catch {
          // The node has already ended.
        }
      }
    };
    // A script ends by itself once its node has, and can then clean up.
    if (this.nodePids.size === 0) this.#child?.kill("SIGTERM");
    send("SIGTERM");
    const timer = setTimeout(() => {
      send("SIGKILL");
      this.#child?.kill("SIGKILL");
    }, STOP_MS);
    await this.status;
    clearTimeout(timer);
  }
}

/** Says why a command could not be started, and returns the exit status that a shell would report. */
function notStarted(program: string, { code, message }: NodeJS.ErrnoException): number {
  const isMissing = code === "ENOENT";
  // A batch file is not found without its extension, and Node.js refuses to start it with one.
  if (process.platform === "win32" && (isMissing || code === "EINVAL"))
    say(
      `${program} cannot be run, because it is not an .exe file in PATH. If it is a batch file, as elixir and iex are on Windows, write: -- cmd /c ${program} ...`,
    );
  else say(`${program} cannot be run: ${isMissing ? "there is no such command" : message}.`);
  return isMissing ? 127 : 126;
}

/** Writes to stderr, because stdout belongs to the command. A shell may have put the terminal in raw mode. */
export function say(text: string): void {
  process.stderr.write(`isthmus: ${printable(text)}${process.stderr.isTTY ? "\r" : ""}\n`);
}
