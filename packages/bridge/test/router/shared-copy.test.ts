// A broadcast is read once, and its receivers cannot tell.
// `test/groups/mixed-receivers.test.ts` has real nodes.
import { startPg } from "@isthmus/core";
import { type Atom, atom, encode, type Pid, parseTerm, type Term, type Tuple, tuple } from "@isthmus/etf";
import { TermCopier } from "@isthmus/etf/raw";
import { afterEach, expect, it, vi } from "vitest";
import { phoenixPubSub } from "../../src/index.ts";
import { savedCopies } from "../../src/router/flow/saved-copies.ts";
import { MAX_NAMES } from "../../src/router/limits/name-budget.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, startTwoClusters } from "./two-clusters.ts";

const NODES = ["billing1", "billing2", "billing3", "billing4"];
const ENTRY = phoenixPubSub({ from: "shop", to: "billing", name: "App", topics: ["a"] });

const rows = (count: number): Term[] =>
  Array.from({ length: count }, (_, i) => parseTerm(`#{id => ${i}, name => <<"row">>, state => open}`));

afterEach(() => void vi.restoreAllMocks());

/** Starts a PubSub's worker on each of four nodes. */
async function start(options = {}) {
  const clusters = { shop: ["shop1"], billing: NODES };
  const two = await startTwoClusters({ clusters, groups: [ENTRY], ...options });
  const { bridge } = two.clusters;
  const payloads = NODES.map((name) => {
    const got: Term[] = [];
    const node = two.clusters.node(name);
    const worker = node.spawn({ onMessage: (message) => void got.push((message as Tuple).elements[2]!) });
    startPg(node, { scope: "Elixir.Phoenix.PubSub" }).join(atom("Elixir.App.Adapter"), worker);
    return got;
  });
  await expect.poll(() => bridge.status().groups[0].members).toBe(NODES.length);

  const sender = two.shop1.spawn();
  const broadcast = (payload: Term) =>
    sender.send(
      { name: "Elixir.App.Adapter", node: BRIDGE },
      tuple(atom("forward_to_local"), "a", payload, atom("Elixir.Phoenix.PubSub")),
    );
  const counts = () => payloads.map(({ length }) => length);
  const stateOfNode = (name: string) => stateOf(bridge.node("billing").connection(atom(`${name}@billing`))!);

  /** Keeps the copies for a node waiting. @returns the function that lets them go */
  const hold = (name: string) => {
    const { system } = stateOfNode(name);
    let release!: () => void;
    const asked = new Promise<void>((resolve) => {
      release = resolve;
    });
    system.learn = () => asked;
    return () => {
      system.learn = () => undefined;
      release();
    };
  };
  return Object.assign(two, { bridge, sender, payloads, broadcast, counts, stateOfNode, hold });
}

/** Counts the walks over terms of more than 2,000 bytes. */
function countWalks(): () => number {
  const spies = [vi.spyOn(TermCopier.prototype, "copy"), vi.spyOn(TermCopier.prototype, "start")];
  return () => spies.flatMap(({ mock }) => mock.calls.filter(([, start, end]) => end - start > 2000)).length;
}

it.each([
  ["a small one", rows(170)],
  ["one that is read in slices", rows(30_000)],
  [
    "one with large binaries",
    [rows(20), Buffer.alloc(40_000, 1), rows(20), Buffer.alloc(70_000, 2), rows(1)],
  ],
])("a broadcast is read once, and arrives whole on every node: %s", async (_, payload) => {
  await using two = await start();
  const walks = countWalks();
  const saved = savedCopies.bytes;
  two.broadcast(payload);

  await expect.poll(two.counts).toEqual([1, 1, 1, 1]);
  expect(walks()).toBe(1);
  expect(two.payloads.map(([got]) => encode(got!).equals(encode(payload)))).toEqual([true, true, true, true]);
  expect(savedCopies.bytes).toBe(saved);
});

it("saves no copy of a broadcast that is little more than a binary", async () => {
  await using two = await start();
  two.hold("billing2");
  const saved = savedCopies.bytes;
  two.broadcast(Buffer.alloc(20_000));
  await expect.poll(two.counts).toEqual([1, 0, 1, 1]);
  expect(savedCopies.bytes).toBe(saved);
});

