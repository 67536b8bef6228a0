// Single examples of the guarantees in docs/reference/guarantees.md. The simulator looks for the races.
import { type Down, startPg } from "@isthmus/core";
import { atom, encode, type Pid, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import {
  BRIDGE,
  down,
  failure,
  ORDERS,
  ROUTE,
  startTwoClusters,
  startWithOpenPids,
  type TwoClusters,
} from "./two-clusters.ts";

const LIMIT = 100_000;
const SYSTEM_LIMIT = atom("system_limit");
const [REG_SEND, MONITOR_P] = [6, 19];

/** A process in each cluster, with the proxy pid by which each knows the other. */
async function pair(two: TwoClusters) {
  const [near, far] = [two.shop1.spawn({ trapExit: true }), two.billing1.spawn({ trapExit: true })];
  const farHere = await two.give(far.pid);
  near.send(farHere, near.pid);
  return { near, far, farHere, nearThere: await far.receive<Pid>() };
}

describe("a message that is dropped at a limit", () => {
  it("fires the monitors of both processes before a later message arrives, and no others", async () => {
    await using two = await startWithOpenPids({ limits: { maxMessageBytes: LIMIT } });
    const { near, far, farHere, nearThere } = await pair(two);
    const others = await pair(two);
    const seen: Term[] = [];
    const onDown = ({ reason }: Down) => void seen.push(reason);
    const fired = down(near, farHere);
    far.monitor(nearThere, { onDown });
    near.monitor(others.farHere, { onDown: () => void seen.push(atom("unrelated")) });
    others.far.monitor(nearThere, { onDown: () => void seen.push(atom("unrelated")) });
    await two.settled();
    near.send(farHere, Buffer.alloc(2 * LIMIT));
    near.send(farHere, atom("later"));
    seen.push(await far.receive());
    expect((await fired).reason).toBe(SYSTEM_LIMIT);
    await two.settled();
    expect(seen).toEqual([SYSTEM_LIMIT, atom("later")]);
    expect(two.relations).toBe(2);
  });

  it("breaks their link", async () => {
    await using two = await startWithOpenPids({ limits: { maxMessageBytes: LIMIT } });
    const { near, far, farHere, nearThere } = await pair(two);
    near.link(farHere);
    await two.settled();
    near.send(farHere, Buffer.alloc(2 * LIMIT));
    expect(await near.receive()).toEqual(tuple(atom("EXIT"), farHere, SYSTEM_LIMIT));
    expect([far.alive, nearThere.node.text, two.relations]).toEqual([true, BRIDGE, 0]);
  });

  it("fires nothing when a rule has denied it", async () => {
    await using two = await startTwoClusters({ policy: [{ action: "allow", pid: true, maxBytes: 1000 }] });
    const { near, far, farHere } = await pair(two);
    near.monitor(farHere);
    near.send(farHere, Buffer.alloc(2000));
    near.send(farHere, atom("later"));
    expect(await far.receive()).toBe(atom("later"));
    await two.settled();
    expect([near.mailboxSize, two.relations]).toEqual([0, 1]);
  });
});

describe.each([1024, 65_536])("with max_message_bytes at %i, which is less than a fragment", (limit) => {
  it.each([limit + 500, 66_000, 300_000])(
    "a call of %i bytes fails, and its node stays connected",
    async (size) => {
      await using two = await startTwoClusters({ limits: { maxMessageBytes: limit } });
      const connection = two.shop1.connection(atom(BRIDGE));
      expect(await failure(two.shop1.call(ORDERS, Buffer.alloc(size)))).toBe(SYSTEM_LIMIT);
      expect(await two.shop1.call(ORDERS, Buffer.alloc(limit - 500))).toHaveLength(limit - 500);
      expect(two.shop1.connection(atom(BRIDGE))).toBe(connection);
      expect(two.clusters.denied).toMatchObject([{ reason: "larger than max_message_bytes" }]);
    },
  );

  it("a larger exit reason or result is dropped at the limit", async () => {
    await using two = await startWithOpenPids({ limits: { maxMessageBytes: limit } });
    const { near, far, farHere } = await pair(two);
    const fired = down(near, farHere);
    await two.settled();
    far.exit(tuple(atom("shutdown"), Buffer.alloc(limit + 500)));
    expect((await fired).reason).toBe(SYSTEM_LIMIT);
    const { denied, dropped, clusters } = two.clusters.bridge.status();
    expect([denied, dropped, clusters[1]!.overLimit]).toEqual([0, 1, { MESSAGE_LIMIT: 1 }]);
    expect(two.clusters.log.at(-1)).toMatchObject({ message: "signal dropped" });
  });

  it("a reload raises the limit of the connections that are open", async () => {
    await using two = await startTwoClusters({ limits: { maxMessageBytes: limit } });
    const request = Buffer.alloc(500_000);
    expect(await failure(two.shop1.call(ORDERS, request))).toBe(SYSTEM_LIMIT);
    const { bridge } = two.clusters;
    await bridge.reload({ routes: bridge.status().routes, limits: { maxMessageBytes: 1_000_000 } });
    await expect(two.shop1.call(ORDERS, request)).resolves.toBeDefined();
  });
});

it.each([
  ["even if a reload allows it", false],
  ["even if the caller's node disconnects while the request is queued", true],
])("a request is not delivered after its monitor was told noproc, %s", async (_, disconnects) => {
  await using two = await startTwoClusters();
  const ledger = two.billing1.spawn({ name: "ledger" });
  const peer = await two.clusters.raw("shop", "raw1");
  const [me, refused] = [peer.pid(5), peer.reference(1, 2, 3)];
  peer.send(tuple(MONITOR_P, me, atom("ledger"), refused));
  await peer.next(({ control, body }) => (body ?? control.elements.at(-1)) === atom("noproc"));
  await two.clusters.bridge.reload({ routes: [ROUTE, { ...ROUTE, name: "ledger" }] });
  const release = two.holdBilling();
  for (const [ref, request] of [
    [refused, "first"],
    [peer.reference(4, 5, 6), "second"],
  ] as const)
    peer.send(
      tuple(REG_SEND, me, atom(""), atom("ledger")),
      encode(tuple(atom("$gen_call"), tuple(me, ref), atom(request))),
    );
  if (disconnects) {
    peer.close();
    await expect.poll(() => two.clusters.bridge.node("shop").connection(atom(peer.name))).toBeUndefined();
  }
  release();
  expect(await ledger.receive()).toMatchObject({
    elements: [atom("$gen_call"), expect.anything(), atom("second")],
  });
});

it("a broadcast to many members is not overtaken by a later message to one of them", {
  tags: ["long"],
}, async () => {
  const groups = [
    { from: "shop", to: "billing", groups: ["all"], mode: "fan_out", operations: ["info"] },
  ] as const;
  await using two = await startWithOpenPids({ groups });
  const [here, there] = [startPg(two.shop1), startPg(two.billing1)];
  const last = two.billing1.spawn();
  there.join(atom("all"), [...Array.from({ length: 2000 }, () => two.billing1.spawn()), last]);
  const lastHere = await two.give(last.pid);
  await expect.poll(() => two.clusters.bridge.status().groups[0]?.members).toBe(2001);
  await expect.poll(() => here.members(atom("all"))).toHaveLength(1);
  const sender = two.shop1.spawn();
  for (let i = 0; i < 10; i++) sender.send(i % 2 === 0 ? here.members(atom("all"))[0]! : lastHere, i);
  for (let i = 0; i < 10; i++) expect(await last.receive()).toBe(i);
});

it("a third cluster gets no replies from a cluster whose functions another may call", async () => {
  const clusters = { shop: ["shop1"], billing: ["billing1"], stock: ["stock1"] };
  const policy = [
    { action: "allow", from: ["shop"], to: ["billing"], rpc: ["a:b/0"], nodes: ["billing1@billing"] },
  ] as const;
  const routes = [ROUTE, { from: "stock", to: "shop", name: "relay", nodes: ["shop1@shop"] }];
  await using two = await startTwoClusters({ clusters, policy, routes });
  // The shop passes one of billing's pids on to stock, which has no route to billing.
  const far = two.billing1.spawn();
  const farInShop = await two.give(far.pid);
  two.shop1.serve("relay", { call: () => farInShop });
  const stock1 = two.clusters.node("stock1");
  const farInStock = (await stock1.call({ name: "relay", node: BRIDGE }, 0)) as Pid;
  const forged = stock1.spawn();
  forged.send(farInStock, tuple(forged.monitor({ name: "relay", node: BRIDGE }), atom("answer")));
  await expect
    .poll(() => two.clusters.denied)
    .toMatchObject([{ cluster: "stock", operation: "reply", rule: "default:deny" }]);
  expect(far.mailboxSize).toBe(0);
});

it("a proxy pid for one of the bridge's own processes reaches no process", async () => {
  await using two = await startTwoClusters();
  const own = two.clusters.bridge.node("billing").spawn();
  const proxy = await two.give(own.pid);
  const sender = two.shop1.spawn();
  sender.send(proxy, atom("hello"));
  expect((await down(sender, proxy)).reason).toBe(atom("noproc"));
  expect(own.mailboxSize).toBe(0);
});

it("a sender's exit does not hide that its queued message was dropped", { tags: ["long"] }, async () => {
  await using two = await startWithOpenPids();
  const { near, far, nearThere, farHere } = await pair(two);
  const fired = down(near, farHere);
  await two.settled();
  // This is copied over several turns of the event loop, and only then exceeds the limit on new atoms.
  far.send(nearThere, [
    Array(500_000).fill(0.5),
    Array.from({ length: 26_000 }, (_, i) => atom(`made_up_${i}`)),
  ]);
  far.exit(atom("normal"));
  expect((await fired).reason).toBe(SYSTEM_LIMIT);
});

it("dials a node that it has seen in a pid a second time, because discovery may be a moment behind", async () => {
  await using two = await startTwoClusters();
  const router = two.clusters.bridge.router("billing");
  using dial = vi.spyOn(router.node, "whenConnected");
  await router.dialUnknown(atom("billing9@billing"));
  expect(dial.mock.calls.filter(([node]) => node.text === "billing9@billing")).toHaveLength(2);
});

describe("the DOWN for a refused monitor", () => {
  /** Holds back the signals from billing. @returns a function that lets them go on */
  function holdAnswers(two: TwoClusters): () => void {
    const billing = two.clusters.bridge.router("billing");
    let release: () => void;
    billing.settling = new Promise<void>((resolve) => (release = resolve));
    return () => {
      billing.settling = undefined;
      release();
    };
  }

  it("does not wait for the messages of a process whose node is connected", async () => {
    await using two = await startWithOpenPids({ limits: { maxRelations: 1 } });
    const { near, far, farHere, nearThere } = await pair(two);
    // This monitor uses up the limit.
    near.monitor(ORDERS);
    const release = holdAnswers(two);
    far.send(nearThere, atom("earlier"));
    await expect.poll(() => two.clusters.bridge.router("billing").pendingBytes).toBeGreaterThan(0);
    for (const target of [farHere, ORDERS]) expect((await down(near, target)).reason).toBe(SYSTEM_LIMIT);
    expect(near.mailboxSize).toBe(0);
    release();
    expect(await near.receive()).toBe(atom("earlier"));
  });

  it("waits for the last messages of a node that has gone, even in a full queue, as long as max_relations allows", {
    tags: ["long"],
  }, async () => {
    // One node may have a quarter of the relations.
    await using two = await startWithOpenPids({ limits: { maxRelations: 12 } });
    const { near, far, farHere, nearThere } = await pair(two);
    const release = holdAnswers(two);
    far.send(nearThere, atom("last"));
    await expect.poll(() => two.clusters.bridge.router("billing").pendingBytes).toBeGreaterThan(0);
    await two.billing1.close();
    vi.spyOn(two.clusters.bridge.router("billing").limits.waiting, "accepts").mockReturnValue(false);
    const { relations } = two.clusters.bridge.router("shop").limits;
    const seen: string[] = [];
    const onDown = ({ reason }: Down) => void seen.push(`${reason.text} after ${near.mailboxSize}`);
    for (let i = 1; i <= 3; i++) {
      near.monitor(farHere, { onDown });
      await expect.poll(() => relations.total + seen.length).toBe(i);
    }
    release();
    await expect
      .poll(() => seen)
      .toEqual(["system_limit after 0", "noconnection after 1", "noconnection after 1"]);
    expect(relations.total).toBe(0);
    const shop = two.clusters.bridge.status().clusters.find(({ id }) => id === "shop")!;
    expect(shop.overLimit).toEqual({ RELATION_LIMIT: 1 });
    expect(two.clusters.denied).toMatchObject([{ operation: "monitor" }]);
  });
});

it("a message that only mentions a monitor which was told noproc is delivered", async () => {
  await using two = await startWithOpenPids();
  const [{ near, far, farHere }, dead] = [await pair(two), await pair(two)];
  dead.far.exit();
  const ref = await new Promise<Term>((resolve) => {
    const made = near.monitor(dead.farHere, { onDown: () => resolve(made) });
  });
  near.send(farHere, tuple(atom("worker_down"), tuple(dead.farHere, ref), atom("noproc")));
  near.send(farHere, atom("later"));
  expect(await far.receive()).not.toBe(atom("later"));
});

it("a drain forwards the casts that the bridge has not read yet", { tags: ["long"] }, async () => {
  await using two = await startWithOpenPids();
  const { near, far, farHere } = await pair(two);
  const { bridge } = two.clusters;
  for (let i = 0; i < 9000; i++) near.send(farHere, [i, Buffer.alloc(200)]);
  await bridge.drain(100_000);
  expect(bridge.router("shop").counters.forwarded).toBeGreaterThan(9000);
  await expect.poll(() => far.mailboxSize).toBe(9000);
});
