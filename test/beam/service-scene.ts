import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands, command, type Started, start } from "../support/bridge-command.ts";
import { startElixirBeam } from "../support/elixir-beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { type OtpRelease, requireOtp } from "../support/peers.ts";
import { buildReleasedClient, buildReleasedCommand, releasedSources } from "../support/released-command.ts";
import { root } from "./tools.ts";

const erlangSources = (home: string): string[] => globSync(join(home, "beam/src/*.erl"));
const ELIXIR_SOURCES = ["beam/lib/isthmus/pool.ex", "beam/lib/isthmus/drain.ex"];

export type Release = "today" | "previous";

/**
 * Nodes with the helpers and `service_probe`, and bridges of today's and the previous release. All of them
 * end with the test.
 */
export class ServiceScene {
  readonly files = new BridgeCommands();
  readonly journal = this.files.write("journal", "");
  readonly epmdPort: number;
  readonly #otp: OtpRelease;
  #released: Promise<string> | undefined;

  private constructor(epmdPort: number, otp: OtpRelease) {
    this.epmdPort = epmdPort;
    this.#otp = otp;
  }

  static async start(otp: OtpRelease = 25): Promise<ServiceScene> {
    const epmd = await startEpmd();
    const scene = new ServiceScene(epmd.port, otp);
    onTestFinished(() => epmd.stop());
    onTestFinished(() => scene.files.stop());

    const sources = [...erlangSources(root), join(root, "test/beam/service_probe.erl")];
    execFileSync(requireOtp(otp).erlc, ["-Werror", "-o", scene.files.folder, ...sources]);
    return scene;
  }

  /** Starts a node of the cluster that its name begins with. `release` is that of its Mix package. */
  async node(
    name: string,
    { hidden = false, hasElixir = name.startsWith("shop"), release = "today" as Release } = {},
  ): Promise<Beam> {
    const home = release === "today" ? root : releasedSources(this.files.folder);
    const modules = release === "today" ? this.files.folder : this.#compile(home);
    const options = {
      name: `${name}@127.0.0.1`,
      cookie: `cookie_of_${name.slice(0, -1)}`,
      epmdPort: this.epmdPort,
      otp: this.#otp,
      hidden,
      args: ["-pa", modules, "-pz", this.files.folder],
      env: { JOURNAL: this.journal },
    };
    const node = hasElixir
      ? await startElixirBeam(
          options,
          ELIXIR_SOURCES.map((path) => join(home, path)),
        )
      : await startBeam(options);
    onTestFinished(() => node.stop());
    return node;
  }

  #compile(home: string): string {
    const modules = join(home, "ebin");
    mkdirSync(modules, { recursive: true });
    execFileSync(requireOtp(this.#otp).erlc, ["-o", modules, ...erlangSources(home)], { cwd: home });
    return modules;
  }

  /** The entry of a cluster with `count` nodes. The bridge `a` has the node `a_shop` in the shop. */
  cluster(id: string, count = 1): object {
    return {
      node: `\${BRIDGE}_${id}@127.0.0.1`,
      cookie: `cookie_of_${id}`,
      listen: { host: "127.0.0.1" },
      epmd: { port: this.epmdPort, register: false },
      discovery: { hosts: Array.from({ length: count }, (_, i) => `${id}${i + 1}@127.0.0.1`) },
    };
  }

  configure(name: string, config: object): string {
    return this.files.write(`${name}.yaml`, JSON.stringify({ pool: {}, ...config }));
  }

  async bridge(name: string, config: object, release: Release = "today"): Promise<Started> {
    if (release !== "today") this.#released ??= buildReleasedCommand(this.files.folder);
    const program = release === "today" ? command : await this.#released!;
    const bridge = start([program, "run", this.configure(name, config)], { BRIDGE: name });
    onTestFinished(() => bridge.kill());

    await expect.poll(() => bridge.output).toContain("isthmus started");
    return bridge;
  }

  /** The ids of the calls that have run. */
  ran(): Set<string> {
    return new Set(readFileSync(this.journal, "utf8").split("\n"));
  }
}

/** The module that a program imports to get a release's client. */
export async function clientOf(release: Release, folder: string): Promise<string> {
  return release === "today" ? join(root, "packages/client/dist/index.js") : buildReleasedClient(folder);
}

/** Waits until `count` bridges serve a function of `service_probe`. */
export async function served(shop: Beam, name: string, count = 1): Promise<void> {
  const listed = `length(isthmus_pool:bridges({function, service_probe, ${name}, 2}))`;
  await expect.poll(() => shop.eval(listed)).toBe(String(count));
}
