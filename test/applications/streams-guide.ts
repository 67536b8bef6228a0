// Builds the programs of docs/guides/streams.md from the page's own code, and starts their nodes.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { epmdResolver } from "@isthmus/epmd-client";
import { parse } from "yaml";
import { type Client, connect } from "../../packages/client/src/index.ts";
import { tsc } from "../../scripts/lib/ensure-workspace.mjs";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands, command } from "../support/bridge-command.ts";
import { startElixirBeam } from "../support/elixir-beam.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { root } from "../support/pages.ts";
import { pathWith, requireOtp } from "../support/peers.ts";
import { until } from "../support/until.ts";

export const PAGE = readFileSync(join(root, "docs/guides/streams.md"), "utf8");
const BLOCKS = Array.from(PAGE.matchAll(/^```\w+\n(.*?)^```/gms), ([, code]) => code!);
const ERLANG_SOURCES = ["pool", "call", "drain", "stream", "stream_reader", "stream_sender"].map(
  (name) => `src/isthmus_${name}.erl`,
);
const ELIXIR_SOURCES = ["pool", "drain", "stream"].map((name) => `lib/isthmus/${name}.ex`);

/** The guide's web server, with the real client and with its stub. */
export interface Handlers {
  tokens(billing: Client, prompt: string, response: ServerResponse): Promise<void>;
  balance(shop: Client, user: string, response: ServerResponse): Promise<void>;
  stubbed(response: ServerResponse): Promise<void>;
}

/** The guide's only code block that contains `part`. */
export function blockWith(part: string): string {
  const found = BLOCKS.filter((code) => code.includes(part));
  if (found.length !== 1) throw new Error(`The guide has ${found.length} blocks with: ${part}`);
  return found[0]!;
}

export class StreamsGuide {
  readonly #epmd: Epmd;
  /** It is inside the repository, so that TypeScript finds the packages. */
  readonly #folder: string;
  readonly #commands = new BridgeCommands();
  readonly #nodes: Beam[] = [];
  #adminPort = 0;
  #nginx: ChildProcess | undefined;

  private constructor(epmd: Epmd) {
    this.#epmd = epmd;
    mkdirSync(join(root, ".test-cache"), { recursive: true });
    this.#folder = mkdtempSync(join(root, ".test-cache/streams-guide-"));
  }

  static async start(): Promise<StreamsGuide> {
    return new StreamsGuide(await startEpmd());
  }

