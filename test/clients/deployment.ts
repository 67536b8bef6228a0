// Two Elixir nodes behind one bridge, a pool or two sites. A pool also serves a third cluster, whose node
// subscribes in Elixir.
//
// ISTHMUS_OLD_BRIDGE and ISTHMUS_OLD_CLIENT each name a built checkout of 0.6.0 or later. Set both to see a
// checker fail, or one to mix two releases.

import { fileURLToPath } from "node:url";
import { BridgeCommands, command, type Started, start } from "../support/bridge-command.ts";
import { type ElixirNode, ElixirNodes } from "../support/elixir-node.ts";
import { freePort } from "../support/epmd.ts";
import { until } from "../support/until.ts";

export type Topology = "one bridge" | "a pool" | "two sites";
export const WEB_COOKIE = "the-cookie-of-the-web";
const { ISTHMUS_OLD_BRIDGE, ISTHMUS_OLD_CLIENT } = process.env;
const BRIDGE = ISTHMUS_OLD_BRIDGE ? `${ISTHMUS_OLD_BRIDGE}/packages/isthmus/bin/isthmus.js` : command;
export const CLIENT = `${ISTHMUS_OLD_CLIENT ?? fileURLToPath(new URL("../..", import.meta.url))}/packages/client/dist/index.js`;
const SECRET = "secret: 5d1c7e0b9a8f46c2b3e1d0a9c8b7f6e5";

interface Changes {
  readonly nodes?: string;
  readonly topics?: string;
  readonly maxMembers?: number;
}

export class Deployment implements AsyncDisposable {
  readonly topology: Topology;
  readonly elixir: ElixirNodes;
  readonly nodes = new Map<string, ElixirNode>();
  /** Includes the nodes that have been stopped. */
  readonly allNodes: ElixirNode[] = [];
  readonly bridges = new Map<string, Started>();
  subscriber: ElixirNode | undefined;
  readonly #files = new BridgeCommands();
  readonly #trunkPort: number;

  static async create(topology: Topology): Promise<Deployment> {
    return new Deployment(topology, await ElixirNodes.start(), await freePort());
  }

  private constructor(topology: Topology, elixir: ElixirNodes, trunkPort: number) {
    this.topology = topology;
    this.elixir = elixir;
    this.#trunkPort = trunkPort;
  }

  /** Of two sites, `a` has the clients and `b` the nodes. */
  get bridgeIds(): string[] {
    return this.topology === "one bridge" ? ["a"] : ["a", "b"];
  }

  /** The names that clients connect to. */
  get doors(): string[] {
    return (this.topology === "a pool" ? ["a", "b"] : ["a"]).map((id) => `to_shop_${id}@127.0.0.1`);
  }

  async startNode(name: string): Promise<void> {
    const node = await this.#boot(name);
    this.nodes.set(name, node);
    await this.on(name, "Shop", "start", [`run${this.allNodes.push(node)}`]);
  }

  /** Must be called before the bridges start. */
  async startSubscriber(): Promise<void> {
    this.subscriber = await this.#boot("audit");
    await this.on("audit", "Shop", "listen");
  }

  #boot(name: string): Promise<ElixirNode> {
    const script = fileURLToPath(new URL("shop.exs", import.meta.url));
    return this.elixir.node(`${name}@127.0.0.1`, script, cookieOf(name), ["--erl", "+S 1 +sbwt none"]);
  }

  /** Calls a function on a node, without a bridge. */
  async on<Result = void>(name: string, module: string, fun: string, args: unknown[] = []): Promise<Result> {
    await using direct = await this.elixir.connect(`${name}@127.0.0.1`, { cookie: cookieOf(name) });
    return await direct.call(module, fun, args, { timeoutMs: 60_000 });
  }

  /** The bridge of the pool that carries a node's broadcasts to the clients, and then the other one. */
  async carrierFirst(node: string): Promise<[string, string]> {
    const carriers = await this.on<string[]>(node, "Shop", "carriers");
    return carriers.includes("to_web_b@127.0.0.1") ? ["b", "a"] : ["a", "b"];
  }

  /** Waits for `/readyz`, as the manual's rollout does. */
  async untilReady(id: string): Promise<void> {
    const port = /"port":(\d+),"msg":"admin server started"/.exec(this.bridges.get(id)!.output)![1];
    const isReady = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok;
    await until(isReady, `bridge ${id} is ready`, 90_000);
  }

  /** Resolves as soon as the process runs, which is before it is connected or ready. */
  async startBridge(id: string, changes: Changes = {}): Promise<void> {
    const bridge = start([BRIDGE, "run", this.#write(id, changes), "--log-format", "json"], {
      ERL_EPMD_PORT: String(this.elixir.epmd.port),
    });
    this.bridges.set(id, bridge);
    await until(() => bridge.output.includes("isthmus started"), `bridge ${id} runs`, 90_000);
  }

  async stopBridge(id: string, signal: NodeJS.Signals): Promise<void> {
    this.bridges.get(id)!.signal(signal);
    await this.bridges.get(id)!.ended;
  }

  async reload(id: string, changes: Changes = {}): Promise<void> {
    const bridge = this.bridges.get(id)!;
    const before = bridge.output.length;
    this.#write(id, changes);
    bridge.signal("SIGHUP");
    await until(() => bridge.output.includes("configuration reloaded", before), `bridge ${id} has reloaded`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const bridge of this.bridges.values()) await bridge.kill();
    for (const { process } of this.nodes.values()) await process.kill();
    await this.#files.stop();
    await this.elixir.stop();
  }

  #write(id: string, { nodes = "shop*", topics = "orders:*", maxMembers = 1000 }: Changes): string {
    const site = this.topology === "two sites" ? id : undefined;
    const web = `{ node: to_shop_${id}@127.0.0.1, cookie: ${WEB_COOKIE}, clients: true }`;
    const shop = `{ node: to_web_${id}@127.0.0.1, cookie: biscuit, discovery: { hosts: [shop1@127.0.0.1, shop2@127.0.0.1] } }`;
    const audit = `audit: { node: to_audit_${id}@127.0.0.1, cookie: ${cookieOf("audit")}, discovery: { hosts: [audit@127.0.0.1] } }`;
    const entryTo = (cluster: string): string =>
      `- { from: shop, to: ${cluster}, phoenix_pubsub: Shop.PubSub, topics: ["${topics}"], max_members: ${maxMembers} }`;
    const trunk =
      site === "a"
        ? `trunk: { site: a, sites: { b: { connect: "ws://127.0.0.1:${this.#trunkPort}/trunk", ${SECRET} } } }`
        : `trunk: { site: b, listen: { host: 127.0.0.1, port: ${this.#trunkPort} }, sites: { a: { ${SECRET} } } }`;
    const text = `
admin: { listen: { port: 0 } }
${{ "one bridge": "", "a pool": "pool: {}", "two sites": trunk }[this.topology]}
clusters:
  web: ${site === "b" ? "{ site: a }" : web}
  shop: ${site === "a" ? "{ site: b }" : shop}
  ${this.subscriber ? audit : ""}
routes:
  - { from: web, to: shop, function: Shop.run/1${site === "a" ? "" : `, nodes: "${nodes}", ready: Shop.PubSub`} }
groups:
  ${entryTo("web")}
  ${this.subscriber ? entryTo("audit") : ""}
`;
    return this.#files.write(`${id}.yaml`, text);
  }
}

function cookieOf(node: string): string {
  return node === "audit" ? "wafer" : "biscuit";
}
