import { mkdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { OwnedProcess } from "./owned-process.ts";
import { type OtpRelease, requireOtp } from "./peers.ts";
import { ProbeChannel } from "./probe-channel.ts";

export interface BeamOptions {
  /** Full node name, such as "a1@127.0.0.1". */
  readonly name: string;
  /** If left out, the node reads `.erlang.cookie` from the `HOME` folder that `env` sets. */
  readonly cookie?: string | undefined;
  /** The port of a running epmd on loopback. The node does not start its own. */
  readonly epmdPort: number;
  /** Default: the Erlang/OTP in PATH. */
  readonly otp?: OtpRelease | undefined;
  /** Starts the node with `-hidden`. */
  readonly hidden?: boolean | undefined;
  /** Starts the node with `-sname` instead of `-name`. */
  readonly shortNames?: boolean | undefined;
  /** More arguments for `erl`, such as ["-kernel", "net_ticktime", "4"]. */
  readonly args?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** How long to wait for the node to start. Default: 45 seconds. */
  readonly startTimeoutMs?: number | undefined;
}

/** A real BEAM node, listening for distribution on loopback only. */
export interface Beam {
  readonly node: string;
  /** Its OTP release. */
  readonly release: number;
  readonly pid: number;
  readonly running: boolean;
  /** Everything it printed, up to a mebibyte. */
  readonly output: string;
  /** Resolves when the node has exited, for any reason. */
  readonly exited: Promise<unknown>;
  /**
   * Evaluates Erlang expressions on the node, one call at a time. As in a shell, all calls run in the same
   * process and share their variable bindings. The harness leaves that process's mailbox alone.
   * @param expression "A = 1, B = A + 1"; the final dot may be left out
   * @returns the value of the last expression, formatted on one line with ~0tp
   * @throws EvaluationError if the expression fails or exceeds `timeoutMs` (default 30 seconds). After a
   *   timeout, a new process takes over the bindings.
   */
  eval(expression: string, options?: { readonly timeoutMs?: number | undefined }): Promise<string>;
  /** Freezes the node with SIGSTOP until `resume`. Its connections stay open. */
  pause(): Promise<void>;
  resume(): void;
  /**
   * Stops the node at once and waits for it to exit. Safe to call twice. For an orderly shutdown, use
   * `eval("init:stop()")`.
   */
  stop(): Promise<void>;
  /** Sends SIGKILL and waits for the node to exit. */
  kill(): Promise<void>;
}

/** Thrown when an expression fails, times out, or its node goes down. */
export class EvaluationError extends Error {
  override readonly name = "EvaluationError";
  /**
   * "class:reason" as in "error:{badmatch,2}", "syntax:...", "evaluator_died:reason", "timeout" or
   * "nodedown".
   */
  readonly reason: string;

  constructor(node: string, expression: string, reason: string, details: string) {
    super(`${node}: ${reason}${details}\n  in: ${expression}`);
    this.reason = reason;
  }
}

/** Starts a node and waits until it can evaluate. @throws with its output if it does not come up */
export async function startBeam(options: BeamOptions): Promise<Beam> {
  const { erl, ebin, release } = requireOtp(options.otp);
  const channel = await ProbeChannel.listen();
  try {
    const env = { ...environment(options), ISTHMUS_PROBE: channel.address, ...options.env };
    const child = await OwnedProcess.start(`node ${options.name}`, erl, commandLine(options, ebin), env);
    child.exited.finally(() => channel.close());
    await started(options, child, channel);
    return new RunningBeam(options.name, release, child, channel);
  } catch (error) {
    channel.close();
    throw error;
  }
}

function commandLine(options: BeamOptions, ebin: string): string[] {
  return [
    "-noinput",
    options.shortNames ? "-sname" : "-name",
    options.name,
    ...(options.cookie === undefined ? [] : ["-setcookie", options.cookie]),
    "-kernel",
    "inet_dist_use_interface",
    "{127,0,0,1}",
    "-start_epmd",
    "false",
    // Turn off busy waiting, because many nodes share a few cores.
    "+sbwt",
    "none",
    "+sbwtdcpu",
    "none",
    "+sbwtdio",
    "none",
    "+pc",
    "unicode",
    ...(options.hidden ? ["-hidden"] : []),
    "-pa",
    ebin,
    "-s",
    "isthmus_probe",
    ...(options.args ?? []),
  ];
}

function environment(options: BeamOptions): Record<string, string> {
  // Use a separate home folder, so that the user's .erlang and .erlang.cookie have no effect.
  const home = fileURLToPath(new URL("../../.test-cache/home", import.meta.url));
  mkdirSync(home, { recursive: true });
  return {
    HOME: home,
    LC_ALL: "C.UTF-8",
    ERL_EPMD_PORT: String(options.epmdPort),
    ERL_EPMD_ADDRESS: "127.0.0.1",
    ERL_CRASH_DUMP_SECONDS: "0",
  };
}

async function started(options: BeamOptions, child: OwnedProcess, channel: ProbeChannel): Promise<void> {
  const timeoutMs = options.startTimeoutMs ?? 45_000;
  const outcome = await within(
    timeoutMs,
    channel.connected.then(() => "up" as const),
    child.exited.then(({ code, signal }) => `ended with ${signal ?? `status ${code}`}` as const),
  );
  if (outcome === "up") return;
  await child.kill();
  const what = outcome === "late" ? `was not up after ${timeoutMs} ms` : outcome;
  throw new Error(`Node ${options.name} ${what}. It printed:\n${child.output}`);
}

async function within<T>(ms: number, ...promises: Promise<T>[]): Promise<T | "late"> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<"late">((resolve) => {
    timer = setTimeout(resolve, ms, "late");
  });
  try {
    return await Promise.race([...promises, late]);
  } finally {
    clearTimeout(timer);
  }
}

