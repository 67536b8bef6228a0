// The promise: under the chart's heap limit, an untrusted cluster's denied calls need little memory, and
// allowed calls go on.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { BridgeCommands } from "../support/bridge-command.ts";
import { elixir, startElixirBeam } from "../support/elixir-beam.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { isNightly } from "../support/nightly.ts";
import { root } from "../support/pages.ts";

const FUNCTIONS = 1000;
const WARM_UP = isNightly ? 5000 : 1000;
const CALLS = isNightly ? 200_000 : 4000;
const PROBE = `require("node:v8").setFlagsFromString("--expose-gc");
const collect = require("node:vm").runInNewContext("gc");
process.on("SIGUSR2", () => (collect(), collect(), console.log("\\nlive heap " + process.memoryUsage().heapUsed)));`;

const commands = new BridgeCommands();
let epmd: Epmd;
let nodes = [];

beforeAll(async () => {
  epmd = await startEpmd();
  const start = (id) =>
    startElixirBeam({ name: `${id}1@127.0.0.1`, cookie: `cookie_of_${id}`, epmdPort: epmd.port }, [
      `${root}test/strict/flood.exs`,
    ]);
  nodes = await Promise.all(["partner", "billing"].map(start));
});
afterEach(() => commands.kill());
afterAll(async () => {
  await commands.stop();
  await Promise.all(nodes.map((node) => node.stop()));
  await epmd.stop();
});

async function startBridge() {
  const cluster = (id) =>
    `node: in_${id}@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }, discovery: { hosts: [${id}1@127.0.0.1] }`;
  const exported = Array.from({ length: FUNCTIONS }, (_, i) => `Billing.Api.f${i}/1`);
  const file = `
admin: { listen: { port: 0 } }
clusters:
  partner: { ${cluster("partner")}, untrusted: true }
  billing: { ${cluster("billing")} }
routes:
  - { from: partner, to: billing, function: [${exported}], nodes: "billing*" }
  - { from: partner, to: billing, function: Partner.Flood.echo/1, nodes: "billing*" }
`;
  const NODE_OPTIONS = `--max-old-space-size=256 --require ${commands.write("probe.cjs", PROBE)}`;
  const bridge = await commands.run("isthmus.yaml", file, { NODE_OPTIONS });
  await bridge.ready();
  return bridge;
}

async function liveHeap(bridge) {
  const readings = () => [...bridge.output.matchAll(/^live heap (\d+)$/gm)];
  const known = readings().length;
  bridge.signal("SIGUSR2");
  await expect.poll(() => readings().length).toBeGreaterThan(known);
  return Number(readings().at(-1)[1]);
}

async function flood(kind, from, to) {
  for (let first = from; first < to; first += 5000) {
    const calls = `${first}..${Math.min(first + 5000, to) - 1}`;
    const run = `Partner.Flood.run(:"in_partner@127.0.0.1", :${kind}, ${FUNCTIONS}, ${calls})`;
    expect(await elixir(nodes[0], run)).toBe(":ok");
  }
}

it.each(isNightly ? ["long", "short"] : ["long"])(
  "survives denied calls with %s changing reasons",
  { timeout: 1_200_000 },
  async (kind) => {
    const bridge = await startBridge();
    await flood(kind, 0, WARM_UP);
    const before = await liveHeap(bridge);
    await flood(kind, WARM_UP, CALLS);

    expect((await liveHeap(bridge)) - before).toBeLessThan(30_000_000);
    const { denied, causes, denials } = JSON.parse((await bridge.get("/status")).text).bridge;
    expect(denied).toBe(CALLS);
    expect(JSON.stringify([causes, denials]).length).toBeLessThan(500_000);
  },
);
