import { accessSync, constants, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./epmd.ts";
import { OwnedProcess } from "./owned-process.ts";

/** A NATS user and the subjects that it may use. Subjects can have wildcards. */
export interface NatsUser {
  readonly user: string;
  readonly password: string;
  readonly publish?: readonly string[];
  readonly subscribe?: readonly string[];
}

/** The server's certificate and key, as PEM. With `ca`, clients must present a certificate from that CA. */
export interface NatsTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
}

/** A real nats-server on loopback. */
export interface Nats {
  readonly port: number;
  /** `nats://127.0.0.1:port`. */
  readonly url: string;
  readonly output: string;
  /** Freezes the server until `resume`. Its connections stay open. */
  pause(): Promise<void>;
  resume(): void;
  /** Kills the server. `start` will reuse the same port. Safe to call twice. */
  kill(): Promise<void>;
  /** @param options replace the options with which the server was started */
  start(options?: Options): Promise<void>;
  /** Stops it, and removes its files. */
  stop(): Promise<void>;
}

/** Starts nats-server and waits until it answers. @throws if it is not installed or does not start */
export async function startNats(
  options: {
    readonly token?: string;
    readonly users?: readonly NatsUser[];
    readonly maxPayload?: number;
    readonly tls?: NatsTls;
  } = {},
): Promise<Nats> {
  const server = new RunningNats(requireNats(), await freePort(), options);
  await server.start();
  return server;
}

class RunningNats implements Nats {
  readonly port: number;
  readonly #program: string;
  readonly #folder = mkdtempSync(join(tmpdir(), "isthmus-nats-"));
  readonly #file: string;
  #child: OwnedProcess | undefined;

  constructor(program: string, port: number, options: Options) {
    this.#program = program;
    this.port = port;
    this.#file = join(this.#folder, "nats.conf");
    for (const [name, pem] of Object.entries(options.tls ?? {}))
      writeFileSync(join(this.#folder, name), pem, { mode: 0o600 });
    writeFileSync(this.#file, configuration(options, this.#folder));
  }

  get url(): string {
    return `nats://127.0.0.1:${this.port}`;
  }

  get output(): string {
    return this.#child?.output ?? "";
  }

  async start(options?: Options): Promise<void> {
    if (options !== undefined) writeFileSync(this.#file, configuration(options, this.#folder));
    const args = ["-a", "127.0.0.1", "-p", String(this.port), "-c", this.#file];
    // Retry, because an outgoing connection may be using the port for a moment.
    for (const end = Date.now() + 30_000; ; await sleep(200)) {
      const child = await OwnedProcess.start(`nats-server on port ${this.port}`, this.#program, args, {});
      this.#child = child;
      if (await answers(child, this.port)) return;
      await child.kill();
      if (Date.now() > end) {
        throw new Error(`nats-server did not start on port ${this.port}. It printed:\n${child.output}`);
      }
    }
  }

  async pause(): Promise<void> {
    await this.#child?.pause();
  }

  resume(): void {
    this.#child?.resume();
  }

  async kill(): Promise<void> {
    await this.#child?.kill();
  }

  async stop(): Promise<void> {
    await this.#child?.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

type Options = Parameters<typeof startNats>[0] & object;

function configuration({ token, users, maxPayload, tls }: Options, folder: string): string {
  const list = (subjects: readonly string[]): string =>
    `[${subjects.map((one) => JSON.stringify(one)).join(", ")}]`;
  const user = ({ user: name, password, publish, subscribe }: NatsUser): string =>
    `{ user: ${JSON.stringify(name)}, password: ${JSON.stringify(password)}, permissions: { ${[
      publish && `publish: ${list(publish)}`,
      subscribe && `subscribe: ${list(subscribe)}`,
    ]
      .filter(Boolean)
      .join(", ")} } }`;
  const file = (name: keyof NatsTls): string => `${name}_file: ${JSON.stringify(join(folder, name))}`;
  const verified = tls?.ca === undefined ? [] : [file("ca"), "verify: true"];
  return [
    ...(tls === undefined ? [] : [`tls: { ${[file("cert"), file("key"), ...verified].join(", ")} }`]),
    ...(maxPayload === undefined ? [] : [`max_payload: ${maxPayload}`]),
    ...(token === undefined ? [] : [`authorization: { token: ${JSON.stringify(token)} }`]),
    ...(users === undefined ? [] : [`authorization: { users: [\n${users.map(user).join(",\n")}\n] }`]),
    "",
  ].join("\n");
}

/** The path of nats-server. @throws if it is not installed */
export function requireNats(): string {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/usr/local/sbin"];
  const path = folders
    .map((folder) => join(folder, "nats-server"))
    .find((candidate) => {
      try {
        accessSync(candidate, constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });
  if (path === undefined) throw new Error("nats-server was not found. Install the package nats-server.");
  return path;
}

/** Waits for the INFO greeting, which distinguishes NATS from any other server on the port. */
async function answers(child: OwnedProcess, port: number): Promise<boolean> {
  for (const end = Date.now() + 30_000; child.running && Date.now() < end; await sleep(10)) {
    if (await saysInfo(port)) return child.running;
  }
  return false;
}

function saysInfo(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.setTimeout(1000, () => socket.destroy());
    socket.once("data", (data) => {
      resolve(data.toString("latin1").startsWith("INFO "));
      socket.destroy();
    });
    socket.on("error", () => resolve(false));
    socket.once("close", () => resolve(false));
  });
}
