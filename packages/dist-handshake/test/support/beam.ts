import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EvaluationError, type Beam as Node, startBeam } from "../../../../test/support/beam.ts";
import { type Epmd as Process, startEpmd } from "../../../../test/support/epmd.ts";
import { type Otp, otpReleases } from "../../../../test/support/peers.ts";
import { until } from "../../../../test/support/until.ts";

export { freePort } from "../../../../test/support/epmd.ts";
export { otpReleases as installedOtps };

export function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("The server does not listen.");
  return address.port;
}

/** A real epmd, with helpers that send it requests as Erlang nodes do. */
export class Epmd {
  readonly port: number;
  readonly #process: Process;

  private constructor(process: Process) {
    this.port = process.port;
    this.#process = process;
  }

  static async start(): Promise<Epmd> {
    return new Epmd(await startEpmd());
  }

  /** Looks up a node's port with a PORT2 request. */
  async lookup(name: string): Promise<number> {
    const socket = await tcp(this.port);
    const request = Buffer.from(`\0\0z${name}`, "latin1");
    request.writeUInt16BE(request.length - 2);
    socket.write(request);
    const chunks: Buffer[] = [];
    for await (const chunk of socket) chunks.push(chunk as Buffer);
    const answer = Buffer.concat(chunks);
    if (answer[1] !== 0) throw new Error(`epmd does not know ${name}.`);
    return answer.readUInt16BE(2);
  }

  /** Registers a node with ALIVE2. The registration lasts until the returned socket is destroyed. */
  async register(name: string, port: number, highVersion = 6): Promise<Socket> {
    const socket = await tcp(this.port);
    const request = Buffer.alloc(17 + name.length);
    request.writeUInt16BE(request.length - 2, 0);
    request.writeUInt8(120, 2);
    request.writeUInt16BE(port, 3);
    request.writeUInt8(77, 5);
    request.writeUInt8(0, 6);
    request.writeUInt16BE(highVersion, 7);
    request.writeUInt16BE(5, 9);
    request.writeUInt16BE(name.length, 11);
    request.write(name, 13, "latin1");
    socket.write(request);
    const [answer] = (await once(socket, "data")) as [Buffer];
    if (answer[1] !== 0) throw new Error(`epmd refused the name ${name}.`);
    return socket;
  }

  stop(): Promise<void> {
    return this.#process.stop();
  }
}

/** What a {@link Beam} is started with. */
export interface BeamOptions {
  readonly otp: Otp;
  readonly epmd: Epmd;
  /** The full name, on 127.0.0.1 or localhost. Use `undefined@127.0.0.1` for a dynamic node name. */
  readonly name: string;
  /** The cookie to pass on the command line. If it is not set, `cookieFile` is required. */
  readonly cookie?: string;
  /** Content of `.erlang.cookie` in its home folder. */
  readonly cookieFile?: string;
  readonly args?: readonly string[];
}

/** A real Erlang node. */
export class Beam {
  readonly name: string;
  readonly #node: Node;
  readonly #home: string;

  private constructor(node: Node, home: string) {
    this.name = node.node;
    this.#node = node;
    this.#home = home;
  }

  static async start({ otp, epmd, name, cookie, cookieFile, args }: BeamOptions): Promise<Beam> {
    const home = mkdtempSync(join(tmpdir(), "isthmus-beam-"));
    if (cookieFile !== undefined) writeFileSync(join(home, ".erlang.cookie"), cookieFile, { mode: 0o400 });
    const same = { name, cookie, args, epmdPort: epmd.port, otp: otp.otp, env: { HOME: home } };
    return new Beam(await startBeam({ ...same, shortNames: !name.includes(".") }), home);
  }

  /** Everything that the node has printed, including its log. */
  get output(): string {
    return this.#node.output;
  }

  /** Evaluates Erlang expressions. @returns the value as printed, or the reason of a failure */
  eval(expressions: string): Promise<string> {
    return this.#node.eval(expressions).catch((error) => {
      if (error instanceof EvaluationError) return error.reason;
      throw error;
    });
  }

  /** Waits until the expressions give `value`. */
  until(expressions: string, value: string): Promise<void> {
    return until(async () => (await this.eval(expressions)) === value, `${expressions} gives ${value}`);
  }

  async stop(): Promise<void> {
    await this.#node.stop();
    rmSync(this.#home, { recursive: true, force: true });
  }
}

/** A TCP connection to loopback. */
export function tcp(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("error", reject);
    socket.once("connect", () => {
      socket.removeListener("error", reject);
      socket.on("error", () => undefined);
      resolve(socket);
    });
  });
}
