import { type Atom, atom, Pid, Reference } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { CreationMap } from "../../src/identity/creation-map.ts";
import { type ClusterNames, openProxy, Translator } from "../../src/identity/translator.ts";

const LIMIT = 10;

/** A cluster with the nodes `a1@h` and so on. The bridge's node there is `bridge@NAME`, with creation 9. */
function cluster(name: string, trusted: readonly string[] = []): ClusterNames & { readonly name: string } {
  const self = atom(`bridge@${name}`);
  return {
    name,
    self,
    creation: 9,
    map: new CreationMap<ClusterNames>(self, Buffer.alloc(32, name), 100, LIMIT),
    creationOf: () => 7,
    trusts: (other) => trusted.includes((other as { readonly name?: string }).name ?? ""),
  };
}

const pid = (node: string, id: number, creation = 7, serial = 0) => new Pid(atom(node), id, serial, creation);

describe("a pid", () => {
  const [shop, billing, stock] = [cluster("shop"), cluster("billing"), cluster("stock")];
  const there = new Translator(shop, billing);
  const back = new Translator(billing, shop);

  it("becomes a proxy of the bridge, and the same pid on its way back", () => {
    const own = pid("shop1@h", 60);
    const proxy = there.pid(own);
    expect(proxy.node).toBe(billing.self);
    expect([proxy.id, proxy.serial]).not.toEqual([60, 0]);
    expect(there.pid(own)).toEqual(proxy);
    expect(back.pid(proxy)).toEqual(own);
  });

  it("has a different creation for each incarnation of its node", () => {
    const creations = [7, 8].map((creation) => there.pid(pid("shop1@h", 60, creation)).creation);
    expect(new Set(creations).size).toBe(2);
  });

  it("with creation 0 belongs to the node's current incarnation", () => {
    expect(there.pid(pid("shop1@h", 60, 0))).toEqual(there.pid(pid("shop1@h", 60, 7)));
  });

  it("can be passed on to a third cluster, and back", () => {
    const own = pid("shop1@h", 61);
    const seen = new Translator(billing, stock).pid(there.pid(own));
    expect(seen.node).toBe(stock.self);
    expect(new Translator(stock, billing).pid(seen)).toEqual(there.pid(own));
    expect(new Translator(stock, shop).pid(seen)).toEqual(own);
  });

  it("with other numbers, another creation, or from another cluster is a forgery", () => {
    const proxy = there.pid(pid("shop1@h", 62));
    const other = there.pid(pid("shop2@h", 62));
    const elsewhere = new Translator(shop, stock).pid(pid("shop1@h", 62));
    const forgeries = [
      new Pid(proxy.node, proxy.id ^ 1, proxy.serial, proxy.creation),
      new Pid(proxy.node, 62, 0, proxy.creation),
      new Pid(proxy.node, proxy.id, proxy.serial, other.creation),
      new Pid(proxy.node, elsewhere.id, elsewhere.serial, proxy.creation),
      new Pid(proxy.node, proxy.id, proxy.serial, 1234),
    ];
    for (const forged of forgeries) {
      const remote = billing.map.get(forged.node, forged.creation);
      expect(remote && openProxy(billing.map, forged, remote)).toBeUndefined();
      // Inside a message, the forgery becomes a pid that belongs to no process.
      expect(back.pid(forged).node).toBe(shop.self);
    }
  });
});

it("an alias keeps its first word, which is part of the seal", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const own = new Reference(atom("shop1@h"), 7, [300, 400, 500, 60, 0]);
  const proxy = new Translator(shop, billing).reference(own);
  expect(proxy.words[0]).toBe(300);
  expect(proxy.words.slice(1, 3)).not.toEqual([400, 500]);
  const back = new Translator(billing, shop);
  expect(back.reference(proxy)).toEqual(own);
  const [first = 0, ...rest] = proxy.words;
  expect(back.reference(new Reference(proxy.node, proxy.creation, [first + 1, ...rest])).node).toBe(
    shop.self,
  );
});

it("a two-word reference, as AtomVM creates them, comes back with two words", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const own = new Reference(atom("board@h"), 7, [0, 4000]);
  const proxy = new Translator(shop, billing).reference(own);
  expect(proxy.words.length).toBe(3);
  expect(new Translator(billing, shop).reference(proxy)).toEqual(own);
});

it("keeps its numbers between clusters with full trust, but not for a third one", () => {
  const [shop, next, stock] = [cluster("shop", ["next"]), cluster("next", ["shop"]), cluster("stock")];
  const proxy = new Translator(shop, next).pid(pid("shop1@h", 60));
  expect([proxy.id, proxy.serial]).toEqual([60, 0]);
  // This includes a pid that was never translated, because it may have crossed inside a binary.
  const inBinary = new Pid(proxy.node, 61, 0, proxy.creation);
  expect(new Translator(next, shop).pid(inBinary)).toEqual(pid("shop1@h", 61));
  expect(new Translator(next, stock).pid(proxy).id).not.toBe(60);
});