class RunningBeam implements Beam {
  readonly node: string;
  readonly release: number;
  readonly #child: OwnedProcess;
  readonly #channel: ProbeChannel;
  #lastEval: Promise<unknown> = Promise.resolve();

  constructor(node: string, release: number, child: OwnedProcess, channel: ProbeChannel) {
    this.node = node;
    this.release = release;
    this.#child = child;
    this.#channel = channel;
  }

  get pid(): number {
    return this.#child.pid;
  }
  get running(): boolean {
    return this.#child.running;
  }
  get output(): string {
    return this.#child.output;
  }
  get exited(): Promise<unknown> {
    return this.#child.exited;
  }

  eval(
    expression: string,
    { timeoutMs = 30_000 }: { readonly timeoutMs?: number | undefined } = {},
  ): Promise<string> {
    const result = this.#lastEval.then(() => this.#evaluate(expression, timeoutMs));
    this.#lastEval = result.catch(() => {});
    return result;
  }

  pause(): Promise<void> {
    return this.#child.pause();
  }

  resume(): void {
    this.#child.resume();
  }

  async stop(): Promise<void> {
    await this.#child.stop();
  }

  async kill(): Promise<void> {
    await this.#child.kill();
  }

  async #evaluate(expression: string, timeoutMs: number): Promise<string> {
    const { outcome, giveUp } = this.#channel.evaluate(expression);
    const settled = await within(
      timeoutMs,
      outcome,
      this.#channel.closed.then(() => "closed" as const),
    );
    if (settled === "closed") {
      throw new EvaluationError(
        this.node,
        expression,
        "nodedown",
        ` (the node has ended)${this.#recentOutput()}`,
      );
    }
    if (settled === "late") {
      giveUp();
      throw new EvaluationError(
        this.node,
        expression,
        "timeout",
        ` after ${timeoutMs} ms${this.#recentOutput()}`,
      );
    }
    if ("value" in settled) return settled.value;
    throw new EvaluationError(this.node, expression, settled.reason, settled.where && ` in ${settled.where}`);
  }

  #recentOutput(): string {
    const text = this.output.slice(-2000).trimEnd();
    return text === "" ? "; it printed nothing" : `; the last that it printed:\n${text}\n`;
  }
}
