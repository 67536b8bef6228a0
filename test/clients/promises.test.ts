// Checks what docs/nodejs/call-elixir.md promises, while a seed chooses the faults:
//
// - Events arrive at most once. Those of one process arrive in order, or a gap follows. A gap follows the last lost event.
// - Soon after a fault, no call fails while one bridge and one node are healthy. No call runs twice.
// - Whatever fails because of an outage is temporary.
//
// "Soon" is two seconds in the nightly run. Otherwise it only has to be well before the tick time, because the machine may be busy.
// ISTHMUS_FAULTS limits a run to the faults that it names, separated by commas.
import { setTimeout } from "node:timers/promises";
import * as current from "@isthmus/client";
import { epmdResolver } from "@isthmus/epmd-client";
import { silentLogger } from "@isthmus/wire";
import fc from "fast-check";
import { expect, it } from "vitest";
import { isNightly } from "../support/nightly.ts";
import { until } from "../support/until.ts";
import { Deployment, OLD, type Topology, WEB_COOKIE } from "./deployment.ts";

const { connect, isTemporary }: typeof current =
  OLD === undefined ? current : await import(`${OLD}/packages/client/dist/index.js`);

interface Scene {
  readonly all: Deployment;
  readonly node: string;
  readonly bridge: string;
  /** Checks that calls succeed. */
  served(): Promise<void>;
  /** Like `served` in a pool. Otherwise the only way is gone, so it just lets some calls fail. */
  withoutBridge(): Promise<void>;
}

const restartBridge = (signal: NodeJS.Signals) => async (scene: Scene) => {
  await scene.all.stopBridge(scene.bridge, signal);
  await scene.withoutBridge();
  await scene.all.startBridge(scene.bridge);
};

const FAULTS: Record<string, (scene: Scene) => Promise<void>> = {
  "a bridge crashes": restartBridge("SIGKILL"),
  "a bridge is upgraded": restartBridge("SIGTERM"),
  async "a bridge freezes"({ all, bridge, withoutBridge }) {
    all.bridges.get(bridge)!.signal("SIGSTOP");
    await withoutBridge();
    all.bridges.get(bridge)!.signal("SIGCONT");
  },
  async "a bridge comes back with a typo"({ all, bridge, withoutBridge }) {
    await all.stopBridge(bridge, "SIGTERM");
    await all.startBridge(bridge, { nodes: "shoq*" });
    await withoutBridge();
    await all.reload(bridge);
  },
  async "a reload rebuilds the entry"({ all, bridge }) {
    await all.reload(bridge, { maxMembers: 999 });
    await all.reload(bridge);
  },
  async "the topic is removed for a while"({ all, bridge }) {
    await all.reload(bridge, { topics: "users:*" });
    await setTimeout(300);
    await all.reload(bridge);
  },
  async "a node restarts"({ all, node, served }) {
    await all.nodes.get(node)!.process.kill();
    await served();
    await all.startNode(node);
  },
  async "a node freezes"({ all, node, served }) {
    await all.nodes.get(node)!.process.pause();
    await served();
    all.nodes.get(node)!.process.resume();
  },
  async "a node drops its bridges"({ all, node }) {
    for (const id of all.bridgeIds)
      await all.on(node, "Node", "disconnect", [current.atom(`to_web_${id}@127.0.0.1`)]);
  },
  "a scope restarts": ({ all, node }) => all.on(node, "Shop", "restart_scope"),
};

let lastCall = 0;

