// Four clusters of real Elixir nodes behind a pool of three bridges. They call 60 functions in five routes,
// and one call in 200 fails. The shop also broadcasts to billing.
import { execFileSync } from "node:child_process";
import { readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { staticResolver } from "@isthmus/epmd-client";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { type ElixirNode, ElixirNodes } from "../support/elixir-node.ts";
import { until } from "../support/two-clusters.ts";

const CLUSTERS = { shop: 2, billing: 3, stock: 2, accounts: 1 };
const GROUPS = 'groups: [{ from: shop, to: billing, phoenix_pubsub: Shop.PubSub, topics: ["orders:*"] }]\n';
const MIX_PACKAGE = fileURLToPath(new URL("../../beam/", import.meta.url));
const SOURCE = fileURLToPath(new URL("company.ex", import.meta.url));

function filesIn(folder: string, ending: string): string[] {
  return readdirSync(join(MIX_PACKAGE, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(MIX_PACKAGE, folder, name));
}

export class Company {
  readonly bridges: RunningBridge[] = [];
  readonly #commands = new BridgeCommands();
  readonly #running = new Map<string, ElixirNode>();
  #incident = "";
  #nodes: ElixirNodes | undefined;

  async start(): Promise<void> {
    this.#nodes = await ElixirNodes.start();
    this.cause("idle");
    const files = [SOURCE, ...filesIn("lib", ".ex")];
    execFileSync("erlc", ["-o", this.#commands.folder, ...filesIn("src", ".erl")]);
    // The source prints its routes while it is compiled. A slow compiler adds lines of its own.
    const output = execFileSync("elixirc", ["-o", this.#commands.folder, ...files], { stdio: "pipe" });
    const routes = String(output).replace(/^Compiling .*\n/gm, "");

    let text = `pool: {}\nadmin: { listen: { port: 0 } }\nroutes:\n${routes}${GROUPS}clusters:\n`;
    for (const [id, length] of Object.entries(CLUSTERS)) {
      const names = Array.from({ length }, (_, i) => `${id}${i + 1}`);
      for (const name of names) await this.#startNode(name);
      text += `  ${id}: { cookie: cookie_of_${id}, discovery: { hosts: [${names.map((name) => `${name}@127.0.0.1`)}] } }\n`;
    }

    const env = { ERL_EPMD_PORT: String(this.#nodes.epmd.port) };
    for (let i = 0; i < 3; i++) this.bridges.push(await this.#commands.run("isthmus.yaml", text, env));
    for (const bridge of this.bridges) await bridge.ready();
    this.cause("nothing");
  }

  /** Tells all nodes what goes wrong from now on. company.ex lists the incidents. */
  cause(incident: string): void {
    this.#incident = incident;
    renameSync(this.#commands.write("next", incident), join(this.#commands.folder, "incident"));
  }

  /** Replaces a node as a deployment does, and waits until every bridge uses it again. */
  async redeploy(name: string): Promise<void> {
    const { name: node, process } = this.#running.get(name)!;
    this.cause(`stop ${node}`);
    await until(() => !process.running, `${name} has stopped`);
    this.cause("nothing");
    await this.#startNode(name);

    for (const bridge of this.bridges)
      await until(async () => {
        const { targets } = JSON.parse((await bridge.get("/status")).text).bridge;
        return targets.some(({ nodes }) => nodes.some((one) => one.node === node && one.state === "up"));
      }, `${name} is back`);
  }

  /** Lets the bridges run for a fifth of the time, as a CPU limit does, until the next incident. */
  async starve(): Promise<void> {
    this.cause("starve");
    while (this.#incident === "starve") {
      for (const bridge of this.bridges) bridge.signal("SIGSTOP");
      await sleep(800);
      for (const bridge of this.bridges) bridge.signal("SIGCONT");
      await sleep(200);
    }
  }

  /** Connects a client to the first bridge's node in the shop. @returns whether the bridge has let it in */
  async connect(cookie: string): Promise<boolean> {
    const { clusters } = JSON.parse((await this.bridges[0]!.get("/status")).text).bridge;
    const { node, port } = clusters[0];
    const resolver = staticResolver({ [node]: { port } });
    const client = await this.#nodes!.connect(node, { cookie, resolver }).catch(() => undefined);
    await client?.close();
    return client !== undefined;
  }

  /** To the bridges, frozen nodes look like nodes behind a firewall. */
  async freeze(cluster: string): Promise<void> {
    for (const [name, { process }] of this.#running) if (name.startsWith(cluster)) await process.pause();
  }

  thaw(): void {
    for (const { process } of this.#running.values()) if (process.running) process.resume();
  }

  async kill(cluster: string): Promise<void> {
    for (const [name, { process }] of this.#running) if (name.startsWith(cluster)) await process.stop();
  }

  async stop(): Promise<void> {
    this.#incident = "";
    this.thaw();
    await this.#nodes?.stop();
    await this.#commands.stop();
  }

  async #startNode(name: string): Promise<void> {
    const script = this.#commands.write("start.exs", "Company.start()");
    const options = ["--no-halt", "-pa", this.#commands.folder, "--erl", "+S 1 +sbwt none +sbwtdio none"];
    const cookie = `cookie_of_${name.slice(0, -1)}`;
    this.#running.set(name, await this.#nodes!.node(`${name}@127.0.0.1`, script, cookie, options));
  }
}