  /** Compiles the Mix package, the Elixir and Erlang of the guide, and the modules that they call. */
  async compile(application: string): Promise<void> {
    const { erlc } = requireOtp();
    const inPackage = (path: string): string => join(root, "beam", path);
    const [served, reader] = blockWith("%% in billing_api").split("%% in the shop");
    await this.#run(erlc, [
      ...ERLANG_SOURCES.map(inPackage),
      this.#write("billing_api.erl", `-module(billing_api).\n-export([numbers/1]).\n${served}`),
      this.#write("shop.erl", `-module(shop).\n-export([sum/1]).\n${reader}`),
    ]);

    const functions = BLOCKS.filter((code) => code.startsWith("# in Billing.Api\n"));
    await this.#run("elixirc", [
      ...ELIXIR_SOURCES.map(inPackage),
      application,
      this.#write("api.ex", `defmodule Billing.Api do\n${functions.join("\n")}end`),
      this.#write("shop.ex", `defmodule Shop.Api do\n${blockWith("# in Shop.Api")}end`),
      this.#write("export.ex", blockWith("defmodule Shop.Export")),
      this.#write("stub.ex", `defmodule BillingStub do\n${blockWith("def tokens(_prompt)")}end`),
    ]);
  }

  /** Compiles the guide's TypeScript against the types that `isthmus types` finds in its Elixir. */
  async handlers(): Promise<Handlers> {
    this.#write(
      "billing.ts",
      await this.#run(process.execPath, [
        command,
        "types",
        "Elixir.Billing.Api.beam",
        "Elixir.Shop.Api.beam",
      ]),
    );
    this.#write("events.ts", blockWith("// events.ts"));
    this.#write(
      "handlers.ts",
      `import type { ServerResponse } from "node:http";
      import type { Client } from "@isthmus/client";
      import { fakeClient } from "@isthmus/client/testing";
      import type { Modules } from "./billing.js";
      import { sendEvents } from "./events.js";

      export async function tokens(billing: Pick<Client<Modules>, "stream">, prompt: string, response: ServerResponse) {
        ${blockWith("billing.stream(")}
      }
      export async function balance(shop: Client<Modules>, user: string, response: ServerResponse) {
        const account = 7;
        ${blockWith("shop.stream(")}
      }
      export async function stubbed(response: ServerResponse) {
        ${blockWith("fakeClient")}
        await tokens(billing, "Hi", response);
      }`,
    );
    const compilerOptions = { strict: true, module: "nodenext", types: ["node"], skipLibCheck: true };
    this.#write("tsconfig.json", JSON.stringify({ compilerOptions }));
    await this.#run(process.execPath, tsc("-p", "."));
    return import(join(this.#folder, "handlers.js"));
  }

  /** Starts a node of the cluster that its name begins with. */
  async node(name: string): Promise<Beam> {
    const options = {
      name: `${name}@127.0.0.1`,
      cookie: `cookie_of_${name.slice(0, -1)}`,
      epmdPort: this.#epmd.port,
      args: ["-pa", this.#folder],
    };
    const node = await startElixirBeam(options, []);
    this.#nodes.push(node);
    return node;
  }

  /** Starts a bridge with the guide's route for the web server, and a like one for the shop. */
  async bridge(shopFunctions: readonly string[]): Promise<void> {
    const [route] = parse(blockWith("routes:").replace("billing@*", "billing*")).routes;
    const clusters = {
      web: { ...this.#cluster("web"), clients: true, untrusted: true },
      shop: { ...this.#cluster("shop"), discovery: { hosts: ["shop1@127.0.0.1"] } },
      billing: {
        ...this.#cluster("billing"),
        discovery: { hosts: ["billing1@127.0.0.1", "billing2@127.0.0.1", "billing3@127.0.0.1"] },
      },
    };
    const toShop = { from: "web", to: "shop", function: "Shop.Api.balance/2", nodes: "shop*" };
    const routes = [route, { ...route, from: "shop", function: shopFunctions }, toShop];
    this.#adminPort = await freePort();
    const file = { pool: {}, admin: { listen: { port: this.#adminPort } }, clusters, routes };
    await this.#commands.run("isthmus.yaml", JSON.stringify(file));
  }

  /** The calls that the bridge has counted as failed. */
  async failures(): Promise<number> {
    const metrics = await (await fetch(`http://127.0.0.1:${this.#adminPort}/metrics`)).text();
    const counts = metrics.matchAll(/^isthmus_call_failures_total\{.*balance.*\} (\d+)/gm);
    return counts.reduce((sum, [, count]) => sum + Number(count), 0);
  }

  /** Starts an nginx that has only `proxy_pass`. @returns its address */
  async nginx(upstreamPort: number): Promise<string> {
    const port = await freePort();
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path .;`);
    const server = `server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${upstreamPort}; } }`;
    const config = `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${paths.join(" ")} ${server} }`;
    this.#nginx = spawn("nginx", [
      "-p",
      this.#folder,
      "-e",
      "stderr",
      "-c",
      this.#write("nginx.conf", config),
    ]);

    const address = `http://127.0.0.1:${port}`;
    await until(
      () =>
        fetch(address).then(
          ({ ok }) => ok,
          () => false,
        ),
      "nginx answers",
    );
    return address;
  }

  connect(): Promise<Client> {
    const resolver = epmdResolver({ port: this.#epmd.port });
    return connect("bridge_web@127.0.0.1", { cookie: "cookie_of_web", resolver, timeoutMs: 30_000 });
  }

  async stop(): Promise<void> {
    this.#nginx?.kill();
    await this.#commands.stop();
    for (const node of this.#nodes) await node.stop();
    await this.#epmd.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #cluster(id: string): object {
    return {
      node: `bridge_${id}@127.0.0.1`,
      cookie: `cookie_of_${id}`,
      listen: { host: "127.0.0.1" },
      epmd: { port: this.#epmd.port },
    };
  }

  #write(name: string, text: string): string {
    writeFileSync(join(this.#folder, name), text);
    return name;
  }

  async #run(program: string, args: readonly string[]): Promise<string> {
    const env = { ...process.env, PATH: pathWith(requireOtp()) };
    // The compilers print their errors to stdout.
    const { stdout } = await promisify(execFile)(program, [...args], { cwd: this.#folder, env }).catch(
      (error) => Promise.reject(new Error(`${error.message}${error.stdout}`)),
    );
    return stdout;
  }
}
