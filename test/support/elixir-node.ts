import { env } from "node:process";
import { fileURLToPath } from "node:url";
import { epmdResolver } from "@isthmus/epmd-client";
import { type ConnectOptions, connect } from "../../packages/client/src/index.ts";
import { type Epmd, startEpmd } from "./epmd.ts";
import { OwnedProcess } from "./owned-process.ts";

/** A real Elixir node that runs a script. */
export interface ElixirNode {
  readonly name: string;
  readonly process: OwnedProcess;
}

/** Elixir nodes that have their own epmd. */
export class ElixirNodes {
  readonly epmd: Epmd;
  readonly #processes: OwnedProcess[] = [];
  readonly #elixir: string;

  private constructor(epmd: Epmd, elixir: string) {
    this.#elixir = elixir;
    this.epmd = epmd;
  }

  static async start(elixir = "elixir"): Promise<ElixirNodes> {
    return new ElixirNodes(await startEpmd(), elixir);
  }

  /** Starts a node and waits until its script has printed "ready". */
  async node(
    name: string,
    script: string,
    cookie = "biscuit",
    options: readonly string[] = [],
  ): Promise<ElixirNode> {
    const erl = "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
    const args = ["--name", name, "--cookie", cookie, "--erl", erl, ...options, script];
    const process = await OwnedProcess.start(name, this.#elixir, args, {
      HOME: fileURLToPath(new URL("../../.test-cache/home", import.meta.url)),
      LC_ALL: "C.UTF-8",
      ERL_LIBS: env.ERL_LIBS ?? "",
      ERL_EPMD_PORT: String(this.epmd.port),
    });
    this.#processes.push(process);
    for (const end = Date.now() + 120_000; !process.output.includes("ready\n");) {
      if (!process.running || Date.now() > end)
        throw new Error(`${name} is not ready. It printed:\n${process.output}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    return { name, process };
  }

  connect(names: string | string[], options: Partial<ConnectOptions> = {}) {
    return connect(names, {
      cookie: "biscuit",
      resolver: epmdResolver({ port: this.epmd.port }),
      ...options,
    });
  }

  async stop(): Promise<void> {
    for (const process of this.#processes) await process.stop();
    await this.epmd.stop();
  }
}
