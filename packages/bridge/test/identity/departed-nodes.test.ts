import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atom, Pid } from "@isthmus/etf";
import { expect, it, onTestFinished } from "vitest";
import { CreationMap } from "../../src/identity/creation-map.ts";
import { Translator } from "../../src/identity/translator.ts";
import { failure, ORDERS, startTwoClusters } from "../router/two-clusters.ts";

/** With this limit, each cluster keeps 64 unconnected nodes. */
const LIMIT = 1024;
const pidOf = (name, creation = 7) => new Pid(atom(`${name}@h`), 60, 0, creation);

function cluster(name) {
  const self = atom(`bridge@${name}`);
  const connected = new Set();
  const map = new CreationMap(self, Buffer.alloc(32, name), 100, LIMIT);
  return {
    self,
    connected,
    map,
    creation: 9,
    creationOf: (node) => (connected.has(node) ? 7 : 0),
    trusts: () => false,
  };
}

function callersOf(billing, name) {
  const own = cluster(name);
  const [there, back] = [new Translator(own, billing), new Translator(billing, own)];
  let pods = 0;

  function deploy(count, afterEach = () => {}) {
    for (let i = 0; i < count; i++) {
      const pid = pidOf(`pod${pods++}`);
      own.connected.add(pid.node);
      there.pid(pid);
      own.connected.delete(pid.node);
      afterEach();
    }
  }
  return { own, there, back, deploy };
}

it("deployments never come near the limit, also with nodes that are only mentioned", () => {
  const billing = cluster("billing");
  const shop = callersOf(billing, "shop");
  let [jobs, highest] = [0, 0];
  shop.deploy(3000, () => {
    shop.there.pid(pidOf(`job${jobs++}`));
    highest = Math.max(highest, billing.map.usage);
  });
  expect(highest).toBeLessThan(0.15);
});

it("a node stays while it is connected, or while its pids cross in either direction", () => {
  const shop = callersOf(cluster("billing"), "shop");
  const pids = ["connected", "sent", "returned", "idle"].map((name) => pidOf(name));
  shop.own.connected.add(pids[0].node);
  const proxies = pids.map((pid) => shop.there.pid(pid));

  shop.deploy(500, () => [shop.there.pid(pids[1]), shop.back.pid(proxies[2])]);
  // A connection that breaks for a moment must not cost an idle node its entry.
  shop.own.connected.clear();
  shop.deploy(20);

  const returned = proxies.map((proxy) => shop.back.pid(proxy));
  expect(returned.slice(0, 3)).toEqual(pids.slice(0, 3));
  expect(returned[3].node).toBe(shop.own.self);
});

it("an idle node stays while it has a mirror, or is about to get one", () => {
  const billing = cluster("billing");
  const shop = callersOf(billing, "shop");
  const pids = ["mirrored", "settling"].map((name) => pidOf(name));
  const proxies = pids.map((pid) => shop.there.pid(pid));
  const [mirrored, settling] = billing.map.entries;
  mirrored.isMirrored = true;
  billing.map.settle(settling, new Promise(() => undefined));

  shop.deploy(500);
  expect(proxies.map((proxy) => shop.back.pid(proxy))).toEqual(pids);
});

it("a busy cluster does not take the share of a quiet one", () => {
  const billing = cluster("billing");
  const [shop, stock] = [callersOf(billing, "shop"), callersOf(billing, "stock")];
  const proxy = stock.there.pid(pidOf("idle"));
  shop.deploy(500);
  stock.deploy(60);
  expect(stock.back.pid(proxy)).toEqual(pidOf("idle"));
});

it.each([7, 0])("invented nodes with creation %i are refused, and leave room for real ones", (creation) => {
  const shop = callersOf(cluster("billing"), "shop");
  expect(() => {
    for (let i = 0; i <= LIMIT; i++) shop.there.pid(pidOf(`invented${i}`, creation));
  }).toThrow(/max_identities/);
  expect(() => shop.deploy(100)).not.toThrow();
});

it("a large state file loads whole and then shrinks, and a forgotten pid is dead", async () => {
  const folder = mkdtempSync(join(tmpdir(), "departed-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const options = { stateFile: join(folder, "state.json"), limits: { maxIdentities: LIMIT } };
  const saved = () => JSON.parse(readFileSync(options.stateFile, "utf8"));

  const first = await startTwoClusters(options);
  const oldProxy = await first.shop1.call(ORDERS, 0).then(() => {
    const shop = first.clusters.bridge.router("shop");
    return shop.direction(first.clusters.bridge.router("billing")).translator.pid(first.shop1.spawn().pid);
  });
  await first.clusters.close();

  const state = saved();
  const { nodes } = state.clusters.billing;
  const [, origin, , ...rest] = nodes[0];
  while (nodes.length < 1000) nodes.push([nodes.length + 4, origin, `old${nodes.length}@shop`, ...rest]);
  writeFileSync(options.stateFile, JSON.stringify(state));

  await using two = await startTwoClusters(options);
  expect(two.clusters.bridge.router("billing").map.size).toBe(1000);
  for (let i = 0; i < 20; i++) await two.settled(await two.clusters.start(`pod${i}@shop`));
  expect(await failure(two.billing1.call(oldProxy, 0))).toBe(atom("noproc"));

  await two.clusters.close();
  expect(saved().clusters.billing.nodes.length).toBeLessThan(100);
});
