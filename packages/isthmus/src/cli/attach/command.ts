import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { printable } from "../../log.ts";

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
  readonly #child: ChildProcess;

  constructor([program, ...args]: readonly string[], variables: Variables, detach: () => void) {
    const child = spawn(program!, args, { stdio: "inherit", env: { ...process.env, ...variables } });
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
      (error: NodeJS.ErrnoException) => {
        const isMissing = error.code === "ENOENT";
        say(`${program} cannot be run: ${isMissing ? "there is no such command" : error.message}.`);
        return isMissing ? 127 : 126;
      },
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
    if (this.nodePids.size === 0) this.#child.kill("SIGTERM");
    send("SIGTERM");
    const timer = setTimeout(() => {
      send("SIGKILL");
      this.#child.kill("SIGKILL");
    }, STOP_MS);
    await this.status;
    clearTimeout(timer);
  }
}

/** Writes to stderr, because stdout belongs to the command. A shell may have put the terminal in raw mode. */
export function say(text: string): void {
  process.stderr.write(`isthmus: ${printable(text)}${process.stderr.isTTY ? "\r" : ""}\n`);
}