/** A web server that keeps calling, and notes what it hears. */
class Observer {
  readonly problems: string[] = [];
  readonly heard = new Set<string>();
  readonly #client: current.Client;
  readonly #highest = new Map<string, number>();
  #since = 0;
  #gapAt = 0;
  #isReordered = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: current.Client) {
    this.#client = client;
  }

  async start(): Promise<void> {
    const onGap = (): void => {
      this.#gapAt = Date.now();
      this.#isReordered = false;
    };
    const events = this.#client.subscribe<string>("Shop.PubSub", "orders:new", { onGap });
    await events.ready();
    this.#since = Date.now();
    this.#read(events).catch((error) => this.problems.push(`the subscription has ended: ${error}`));
    this.#timer = setInterval(() => this.call(), 50);
  }

  async call(): Promise<boolean> {
    try {
      await this.#client.call("Shop", "run", [++lastCall], { timeoutMs: 2000 });
      return true;
    } catch (error) {
      if (!isTemporary(error)) this.problems.push(`not temporary: ${error}`);
      return false;
    }
  }

  /** The events that no gap has made up for. */
  unreported(sent: readonly Sent[]): string[] {
    const lost = sent.filter(
      ({ event, at }) => at > Math.max(this.#since, this.#gapAt) && !this.heard.has(event),
    );
    return [...lost.map(({ event }) => event), ...(this.#isReordered ? ["the order"] : [])];
  }

  stop(): Promise<void> {
    clearInterval(this.#timer);
    return this.#client.close();
  }

  async #read(events: AsyncIterable<string>): Promise<void> {
    for await (const event of events) {
      const [label = "", n] = event.split(" ");
      if (this.heard.has(event)) this.problems.push(`${event} has arrived twice`);
      this.heard.add(event);
      if (Number(n) < (this.#highest.get(label) ?? 0)) this.#isReordered = true;
      else this.#highest.set(label, Number(n));
    }
  }
}

interface Sent {
  readonly event: string;
  readonly at: number;
}

function sentBy({ process }: { process: { output: string } }): Sent[] {
  return Array.from(process.output.matchAll(/^sent (\w+ \d+) (\d+)\n/gm), ([, event, at]) => ({
    event: event!,
    at: Number(at),
  }));
}

async function checkCalls(observers: readonly Observer[], fault: string): Promise<void> {
  const failures = async (): Promise<number> => {
    const calls = observers.flatMap((one) => Array.from({ length: 8 }, () => one.call()));
    return (await Promise.all(calls)).filter((isAnswered) => !isAnswered).length;
  };
  const message = `failed calls after: ${fault}`;
  if (isNightly) expect(await setTimeout(2000).then(failures), message).toBe(0);
  else await expect.poll(failures, { timeout: 30_000, message }).toBe(0);
}

async function checkEvents(all: Deployment, observers: readonly Observer[], fault: string): Promise<void> {
  const since = Date.now();
  const flows = (): boolean =>
    [...all.nodes.values()].every((node) =>
      sentBy(node).some(({ event, at }) => at > since && observers.every(({ heard }) => heard.has(event))),
    );
  await until(flows, `events flow after: ${fault}`, 60_000);
  const sent = all.allNodes.flatMap(sentBy);
  const message = `lost events without a gap after: ${fault}`;
  const unreported = (): string[] => observers.flatMap((one) => one.unreported(sent));
  // The run goes on after a failure, so that it shows every promise that is broken.
  await until(() => unreported().length === 0, message).catch(() =>
    expect.soft(unreported(), message).toEqual([]),
  );
}

const TOPOLOGIES: Topology[] = ["one bridge", "a pool", "two sites"];
const names = process.env["ISTHMUS_FAULTS"]?.split(",") ?? Object.keys(FAULTS);
const count = isNightly ? names.length : Math.min(3, names.length);
const plans = fc.sample(
  fc.record({
    faults: fc.shuffledSubarray(names, { minLength: count, maxLength: count }),
    choices: fc.array(fc.nat(1), { minLength: count, maxLength: count }),
  }),
  TOPOLOGIES.length,
);

it.for(TOPOLOGIES.map((topology, i) => ({ topology, ...plans[i]! })))(
  "the promises hold with $topology",
  { timeout: 600_000 },
  async ({ topology, faults, choices }, { onTestFinished }) => {
    await using all = await Deployment.create(topology);
    const resolver = epmdResolver({ port: all.elixir.epmd.port });
    const observe = async (): Promise<Observer> => {
      const options = { cookie: WEB_COOKIE, resolver, timeoutMs: 120_000, logger: silentLogger };
      const observer = new Observer(await connect(all.doors, options));
      onTestFinished(() => observer.stop());
      await observer.start();
      return observer;
    };
    await Promise.all([all.startNode("shop1"), all.startNode("shop2")]);
    // The bridges start later than the clients.
    const [observers] = await Promise.all([
      Promise.all([observe(), observe(), observe()]),
      ...all.bridgeIds.map((id) => all.startBridge(id)),
    ]);
    await checkEvents(all, observers, "the start");

    for (const [i, fault] of faults.entries()) {
      const served = (): Promise<void> => checkCalls(observers, fault);
      const withoutBridge = topology === "a pool" ? served : () => setTimeout(300);
      const bridge = all.bridgeIds[choices[i]!] ?? "a";
      await FAULTS[fault]!({ all, node: `shop${choices[i]! + 1}`, bridge, served, withoutBridge });
      await checkEvents(all, observers, fault);
      await served();
    }
    expect(new Set(observers.flatMap(({ problems }) => problems))).toEqual(new Set());
    const runs = all.allNodes.flatMap(({ process }) => process.output.match(/^ran \d+\n/gm) ?? []);
    expect(runs.length).toBeGreaterThan(0);
    expect(new Set(runs).size).toBe(runs.length);
  },
);
