import type { Bridge, BridgeOptions } from "@isthmus/bridge";
import { atom } from "@isthmus/etf";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { describeRabbit } from "../support/rabbitmq.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { findRabbit, type Rabbit, startRabbit } from "./rabbitmq.ts";

const [A, B] = ["rabbit1@127.0.0.1", "rabbit2@127.0.0.1"];
const LATER = { timeout: 120_000, interval: 500 };

describeRabbit("RabbitMQ in two clusters that are one", () => {
  const epmds: Epmd[] = [];
  const rabbits: Rabbit[] = [];
  let options: BridgeOptions;
  let bridge: Bridge;

  beforeAll(async () => {
    for (const node of [A, B]) {
      const epmd = await startEpmd();
      epmds.push(epmd);
      const cookie = `cookie_of_${node}`;
      rabbits.push(await startRabbit({ sbin: findRabbit()!, node, cookie, epmdPort: epmd.port }));
    }
    const cluster = (node: string, { port }: Epmd) => ({
      node: "bridge@127.0.0.1",
      cookie: `cookie_of_${node}`,
      listen: { host: "127.0.0.1" },
      epmd: { host: "127.0.0.1", port },
      hosts: [node],
    });
    options = {
      clusters: { a: cluster(A, epmds[0]!), b: cluster(B, epmds[1]!) },
      routes: [],
      pairs: [{ clusters: ["a", "b"], trust: "full", visible: true }],
    };
    bridge = await startRiskyBridge(options);
    await rabbits[0]!.started(bridge.node("a"));
    await rabbits[1]!.started(bridge.node("b"));
  });
  afterAll(async () => {
    await bridge?.close();
    for (const one of [...rabbits, ...epmds]) await one.stop();
  });

  const running = async (cluster: "a" | "b", node: string) => {
    const answer = await bridge.node(cluster).processes.rpc(node, "rabbit_nodes", "all_running", []);
    return (answer as unknown[]).map(String).sort();
  };

  const both = [A, B].map((name) => String(atom(name)));

  it("they are one cluster, also after one of them was killed", async () => {
    for (const command of [["stop_app"], ["join_cluster", A], ["start_app"]])
      await rabbits[1]!.ctl(...command);
    expect(await running("a", A)).toEqual(both);
    await rabbits[1]!.restart();
    await rabbits[1]!.started(bridge.node("b"));
    await expect.poll(() => running("a", A), LATER).toEqual(both);
    expect(await running("b", B)).toEqual(both);
  });

  it("they heal by themselves after an outage of the bridge", async () => {
    await bridge.close();
    const alone = async (rabbit: Rabbit) =>
      (await rabbit.ctl("-q", "eval", "length(rabbit_nodes:all_running()).")).trim();
    for (const rabbit of rabbits) await expect.poll(() => alone(rabbit), LATER).toBe("1");
    bridge = await startRiskyBridge(options);
    const seen = () => Promise.all([running("a", A), running("b", B)]).catch(() => []);
    await expect.poll(seen, LATER).toEqual([both, both]);
  });
});