it("with full trust, an alias whose pid is damaged does not reach its node, unless the node makes such references", () => {
  const [shop, next] = [cluster("shop", ["next"]), cluster("next", ["shop"])];
  const [there, back] = [new Translator(shop, next), new Translator(next, shop)];
  const own = (fourth: number) => new Reference(atom("shop1@h"), 7, [300, 0x10000, 500, fourth, 0]);
  const proxy = there.reference(own(0x503));
  const damaged = new Reference(proxy.node, proxy.creation, own(0x502).words);
  expect(back.reference(proxy)).toEqual(own(0x503));
  expect(back.reference(damaged).node).toBe(shop.self);
  expect(back.reference(there.reference(own(0x502)))).toEqual(own(0x502));
});

it("processes of a mirrored node have the mirror's name, and older proxies stay valid", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const there = new Translator(shop, billing);
  const own = pid("shop1@h", 60);
  const before = there.pid(own);
  const mirror = atom("shop1@mirror");
  billing.map.rename(billing.map.get(before.node, before.creation)!, mirror);
  const after = there.pid(own);
  expect(after).toEqual(new Pid(mirror, before.id, before.serial, before.creation));
  const back = new Translator(billing, shop);
  expect([back.pid(before), back.pid(after)]).toEqual([own, own]);
});

it("a node can have the name of a former mirror", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const there = new Translator(shop, billing);
  const name = "shop1@billing";
  const proxy = there.pid(pid("shop1@h", 60));
  billing.map.rename(billing.map.get(proxy.node, proxy.creation)!, atom(name));
  const back = new Translator(billing, shop);
  const own = pid(name, 60);
  expect(there.pid(back.pid(own))).toEqual(own);
});

it("limits the number of node incarnations that a cluster knows", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const there = new Translator(shop, billing);
  for (let i = 0; i < LIMIT; i++) there.pid(pid(`made_up${i}@h`, 1));
  expect(() => there.pid(pid("one_more@h", 1))).toThrow(expect.objectContaining({ code: "IDENTITY_LIMIT" }));
});

it("a connected node gets an entry, however many other nodes are mentioned", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const there = new Translator(shop, billing);
  const mention = () => {
    for (let i = 0; i < LIMIT; i++) there.pid(pid(`made_up${i}@h`, 1, 8));
  };
  expect(mention).toThrow(expect.objectContaining({ code: "IDENTITY_LIMIT" }));
  const connected = Array.from({ length: LIMIT }, (_, i) => pid(`shop${i}@h`, 60));
  const proxies = connected.map((own) => there.pid(own));
  expect(billing.map.size).toBeLessThanOrEqual(LIMIT);
  const back = new Translator(billing, shop);
  expect(proxies.map((proxy) => back.pid(proxy))).toEqual(connected);
  expect(mention).toThrow(expect.objectContaining({ code: "IDENTITY_LIMIT" }));
});

it("nodes that come and go evict no entries of another cluster", () => {
  let present = atom("orders1@h");
  const creationOf = (node: Atom) => (node === present ? 7 : 0);
  const [shop, orders] = ["shop", "orders"].map((name) => ({ ...cluster(name), creationOf }));
  const billing = cluster("billing");
  const own = pid("orders1@h", 60);
  const proxy = new Translator(orders!, billing).pid(own);
  const there = new Translator(shop!, billing);
  for (let i = 0; i < 5 * LIMIT; i++) {
    present = atom(`invented${i}@h`);
    there.pid(pid(present.text, 1));
  }
  expect(new Translator(billing, orders!).pid(proxy)).toEqual(own);
});

it("a node that makes up node names cannot use up the share of other nodes", () => {
  const [shop, billing] = [cluster("shop"), cluster("billing")];
  const there = new Translator(shop, billing);
  const mention = (sender: string) => {
    there.sender = atom(sender);
    for (let i = 0; i < LIMIT; i++) there.pid(pid(`mentioned_by_${sender}${i}`, 1, 8));
  };
  expect(() => mention("shop1@h")).toThrow(expect.objectContaining({ code: "IDENTITY_LIMIT" }));
  const { size } = billing.map;
  expect(() => mention("shop2@h")).toThrow(expect.objectContaining({ code: "IDENTITY_LIMIT" }));
  expect(billing.map.size).toBeGreaterThan(size);
});

it("places an unknown sender on the node of its connection, unless that node is a bridge that relays for others", () => {
  const there = new Translator(cluster("shop"), cluster("billing"));
  const { creation } = there.pid(pid("shop1@h", 60));
  const source = { peer: atom("shop1@h"), peerCreation: 7 };
  expect(there.unknownSender({ ...source, peerIsBridge: false })).toBe(creation);
  expect(there.unknownSender({ ...source, peerIsBridge: true })).toBeUndefined();
});

it("the nodes that another site announces get the entries of those that have left", () => {
  const nodeNames = new Map([[100, atom("stays@web")]]);
  const [web, shop] = [{ ...cluster("web"), nodeNames }, cluster("shop")];
  const there = new Translator(web, shop);
  const staying = pid("site@web", 1, 100);
  const proxy = there.pid(staying);
  const makeUpNodes = () => Array.from({ length: LIMIT }, (_, i) => there.pid(pid("site@web", 1, 900 + i)));
  expect(makeUpNodes).toThrow("max_identities");

  for (let creation = 200; creation < 200 + 5 * LIMIT; creation++) {
    nodeNames.set(creation, atom("client@web"));
    there.pid(pid("site@web", 1, creation));
    nodeNames.delete(creation);
  }
  expect(new Translator(shop, web).pid(proxy)).toEqual(staying);
});
