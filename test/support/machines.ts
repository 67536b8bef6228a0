// Real `mix release` builds, and machines in network namespaces to run them on.
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { command } from "./bridge-command.ts";
import { type Network, type NetworkHost, startNetwork } from "./network-namespaces.ts";
import type { OwnedProcess } from "./owned-process.ts";
import { root } from "./pages.ts";
import { until } from "./two-clusters.ts";

export type Env = Readonly<Record<string, string>>;

const ADDRESSES = {
  web1: "10.0.0.11",
  web2: "10.0.0.12",
  pay1: "10.0.0.13",
  gate: "10.0.0.14",
  pay2: "10.0.0.15",
};
/** Idle schedulers that spin would slow down everything else on a small machine. */
const QUIET = "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none";
const PATIENCE_MS = 120_000;

/** The first code block of a page that starts with this text. */
export function fromManual(page: string, start: string): string {
  const blocks = readFileSync(join(root, page), "utf8").matchAll(/^```\w*\n([\s\S]*?)^```/gm);
  const found = Array.from(blocks, ([, text]) => text!).find((text) => text.startsWith(start));
  if (found === undefined) throw new Error(`${page} has no code block that starts with ${start}`);
  return found;
}

export function write(path: string, text: string, mode = 0o600): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
  return path;
}

/**
 * The release's application, which plays the shop or billing by its node name. TEST_CHILDREN holds the code
 * of further children.
 */
const APPLICATION = `
defmodule Billing.Orders do
  use GenServer
  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)
  def init(state), do: {:ok, state}
  def handle_call(:count, _, state), do: {:reply, 42, state}
end

defmodule Billing.Api do
  def charge(_order), do: GenServer.call(Billing.Payments, :charge)
end

defmodule Billing.Payments do
  use GenServer
  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)
  def init(state), do: {:ok, state}
  def handle_call(:charge, _, state), do: {:reply, :paid, state}
end

defmodule Shop do
  use Application

  def start(_, _) do
    {children, _} = Code.eval_string(System.get_env("TEST_CHILDREN", "[]"))
    own = if System.get_env("RELEASE_NODE") =~ "billing", do: [Billing.Orders], else: []
    result = Supervisor.start_link(own ++ children, strategy: :one_for_one)
    IO.puts("booted")
    result
  end

  def eventually(fun, tries \\\\ 600) do
    result = try do fun.() catch :exit, _ when tries > 0 -> false end
    if result || tries == 0, do: result, else: (Process.sleep(100); eventually(fun, tries - 1))
  end
end`;

/** Builds the release `shop` with default settings, in `folder/_build/prod/rel`. */
export async function buildRelease(folder: string): Promise<void> {
  write(
    join(folder, "mix.exs"),
    `defmodule Shop.MixProject do
      use Mix.Project
      def project, do: [app: :shop, version: "1.0.0", deps: [{:isthmus_beam, path: "${join(root, "beam")}"}], releases: [shop: [include_erts: false]]]
      def application, do: [mod: {Shop, []}, extra_applications: [:logger]]
    end`,
  );
  write(join(folder, "lib/shop.ex"), APPLICATION);
  // stands in for the standalone binary
  write(
    join(folder, "rel/overlays/bin/isthmus"),
    `#!/bin/sh\nexec '${process.execPath}' '${command}' "$@"\n`,
    0o755,
  );
  const env = { ...process.env, MIX_ENV: "prod", HOME: folder, ERL_FLAGS: QUIET };
  await promisify(execFile)("mix", ["release"], { cwd: folder, env });
}

/** A release that is installed on a machine. */
export class Release {
  process!: OwnedProcess;
  readonly #machine: Machine;
  readonly #script: string;
  readonly #env: Env;

  constructor(machine: Machine, script: string, env: Env) {
    this.#machine = machine;
    this.#script = script;
    this.#env = env;
  }

  async launch(): Promise<this> {
    this.process = await this.#machine.start(this.#script, ["start"], this.#env);
    return this;
  }

  async start(): Promise<this> {
    await this.launch();
    await prints(this.process, "booted");
    return this;
  }

  async restart(): Promise<void> {
    await this.process.kill();
    await this.start();
  }

