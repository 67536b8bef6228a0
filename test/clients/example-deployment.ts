// The programs of examples/service as a team would run them, with two of each Elixir node.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { parse } from "yaml";
import { parseScrape } from "../support/alerts.ts";
import { freePort } from "../support/free-port.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";
import type { WebServer } from "./browsers.ts";
import { EXAMPLE } from "./example-setup.ts";

const STARTING = { timeout: 120_000, interval: 200 };
/** The heap that Node.js takes in a container of 512 MiB, which also sets a bridge's budget. */
const HEAP = { NODE_OPTIONS: "--max-old-space-size=256 --max-semi-space-size=4" };
const COOKIES = {
  shop: "the-cookie-of-the-shop",
  pricing: "the-cookie-of-pricing",
  web: "the-cookie-of-the-web",
};

export class ExampleDeployment {
  /** Every process that was started, including those that have been replaced. */
  readonly processes: OwnedProcess[] = [];
  /** The most memory that a process of each title has had. */
  readonly peakMib: Record<string, number> = {};
  readonly outages = new Set<string>();
  /** How often a bridge has been asked for its problems. */
  looks = 0;
  readonly #running = new Map<string, OwnedProcess>();
  /** The admin servers of the bridges that have become ready. */
  readonly #admins = new Map<OwnedProcess, string>();
  readonly #environment: Record<string, string>;
  readonly #file: string;
  #isWatching = true;

  constructor(environment: Record<string, string>) {
    this.#environment = environment;
    const file = parse(readFileSync(`${EXAMPLE}isthmus.yaml`, "utf8"));
    for (const cluster of ["shop", "pricing"])
      file.clusters[cluster].discovery.hosts = [1, 2].map((number) => `${cluster}${number}@127.0.0.1`);
    this.#file = join(environment["HOME"]!, "isthmus.json");
    writeFileSync(this.#file, JSON.stringify(file));
  }

  async startNode(cluster: "shop" | "pricing", number: number): Promise<void> {
    const name = `${cluster}${number}`;
    const args = ["--name", `${name}@127.0.0.1`, "--cookie", COOKIES[cluster], `${EXAMPLE}${cluster}.exs`];
    const node = await this.#start(name, "elixir", args, {});
    await expect.poll(() => node.output, STARTING).toMatch(/^ready$/m);
  }

  async startBridge(id: string): Promise<void> {
    const port = await freePort();
    const args = [join(root, "packages/isthmus/bin/isthmus.js"), "run", this.#file];
    const bridge = await this.#start(`bridge ${id}`, process.execPath, args, {
      ...HEAP,
      BRIDGE_ID: id,
      ADMIN_PORT: String(port),
      SHOP_COOKIE: COOKIES.shop,
      PRICING_COOKIE: COOKIES.pricing,
      WEB_COOKIE: COOKIES.web,
    });
    const url = `http://127.0.0.1:${port}`;
    await expect.poll(async () => (await fetch(`${url}/readyz`)).text(), STARTING).toMatch(/"ready":\s*true/);
    this.#admins.set(bridge, url);
  }

  async startWeb(number: number): Promise<WebServer> {
    const socketPath = join(this.#environment["HOME"]!, `web${number}`);
    const web = await this.#startClient("web", number, { SOCKET: socketPath });
    await expect.poll(() => web.output, STARTING).toContain("listening on");
    return { socketPath, isStopping: false };
  }

  async startMailer(number: number): Promise<void> {
    const mailer = await this.#startClient("mailer", number);
    await expect.poll(() => mailer.output, STARTING).toMatch(/^ready$/m);
  }

  async stop(title: string): Promise<void> {
    const one = this.#running.get(title)!;
    one.signal("SIGTERM");
    await one.succeeded();
  }

  /** Waits as the manual asks between two steps, until each bridge has both nodes for each route. */
  async settled(): Promise<void> {
    for (const [bridge, url] of this.#admins) {
      if (!bridge.running) continue;
      const nodesOfRoutes = async () => {
        const metrics = parseScrape(await (await fetch(`${url}/metrics`)).text());
        const rows = [...metrics].filter(([name]) => /^isthmus_route_nodes.*state="up"/.test(name));
        return new Set(rows.map(([, nodes]) => nodes));
      };
      await expect.poll(nodesOfRoutes, STARTING).toEqual(new Set([2]));
    }
  }

  /** Records memory and outages until `stopWatching`. */
  async watch(): Promise<void> {
    while (this.#isWatching) {
      for (const one of this.processes) if (one.running) this.#measure(one);
      for (const [bridge, url] of this.#admins) if (bridge.running) await this.#look(bridge, url);
      await sleep(250);
    }
  }

  stopWatching(): void {
    this.#isWatching = false;
  }

  #measure({ pid, title }: OwnedProcess): void {
    // A process that has just exited has no such line.
    const kib = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0;
    this.peakMib[title] = Math.max(this.peakMib[title] ?? 0, Math.ceil(Number(kib) / 1024));
  }

  async #look(bridge: OwnedProcess, url: string): Promise<void> {
    // A bridge closes its admin server shortly before it exits.
    const overview = await fetch(`${url}/console.json`)
      .then((response) => response.json())
      .catch(() => undefined);
    if (overview === undefined) return;
    this.looks++;
    for (const { level, code, title } of overview.problems)
      if (level === "outage") this.outages.add(`${bridge.title}, ${overview.state}: ${code}: ${title}`);
  }

  #startClient(name: string, number: number, variables = {}): Promise<OwnedProcess> {
    const all = { ...HEAP, WEB_COOKIE: COOKIES.web, ...variables };
    return this.#start(`${name}${number}`, process.execPath, [`${EXAMPLE}${name}.mjs`], all);
  }

  async #start(title: string, command: string, args: string[], variables: object): Promise<OwnedProcess> {
    const one = await OwnedProcess.start(title, command, args, { ...this.#environment, ...variables });
    this.processes.push(one);
    this.#running.set(title, one);
    return one;
  }
}