it("broadcasts that wait for a node are not read again, and keep their order", async () => {
  await using two = await start();
  const release = two.hold("billing2");
  const walks = countWalks();
  const sent = [1, 2, 3, 4, 5].map((n) => tuple(atom(`event_${n}`), rows(160 + n)));
  for (const payload of sent) two.broadcast(payload);
  await expect.poll(two.counts).toEqual([5, 0, 5, 5]);

  release();
  await expect.poll(two.counts).toEqual([5, 5, 5, 5]);
  expect(walks()).toBe(sent.length);
  for (const got of two.payloads) expect(got).toEqual(sent);
});

it("the copies that are saved for a stalled node have a limit, and the node still gets everything", async () => {
  await using two = await start();
  const release = two.hold("billing2");
  const sent = Array.from({ length: 12 }, (_, n) => Buffer.alloc(1024 * 1024, n));
  for (const payload of sent) two.broadcast([payload, rows(20)]);
  await expect.poll(two.counts).toEqual([12, 0, 12, 12]);
  expect(savedCopies.bytes).toBeGreaterThan(1024 * 1024);
  expect(savedCopies.bytes).toBeLessThanOrEqual(8 * 1024 * 1024);

  release();
  await expect.poll(two.counts).toEqual([12, 12, 12, 12]);
  const binaries = two.payloads[1]!.map((got) => (got as Buffer[])[0]!);
  expect(Buffer.concat(binaries).equals(Buffer.concat(sent))).toBe(true);
});

it.each([
  ["small", 200],
  ["large", 10_000],
])("the atoms of a %s broadcast count against the budget of each node that lacks them", async (_, count) => {
  await using two = await start();
  two.broadcast(rows(1));
  await expect.poll(two.counts).toEqual([1, 1, 1, 1]);
  const shop = two.bridge.router("shop");
  const charge = (node: string, name: Atom) =>
    two.stateOfNode(node).budget.charge(shop, atom(two.shop1.name), name);
  const share = MAX_NAMES[0] / 4;
  const used = () => NODES.map((name) => Math.round(two.stateOfNode(name).budget.usage()[0] * share));

  // The distribution header has room for only 255 of them, so the others are written out.
  const atoms = Array.from({ length: 300 }, (_, i) => atom(`new_${i}`));
  for (const known of atoms) charge("billing1", known);
  for (const known of atoms.slice(0, 100)) charge("billing2", known);
  for (let i = used()[2]!; i < share - 299; i++) charge("billing3", atom(`filler_${i}`));
  const before = used();

  two.broadcast([atoms, rows(count)]);
  await expect.poll(() => two.bridge.status().clusters[0].overLimit).toEqual({ NAME_LIMIT: 1 });
  await expect.poll(two.counts).toEqual([2, 2, 1, 2]);
  const [first, second, , fourth] = used().map((now, i) => now - before[i]!);
  expect([first, second, fourth]).toEqual([0, 200, 300]);
});

it("an edit for one node does not reach the copies for the others", async () => {
  await using two = await start();
  const frame = (location: string) => parseTerm(`[{m, f, 1, [${location}{line, 7}]}]`);
  two.broadcast([frame("{error_info, #{module => os}}, "), rows(200)]);

  await expect.poll(two.counts).toEqual([1, 1, 1, 1]);
  for (const got of two.payloads) expect(got).toEqual([[frame(""), rows(200)]]);
});

it("a copy that has waited has the pids that are valid by then", async () => {
  await using two = await start();
  const release = two.hold("billing2");
  two.broadcast([two.sender.pid, rows(200)]);
  await expect.poll(two.counts).toEqual([1, 0, 1, 1]);

  const { map } = two.bridge.router("billing");
  const entry = [...map.entries].find(({ node }) => node.text === two.shop1.name)!;
  map.rename(entry, atom("mirror@isthmus"));
  release();
  await expect.poll(two.counts).toEqual([1, 1, 1, 1]);
  const nodes = two.payloads.map(([got]) => ((got as Term[])[0] as Pid).node.text);
  expect(nodes).toEqual([BRIDGE, "mirror@isthmus", BRIDGE, BRIDGE]);
});

it("an untrusted sender's large broadcast is judged like a small one, and uses no budget", async () => {
  await using two = await start({ untrusted: { shop: { atoms: ["id", "name", "state", "open"] } } });
  two.broadcast(rows(200));
  await expect.poll(two.counts).toEqual([1, 1, 1, 1]);
  const usage = () => NODES.map((name) => two.stateOfNode(name).budget.usage());
  const before = usage();

  two.broadcast([rows(200), atom("unlisted")]);
  two.broadcast(1);
  await expect.poll(() => two.payloads.map((got) => got.slice(1))).toEqual([[1], [1], [1], [1]]);
  expect([two.bridge.status().denied, usage()]).toEqual([1, before]);
});