  /** Evaluates `code` through `bin/shop rpc` until it is truthy, and returns all that was printed. */
  rpc(code: string): Promise<string> {
    return this.#machine.run(
      this.#script,
      ["rpc", `IO.inspect(Shop.eventually(fn -> ${code} end))`],
      this.#env,
    );
  }
}

/** A host with its own network and host name. */
export class Machine {
  readonly host: NetworkHost;
  readonly #name: string;
  readonly #project: string;
  readonly #folder: string;
  readonly #started: OwnedProcess[];

  constructor(name: string, host: NetworkHost, project: string, started: OwnedProcess[]) {
    this.host = host;
    this.#name = name;
    this.#project = project;
    this.#folder = mkdtempSync(join(project, `${name}-`));
    this.#started = started;
  }

  /** Writes a file, and returns its path. */
  file(name: string, text: string): string {
    return write(join(this.#folder, name), text);
  }

  /** Maps the manual's /etc/isthmus to this machine's folder. */
  paths(text: string): string {
    return text.replaceAll("/etc/isthmus", this.#folder);
  }

  /** @param files replaces files of the release's version folder, such as env.sh and vm.args */
  install(env: Env, files: Env = {}): Release {
    const installed = join(this.#folder, "shop");
    cpSync(join(this.#project, "_build/prod/rel/shop"), installed, { recursive: true });
    for (const [file, text] of Object.entries(files)) write(join(installed, "releases/1.0.0", file), text);
    return new Release(this, join(installed, "bin/shop"), env);
  }

  async start(program: string, args: readonly string[], env: Env = {}): Promise<OwnedProcess> {
    const script = 'echo "$1" > /proc/sys/kernel/hostname && cd "$HOME" && shift && exec "$@"';
    const all = ["--uts", "sh", "-c", script, "sh", this.#name, program, ...args];
    const common = { HOME: this.#folder, ERL_FLAGS: QUIET, ERL_EPMD_PORT: "4369", ...env };
    const started = await this.host.start(`${program} ${args.join(" ")}`, "unshare", all, common);
    this.#started.push(started);
    return started;
  }

  async run(program: string, args: readonly string[], env: Env = {}): Promise<string> {
    const started = await this.start(program, args, env);
    await started.exited;
    return started.output.trim();
  }

  /** Starts a command line of the manual, such as `isthmus run isthmus.yaml`. */
  isthmus(line: string, env: Env): Promise<OwnedProcess> {
    return this.start(process.execPath, [command, ...line.split(" ").slice(1)], env);
  }

  /** Drops connections from other machines, and lets this machine's own connections out. */
  async dropIncoming(): Promise<void> {
    const rule = "iifname != lo tcp flags & (syn | ack) == syn drop";
    const table = `table inet firewall { chain in { type filter hook input priority 0; ${rule}; }; }\n`;
    await this.host.run("nft", "-f", this.file("firewall.nft", table));
  }
}

export type Machines = Record<keyof typeof ADDRESSES, Machine>;

/** Runs `use` on a network of five machines. A failure includes the output of every process. */
export async function onMachines(project: string, use: (machines: Machines) => Promise<void>): Promise<void> {
  const files = { "/etc/resolv.conf": "nameserver 127.0.0.1\n" };
  const network: Network = await startNetwork({ hosts: 5, prefix: "10.0.0", names: ADDRESSES, files });
  const started: OwnedProcess[] = [];
  const machines = Object.keys(ADDRESSES).map((name, i) => [
    name,
    new Machine(name, network.hosts[i]!, project, started),
  ]);
  try {
    await use(Object.fromEntries(machines));
  } catch (error) {
    (error as Error).message += started
      .map(({ title, output }) => `\n--- ${title}\n${output.slice(-2500)}`)
      .join("");
    throw error;
  } finally {
    await Promise.all(started.map((one) => one.kill()));
    await network.stop();
  }
}

export async function prints(started: OwnedProcess, text: string): Promise<void> {
  await until(() => started.output.includes(text) || !started.running, `it prints ${text}`, PATIENCE_MS);
  if (!started.output.includes(text)) throw new Error(`${started.title} ended without printing ${text}`);
}
