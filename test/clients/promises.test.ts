// Checks what docs/nodejs/call-elixir.md promises, while a seed chooses the faults:
//
// - Events arrive at most once. Those of one process arrive in order, or a gap follows. A gap follows the
//   last lost event.
// - Soon after a fault, no call fails while one bridge and one node are healthy. No call runs twice.
// - Whatever fails because of an outage is temporary.
//
// "Soon" is two seconds in the nightly run. Otherwise it only has to be well before the tick time, because
// the machine may be busy. A pool gets every fault, and each hits a bridge that carries events. No fault
// waits for the last bridge to be ready. ISTHMUS_FAULTS limits a run to the faults that it names, separated
// by commas.
import { setTimeout } from "node:timers/promises";
import { atom } from "@isthmus/client";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { isNightly } from "../support/nightly.ts";
import { Deployment, type Topology } from "./deployment.ts";
import { checkCalls, checkEvents, observe } from "./observer.ts";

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
      await all.on(node, "Node", "disconnect", [atom(`to_web_${id}@127.0.0.1`)]);
  },
  "a scope restarts": ({ all, node }) => all.on(node, "Shop", "restart_scope"),
};

const partnerOf = (bridge: string): string => (bridge === "a" ? "b" : "a");

/** What an impatient operator does to a pool. */
const OVERLAPPING_FAULTS: typeof FAULTS = {
  async "a bridge stops while the other starts"({ all, bridge, served }) {
    await all.stopBridge(partnerOf(bridge), "SIGTERM");
    await all.startBridge(partnerOf(bridge));
    await all.stopBridge(bridge, "SIGTERM");
    await all.untilReady(partnerOf(bridge));
    await served();
    await all.startBridge(bridge);
  },
  async "a bridge stops while the other reconnects"({ all, node, bridge, served }) {
    const partner = all.bridges.get(partnerOf(bridge))!;
    partner.signal("SIGSTOP");
    await all.on(node, "Node", "disconnect", [atom(`to_web_${partnerOf(bridge)}@127.0.0.1`)]);

    const stopped = all.stopBridge(bridge, "SIGTERM");
    await setTimeout(100);
    partner.signal("SIGCONT");
    await stopped;
    await all.untilReady(partnerOf(bridge));
    await served();
    await all.startBridge(bridge);
  },
};

const ALL_FAULTS = { ...FAULTS, ...OVERLAPPING_FAULTS };
const TOPOLOGIES: Topology[] = ["one bridge", "a pool", "two sites"];
const wanted = process.env["ISTHMUS_FAULTS"]?.split(",") ?? Object.keys(ALL_FAULTS);

async function planFor(topology: Topology, index: number) {
  const isPool = topology === "a pool";
  const names = wanted.filter((name) => isPool || !(name in OVERLAPPING_FAULTS));
  const count = isNightly || isPool ? names.length : Math.min(3, names.length);
  const plans = fc.record({
    faults: fc.shuffledSubarray(names, { minLength: count, maxLength: count }),
    choices: fc.array(fc.nat(1), { minLength: count, maxLength: count }),
  });
  return { topology, isPool, ...(await fc.sample(plans, { numRuns: TOPOLOGIES.length }))[index]! };
}

it.for(await Promise.all(TOPOLOGIES.map(planFor)))(
  "the promises hold with $topology",
  { timeout: 600_000 },
  async ({ topology, isPool, faults, choices }, { onTestFailed }) => {
    await using all = await Deployment.create(topology);
    onTestFailed(() => {
      process.stderr.write(`The planned faults were: ${faults.join(", ")}\n`);
      for (const [id, { output }] of all.bridges)
        process.stderr.write(`Bridge ${id}:\n${output.slice(-4000)}\n`);
    });

    await Promise.all([all.startNode("shop1"), all.startNode("shop2"), isPool && all.startSubscriber()]);
    // The bridges start later than the clients.
    const [observers] = await Promise.all([observe(all), ...all.bridgeIds.map((id) => all.startBridge(id))]);
    await checkEvents(all, observers, "the start");

    for (const [i, fault] of faults.entries()) {
      const served = (): Promise<void> => checkCalls(observers, fault);
      const withoutBridge = isPool ? served : () => setTimeout(300);
      const node = `shop${choices[i]! + 1}`;
      const [bridge] = isPool ? await all.carrierFirst(node) : [all.bridgeIds[choices[i]!] ?? "a"];

      await ALL_FAULTS[fault]!({ all, node, bridge, served, withoutBridge });
      await checkEvents(all, observers, fault);
      await served();
    }

    expect(new Set(observers.flatMap(({ problems }) => problems))).toEqual(new Set());
    const runs = all.allNodes.flatMap(({ process }) => process.output.match(/^ran \d+\n/gm) ?? []);
    expect(runs.length).toBeGreaterThan(0);
    expect(new Set(runs).size).toBe(runs.length);
  },
);
