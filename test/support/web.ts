// The bridge of docs/nodejs/call-elixir.md, started with the command, and the Elixir node behind it.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { BridgeCommands, type RunningBridge } from "./bridge-command.ts";
import { ElixirNodes } from "./elixir-node.ts";
import { until } from "./until.ts";

export const SHOP = "shop1@127.0.0.1";
export const WEB_COOKIE = "the-cookie-of-the-web";
export const PAGE = readFileSync(new URL("../../docs/nodejs/call-elixir.md", import.meta.url), "utf8");
export const FILE = /```yaml\n([\s\S]*?)```/.exec(PAGE)![1]!;

export class Web {
  readonly nodes: ElixirNodes;
  readonly #commands = new BridgeCommands();

  private constructor(nodes: ElixirNodes) {
    this.nodes = nodes;
  }

  static async start(): Promise<Web> {
    const web = new Web(await ElixirNodes.start());
    // A long tick time, so that a frozen client is not dropped for its silence.
    await web.nodes.node(SHOP, fileURLToPath(new URL("web.exs", import.meta.url)), "biscuit", [
      "--erl",
      "-kernel net_ticktime 300",
    ]);
    return web;
  }

  /** @param member the bridge's name in a pool */
  async bridge(member?: string, written = FILE): Promise<RunningBridge> {
    const text =
      member === undefined ? written : `${written.replace(/to_\w+(?=@)/g, `$&_${member}`)}pool: {}\n`;
    const env = { WEB_COOKIE, SHOP_COOKIE: "biscuit", ERL_EPMD_PORT: String(this.nodes.epmd.port) };
    const bridge = await this.#commands.run(
      `${member ?? "isthmus"}.yaml`,
      `${text}admin: { listen: { port: 0 } }`,
      env,
    );
    await until(
      async () => (await bridge.get("/readyz")).status === 200 && bridge.output.includes(SHOP),
      "the bridge is ready",
    );
    return bridge;
  }

  /** Runs Elixir code on the node, with the shop's own cookie. */
  async elixir(code: string): Promise<unknown> {
    await using shop = await this.nodes.connect(SHOP);
    return ((await shop.call("Code", "eval_string", [code], { timeoutMs: 120_000 })) as unknown[])[0];
  }

  stopBridges(): Promise<void> {
    return this.#commands.kill();
  }

  async stop(): Promise<void> {
    await this.#commands.stop();
    await this.nodes.stop();
  }
}
