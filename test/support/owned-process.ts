import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { causeIn } from "../../scripts/lib/causes.mjs";
import { ENVIRONMENT, owned } from "./tidy.ts";

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const KEPT_OUTPUT = 1 << 20;
const GRACE_MS = 20_000;

/** A child process that is stopped automatically when the test file that started it ends. */
export class OwnedProcess {
  readonly pid: number;
  readonly title: string;
  /** Settles when the process has ended and its output was read. */
  readonly exited: Promise<Exit>;
  readonly #child: ChildProcess;
  #output = "";

  /** @throws if the program cannot be started */
  static async start(
    title: string,
    command: string,
    args: readonly string[],
    environment: Readonly<Record<string, string>>,
  ): Promise<OwnedProcess> {
    const env = { ...ENVIRONMENT, ...environment };
    const child = spawn(command, args, { env, stdio: ["ignore", "pipe", "pipe"] });
    await once(child, "spawn");
    return new OwnedProcess(title, child);
  }

  private constructor(title: string, child: ChildProcess) {
    this.title = title;
    this.pid = child.pid!;
    this.#child = child;
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.setEncoding("utf8");
      stream.on("data", (text: string) => {
        this.#output = (this.#output + text).slice(-KEPT_OUTPUT);
      });
    }
    // a grandchild may hold the pipes open a little longer than the process lives
    const closed = once(child, "close");
    this.exited = once(child, "exit").then(async ([code, signal]: unknown[]) => {
      owned.delete(this);
      await Promise.race([closed, new Promise((resolve) => setTimeout(resolve, 500).unref())]);
      return { code, signal } as Exit;
    });
    owned.add(this);
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The last MiB of the process's stdout and stderr. */
  get output(): string {
    return this.#output;
  }

  /**
   * Waits for the process to exit with the status 0.
   * @returns its output
   * @throws an error whose message starts with the cause, such as the name of a failed ExUnit test
   */
  async succeeded(): Promise<string> {
    const { code, signal } = await this.exited;
    if (code === 0) return this.output;

    const ending = `${this.title} ended with ${signal ?? `status ${code}`}`;
    throw new Error(`${causeIn(this.output)}\n\n${ending}. Its whole output was:\n${this.output}`);
  }

  signal(signal: NodeJS.Signals): void {
    // `process.kill` would throw for a child that has ended, but whose `exit` event is still to come.
    this.#child.kill(signal);
  }

  /**
   * Sends SIGSTOP and waits until all threads have stopped, because some keep running briefly after the
   * signal.
   */
  async pause(): Promise<void> {
    this.signal("SIGSTOP");
    while (this.running && !isStopped(this.pid)) await sleep(1);
  }

  resume(): void {
    this.signal("SIGCONT");
  }

  /** SIGTERM, then SIGKILL if that was not enough. Also ends a process that is stopped by SIGSTOP. */
  async stop(): Promise<Exit> {
    this.signal("SIGTERM");
    this.signal("SIGCONT");
    const timer = setTimeout(() => this.signal("SIGKILL"), GRACE_MS);
    const exit = await this.exited;
    clearTimeout(timer);
    return exit;
  }

  kill(): Promise<Exit> {
    this.signal("SIGKILL");
    return this.exited;
  }
}

// A thread's state is the third field of its stat file, after the name in parentheses.
// Without /proc, we assume that the process has stopped.
function isStopped(pid: number): boolean {
  try {
    return readdirSync(`/proc/${pid}/task`).every((thread) => {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, "utf8");
      return stat.slice(stat.lastIndexOf(")")).startsWith(") T");
    });
  } catch {
    return true;
  }
}
