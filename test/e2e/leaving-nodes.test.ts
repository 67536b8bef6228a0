import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { until } from "../support/two-clusters.ts";

const epmds: Epmd[] = [];
const beams: Beam[] = [];
let bridges: BridgeCommands;
let folder: string;
beforeEach(() => {
  bridges = new BridgeCommands();
  folder = mkdtempSync(join(tmpdir(), "isthmus-leaving-"));
});
afterEach(async () => {
  rmSync(folder, { recursive: true });
  await bridges.stop();
  for (const beam of beams.splice(0)) await beam.stop();
  for (const epmd of epmds.splice(0)) await epmd.stop();
});

/** A bridge that finds three nodes in a file, and calls them in turn. @param more for its configuration */
async function threeNodes(more = "") {
  epmds.push(await startEpmd(), await startEpmd());
  const start = async (name: string, i: number): Promise<Beam> => {
    const beam = await startBeam({ name: `${name}@127.0.0.1`, cookie: "biscuit", epmdPort: epmds[i]!.port });
    beams.push(beam);
    return beam;
  };
  const shop = await start("shop", 0);
  const [old, hung, fresh] = [await start("old", 1), await start("hung", 1), await start("zoo", 1)];
  for (const beam of [old, hung, fresh]) await beam.eval("isthmus_probe:orders(orders)");
  const list = join(folder, "nodes");
  const named = (...nodes: string[]): void =>
    writeFileSync(list, nodes.map((name) => `${name}@127.0.0.1\n`).join(""));
  named("old", "hung", "zoo");
  const bridge = await bridges.run(
    "leaving.yaml",
    `clusters:
  shop: { node: bridge@127.0.0.1, cookie: biscuit, listen: { host: 127.0.0.1 }, epmd: { port: ${epmds[0]!.port} }, discovery: { hosts: [shop@127.0.0.1] } }
  billing:
    node: other_bridge@127.0.0.1
    cookie: biscuit
    listen: { host: 127.0.0.1 }
    epmd: { port: ${epmds[1]!.port} }
    discovery: { strategy: custom, config: { file: ${list}, polling_interval: 200 } }
routes:
  - { from: shop, to: billing, name: orders, nodes: ["*@127.0.0.1"], balance: round_robin }
${more}
admin: { listen: { port: 0 } }
`,
  );
  await bridge.ready();
  const peers = (beam: Beam) => beam.eval("nodes(hidden)");
  await until(async () => (await peers(fresh)) !== "[]" && (await peers(old)) !== "[]", "all are connected");
  await until(() => bridge.output.includes("hung@127.0.0.1"), "the third one, too");
  const answered = async (): Promise<Set<string>> => {
    const nodes = new Set<string>();
    for (let call = 0; call < 6; call++) {
      const answer = await shop.eval("gen_server:call({orders, 'bridge@127.0.0.1'}, whoami)");
      nodes.add(/'(\w+)@/.exec(answer)![1]!);
    }
    return nodes;
  };
  await until(async () => (await answered()).size === 3, "each node is called");
  return { bridge, old, hung, fresh, named, peers, answered };
}

it("nodes that their source no longer names keep their connections and get no new calls; a hung one is dropped", async () => {
  const { bridge, old, hung, fresh, named, peers, answered } = await threeNodes();
  await hung.pause();
  named("zoo");
  await until(() => bridge.output.includes("silent node disconnected"), "the hung node is dropped");
  expect(await answered()).toEqual(new Set(["zoo"]));
  expect(await peers(old)).toBe("['other_bridge@127.0.0.1']");
  // it is the only one that is left
  await fresh.stop();
  await until(
    async () => (await answered().catch(() => new Set())).has("old"),
    "it is called if no other matches",
  );
  await hung.resume();
});

it("they get no new calls either where the bridge follows nodes() for visible mirrors", async () => {
  const pairs = "pairs: [{ clusters: [shop, billing], trust: full, visible: true }]";
  const { bridge, old, fresh, named, answered } = await threeNodes(pairs);
  await fresh.eval(`net_adm:ping('${old.node}')`);
  const members = 'isthmus_discovery_nodes{cluster="billing",topology="nodes()",connected="true"}';
  await expect.poll(() => bridge.metric(members)).toBeGreaterThanOrEqual(2);
  named("zoo");
  await expect.poll(answered).toEqual(new Set(["zoo"]));
});
