import { rmSync } from "node:fs";
import { join } from "node:path";
import type { NetworkHost } from "../support/network-namespaces.ts";
import type { OwnedProcess } from "../support/owned-process.ts";
import { type OtpRelease, requireOtp } from "../support/peers.ts";
import { until } from "../support/two-clusters.ts";
import { Checker, sumOf, type Wrong } from "./checker.ts";
import type { Limits } from "./limits.ts";

/**
 * TCP_USER_TIMEOUT, as docs/reference/guarantees.md advises: a BEAM whose socket to a hidden node is full
 * waits until the socket has taken a tick before it looks whether the node is alive.
 */
const userTimeout = ({ tickSeconds }: Limits): string => `[{raw,6,18,<<${tickSeconds * 1_500}:32/native>>}]`;

/** A host with an epmd and a BEAM node `<id>@<address>` that runs `isthmus_checker`. */
export class Member {
  readonly id: string;
  readonly cluster: "a" | "b";
  readonly host: NetworkHost;
  readonly node: string;
  readonly checker: Checker;
  readonly limits: Limits;
  readonly #otp: OtpRelease;
  readonly #folder: string;
  /** What the node had counted before it was killed, and was not read yet. */
  #past: Wrong = sumOf([]);
  #peers: readonly string[] = [];
  #load = "";
  #beam: OwnedProcess | undefined;
  #paused = false;

  /** @param id "a1": also the end of the name under which the other cluster knows the checker */
  constructor(id: string, host: NetworkHost, otp: OtpRelease, folder: string, limits: Limits) {
    this.id = id;
    this.cluster = id.startsWith("a") ? "a" : "b";
    this.host = host;
    this.node = `${id}@${host.address}`;
    this.limits = limits;
    this.#otp = otp;
    this.#folder = folder;
    this.checker = new Checker(join(folder, `${id}.socket`));
  }

  get cookie(): string {
    return `cookie_of_${this.cluster}`;
  }

  /** The checker as the other cluster knows it. */
  get name(): string {
    return `checker_${this.id}`;
  }

  /** Whether it runs and is not paused. */
  get answers(): boolean {
    return this.#beam?.running === true && !this.#paused;
  }

  async startEpmd(): Promise<void> {
    await this.host.start("epmd", requireOtp(this.#otp).epmd, []);
  }

  /** Starts the node, and its load when it had one before. */
  async start(): Promise<void> {
    const { erl, ebin } = requireOtp(this.#otp);
    rmSync(this.checker.path, { force: true });
    const args = [
      "-noinput",
      "-name",
      this.node,
      "-setcookie",
      this.cookie,
      "-start_epmd",
      "false",
      "-kernel",
      "net_ticktime",
      String(this.limits.tickSeconds),
      "net_setuptime",
      String(this.limits.setupSeconds),
      "-kernel",
      "inet_dist_connect_options",
      userTimeout(this.limits),
      "inet_dist_listen_options",
      userTimeout(this.limits),
      "+sbwt",
      "none",
      "+sbwtdcpu",
      "none",
      "+sbwtdio",
      "none",
      "-pa",
      ebin,
      "-s",
      "isthmus_checker",
    ];
    const env = { HOME: this.#folder, ISTHMUS_CHECKER: this.checker.path, ERL_CRASH_DUMP_SECONDS: "0" };
    const beam = await this.host.start(this.id, erl, args, env);
    this.#beam = beam;
    await until(async () => !beam.running || (await this.checker.isUp()), `${this.id} is up`);
    if (!beam.running) throw new Error(`${this.id} has ended. It printed:\n${beam.output}`);
    if (this.#load !== "") await this.checker.start(this.#peers, this.#load);
  }

  async load(peers: readonly string[], load: string): Promise<void> {
    this.#peers = peers;
    this.#load = load;
    await this.checker.start(peers, load);
  }

  /** SIGKILL. What it had counted until then is kept. */
  async kill(): Promise<void> {
    this.#past = sumOf([this.#past, await this.checker.wrong()]);
    await this.#beam!.kill();
  }

  /** SIGSTOP: its connections stay open, and nothing is answered until `resume`. */
  async pause(): Promise<void> {
    this.#paused = true;
    await this.#beam!.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#beam!.resume();
  }

  /** What went wrong since the last time, in all its lives. */
  async wrong(): Promise<Wrong> {
    const { counters, notes } = sumOf([this.#past, await this.checker.wrong()]);
    this.#past = sumOf([]);
    return { counters, notes: notes.map((note) => `${this.id}: ${note}`) };
  }

  /** How often messages were found missing between others. */
  async gaps(): Promise<number> {
    return (await this.checker.report())["gaps"] ?? 0;
  }

  /** How often its senders were notified that messages may be lost. */
  async notices(): Promise<number> {
    return (await this.checker.report())["notices"] ?? 0;
  }
}
