// The promise: no allowed traffic takes a bridge beyond the Helm chart's 512 MiB, and whatever does not fit
// fails with a limit. A seed mixes the loads, and pauses nodes meanwhile.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Random } from "../../packages/bridge/test/simulator/random.ts";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { StreamScene, served } from "./scene.ts";

const FIRST_SEED = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);
const LIMIT_MIB = 512;
const LIMIT = `data:text/javascript,process.constrainedMemory=()=>${LIMIT_MIB * 2 ** 20}`;
/** What Node.js reports in a container of that size, and the heap that it takes there. */
const HEAP = { NODE_OPTIONS: `--import=${LIMIT} --max-old-space-size=256 --max-semi-space-size=4` };
const ENDINGS = /^\[(ok|\{not_started,limit\}|\{failed,system_limit\}|,|\s)+\]$/;

const scene = new StreamScene();
let shops: Beam[];
let billings: Beam[];
let bridge: RunningBridge;

beforeAll(async () => {
  await scene.start(25, "test/streams/crowd.ex");
  const start = (id: string) => Promise.all([1, 2].map((number) => scene.node(`${id}${number}`)));
  [shops, billings] = await Promise.all([start("shop"), start("billing")]);
  for (const node of billings) await node.eval("'Elixir.Crowd':start_sink()");

  const cluster = (id: string, nodes: Beam[]) => {
    const { hosts: _, epmd, ...place } = scene.cluster("a", id);
    return { ...place, epmd: { port: epmd.port }, discovery: { hosts: nodes.map(({ node }) => node) } };
  };
  const route = { from: "shop", to: "billing", nodes: "billing*" };
  const file = {
    pool: {},
    admin: { listen: { port: 0 } },
    clusters: { shop: cluster("shop", shops), billing: cluster("billing", billings) },
    routes: [
      { ...route, function: ["Crowd.*", "Billing.Api.hello/0"], balance: "round_robin" },
      { ...route, name: "sink" },
    ],
  };
  const commands = scene.ends.add(new BridgeCommands(), (one) => one.stop());
  bridge = await commands.run("isthmus.yaml", JSON.stringify(file), HEAP);
  for (const shop of shops) await served(shop);
});
afterAll(() => scene.ends.run());

/** The most that the bridge has had in memory, without the files that the kernel can take back. */
function peakMib(): number {
  const status = readFileSync(`/proc/${bridge.pid}/status`, "utf8");
  const kib = (key: string): number => Number(new RegExp(`${key}:\\s+(\\d+)`).exec(status)![1]);
  return Math.round((kib("VmHWM") - kib("RssFile")) / 1024);
}

function someLoad(random: Random): string {
  const large = (): string => {
    const megabytes = random.pick([5, 20, 60, 120]);
    return `${Math.ceil(150 / megabytes)}, ${random.pick(["blob", "strings"])}, ${megabytes * 1_000_000}`;
  };
  return random.pick([
    () => `requests(${large()})`,
    () => `answers(${large()})`,
    () => `flood(${random.pick(["15000, 10000", "150, 1000000"])})`,
    () => "casts(16000, 5000)",
    () => `streams(${random.pick(["1200, 60000", "12, 10000000"])})`,
  ])();
}

it.each([0, 1, 2].map((offset) => FIRST_SEED + offset))(
  "the mix of seed %i fits into the container",
  { timeout: 600_000 },
  async (seed) => {
    const random = new Random(seed);
    const loads = Array.from({ length: 8 }, () => ({ shop: random.pick(shops), call: someLoad(random) }));
    const results = Promise.all(
      loads.map(({ shop, call }) => shop.eval(`'Elixir.Crowd':${call}`, { timeoutMs: 500_000 })),
    );

    // What is sent to a paused node piles up in the bridge.
    for (let pauses = 0; pauses < 3; pauses++) {
      const node = random.pick([...shops, ...billings]);
      await sleep(random.int(300, 1500));
      node.pause();
      await sleep(2000);
      node.resume();
    }

    for (const [at, result] of (await results).entries()) expect(result, loads[at].call).toMatch(ENDINGS);
    for (const shop of shops) await served(shop);
    expect(peakMib(), loads.map(({ call }) => call).join()).toBeLessThanOrEqual(LIMIT_MIB);
  },
);
