import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { BridgeOptions } from "@isthmus/bridge";
import { epmdResolver } from "@isthmus/epmd-client";
import { type Client, connect } from "../../packages/client/src/index.ts";
import { type Beam, startBeam } from "../support/beam.ts";
import { elixir, elixirLibraries } from "../support/elixir-beam.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { root } from "../support/pages.ts";
import { type OtpRelease, requireOtp } from "../support/peers.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { Ends } from "../support/two-bridges.ts";
import { until } from "../support/until.ts";

const QUIET = { debug() {}, info() {}, warn() {}, error() {} };
const ELIXIR_SOURCES = ["beam/lib/isthmus/pool.ex", "beam/lib/isthmus/stream.ex", "test/streams/billing.ex"];
const EXPORTED =
  "hello/0 numbers/1 echo/1 tokens/2 hangs/1 fails/2 chunks/3 transaction/1 charge/1 lazy/1 refuses/0 quiet/0";

export const LONG = { timeoutMs: 60_000 };

/** The route by which a cluster reads billing's streams. */
export function routeFrom(from: string, more = {}) {
  const functions = EXPORTED.split(" ").map((name) => `Billing.Api.${name}`);
  return functions.map((name) => ({ from, to: "billing", function: name, ...more }));
}

/** Elixir nodes with the Mix package's modules, and the bridges and clients that a test adds. */
export class StreamScene {
  readonly ends = new Ends();
  readonly folder = mkdtempSync(join(tmpdir(), "isthmus-streams-"));
  readonly warnings: Record<string, unknown>[] = [];
  epmd!: Epmd;
  #otp: OtpRelease = 25;

  /** @param more further Elixir files to compile */
  async start(otp: OtpRelease = 25, ...more: string[]): Promise<this> {
    this.#otp = otp;
    this.ends.add(this.folder, (folder) => rmSync(folder, { recursive: true, force: true }));
    this.epmd = this.ends.add(await startEpmd(), (epmd) => epmd.stop());

    const { erl, erlc } = requireOtp(otp);
    const sources = readdirSync(join(root, "beam/src")).filter((name) => name.endsWith(".erl"));
    execFileSync(erlc, ["-Werror", "+debug_info", "-o", this.folder, ...sources], {
      cwd: join(root, "beam/src"),
    });
    const env = { ...process.env, PATH: `${dirname(erl)}:${process.env["PATH"]}`, LC_ALL: "C.UTF-8" };
    execFileSync("elixirc", ["-pa", this.folder, "-o", this.folder, ...ELIXIR_SOURCES, ...more], {
      cwd: root,
      env,
    });
    return this;
  }

  /** Starts a node of the cluster that its name begins with. */
  async node(name: string): Promise<Beam> {
    const libraries = elixirLibraries(requireOtp(this.#otp).erl);
    const node = await startBeam({
      name: `${name}@127.0.0.1`,
      cookie: `cookie_of_${name.slice(0, -1)}`,
      epmdPort: this.epmd.port,
      otp: this.#otp,
      args: ["-pa", this.folder, `${libraries}/elixir/ebin`, `${libraries}/logger/ebin`],
    });
    this.ends.add(node, (one) => one.stop());
    await node.eval("{ok, _} = application:ensure_all_started(logger), 'Elixir.Notes':start()", LONG);
    return node;
  }

  /** The place of the bridge `name` in a cluster. */
  cluster(name: string, id: string, more = {}) {
    return {
      node: `${name}_${id}@127.0.0.1`,
      cookie: `cookie_of_${id}`,
      listen: { host: "127.0.0.1" },
      epmd: { host: "127.0.0.1", port: this.epmd.port },
      ...(id === "web" ? { clients: true, untrusted: true } : { hosts: [`${id}1@127.0.0.1`] }),
      ...more,
    };
  }

  async bridge(options: BridgeOptions) {
    const keep = (fields: object, message: string): void => void this.warnings.push({ ...fields, message });
    const logger = { ...QUIET, warn: keep, error: keep };
    return this.ends.add(await startRiskyBridge({ pool: {}, logger, ...options }), (bridge) =>
      bridge.close(),
    );
  }

  async client(node: string, cluster: string): Promise<Client> {
    const resolver = epmdResolver({ port: this.epmd.port });
    const options = { cookie: `cookie_of_${cluster}`, resolver, logger: QUIET };
    const client = this.ends.add(await connect(`${node}@127.0.0.1`, options), (one) => one.close());
    const isServed = async () => (await client.call("Billing.Api", "hello", []).catch(String)) === "hello";
    await until(isServed, "the client gets an answer");
    return client;
  }
}

/** Waits until a bridge serves billing to an Elixir node. */
export async function served(shop: Beam): Promise<void> {
  const hello = "Isthmus.Pool.call!(Billing.Api, :hello, [])";
  await until(async () => (await elixir(shop, hello)) === '"hello"', "a bridge serves billing");
}

/** Reads a stream in Node.js, and halts after `most` values. */
export async function read(stream: AsyncIterable<unknown>, most = Infinity) {
  const values: unknown[] = [];
  try {
    for await (const value of stream) if (values.push(value) >= most) break;
    return { values };
  } catch (error) {
    return { values, error };
  }
}
