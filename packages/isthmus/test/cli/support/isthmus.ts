import { type ChildProcess, spawn } from "node:child_process";
import { command } from "../../../../../test/support/command.ts";
import { freePort } from "../../../../../test/support/free-port.ts";

/** The exit status and output of a finished command. */
export interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A running command. */
export interface Running {
  readonly child: ChildProcess;
  readonly ended: Promise<Outcome>;
  /** Resolves once standard output contains `text`, and rejects if the command exits before that. */
  printed(text: string): Promise<void>;
}

/** Starts the `isthmus` CLI in a child process. */
export function start(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  stdout: "pipe" | number = "pipe",
): Running {
  const { PATH = "", HOME = "" } = process.env;
  const child = spawn(process.execPath, [command, ...args], {
    env: { PATH, HOME, ...env },
    stdio: ["ignore", stdout, "pipe"],
  });
  const output = { stdout: "", stderr: "" };
  const watchers = new Set<() => void>();
  for (const name of ["stdout", "stderr"] as const) {
    child[name]?.setEncoding("utf8").on("data", (text: string) => {
      output[name] += text;
      for (const watcher of watchers) watcher();
    });
  }
  const ended = new Promise<Outcome>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (status) => resolve({ status, ...output }));
  });
  const printed = (text: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const watcher = (): void => {
        if (output.stdout.includes(text)) resolve();
      };
      watchers.add(watcher);
      watcher();
      ended.then(
        ({ status, stderr }) =>
          reject(new Error(`It ended with status ${status} without "${text}": ${stderr}`)),
        reject,
      );
    });
  return { child, ended, printed };
}

/** Runs the `isthmus` CLI and waits for it to exit. */
export function isthmus(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  return start(args, env).ended;
}

/** Ports of 127.0.0.1 that were free a moment ago. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}
