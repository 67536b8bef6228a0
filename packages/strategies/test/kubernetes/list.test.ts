import { describe, expect, it } from "vitest";
import type { JsonObject } from "../../src/json.ts";
import { Inventory } from "../../src/kubernetes/inventory.ts";
import { list } from "../../src/kubernetes/list.ts";
import { addressesOf } from "../../src/kubernetes/lookup.ts";
import { endpoints, slice } from "./objects.ts";

const selection = { lookup: "endpoint_slices", namespace: "default", selector: "app=shop" } as const;
const options = { cached: false, signal: new AbortController().signal };
const readSlice = (object: JsonObject) => addressesOf("endpoint_slices", object, "ready", undefined);

describe("pages", () => {
  it("can be empty before the last", async () => {
    const pages: readonly object[] = [
      { metadata: { continue: "b" }, items: [] },
      { metadata: { continue: "c" }, items: [slice("one", [{ ip: "10.0.0.1" }])] },
      { metadata: { resourceVersion: "7" }, items: [] },
    ];
    let asked = 0;
    const api = { json: async () => pages[asked++] };
    const { inventory, version } = await list(api, selection, options, readSlice);
    expect(version).toBe("7");
    expect(inventory.addresses()).toHaveLength(1);
  });

  it("beyond the limit are a failure", async () => {
    let asked = 0;
    const api = { json: async () => ({ metadata: { continue: `${asked++}` }, items: [] }) };
    await expect(list(api, selection, options, readSlice)).rejects.toMatchObject({
      code: "DISCOVERY_FAILED",
    });
    expect(asked).toBe(1000);
  });
});

describe("the inventory", () => {
  const filled = () => {
    const inventory = new Inventory(readSlice);
    inventory.change(slice("a", [{ ip: "10.0.0.1" }]));
    inventory.settle();
    return inventory;
  };
  const ips = (inventory: Inventory) => inventory.addresses().map(({ ip }) => ip);

  it("returns whether an address has changed", () => {
    const inventory = filled();
    inventory.change(slice("a", [{ ip: "10.0.0.1" }], { labels: { turn: "2" } }));
    expect(inventory.settle()).toBe(false);
    inventory.change(slice("a", [{ ip: "10.0.0.2" }]));
    expect(inventory.settle()).toBe(true);
    expect(inventory.settle()).toBe(false);
    inventory.change(slice("b", []), true);
    expect(inventory.settle()).toBe(false);
    inventory.change(slice("a", []), true);
    expect(inventory.settle()).toBe(true);
    expect(ips(inventory)).toEqual([]);
  });

  it("identifies objects by namespace and name", () => {
    const inventory = filled();
    inventory.change(slice("a", [{ ip: "10.0.0.9" }], { namespace: "other" }));
    inventory.settle();
    expect(ips(inventory)).toEqual(["10.0.0.1", "10.0.0.9"]);
  });
});

describe("the work", () => {
  /** Returns a copy that counts every property read, at any depth. */
  function counted<T extends object>(value: T, count: () => void): T {
    return new Proxy(value, {
      get(target, key, receiver) {
        if (typeof key === "string") count();
        const inner: unknown = Reflect.get(target, key, receiver);
        return typeof inner === "object" && inner !== null ? counted(inner, count) : inner;
      },
    });
  }

  /**
   * Counts the property reads for listing `addresses` addresses in slices of 100, and then for `events`
   * changes.
   */
  function looks(addresses: number, events: number): { readonly list: number; readonly changes: number } {
    let total = 0;
    const count = (): void => {
      total += 1;
    };
    const inventory = new Inventory(readSlice);
    for (let i = 0; i < addresses / 100; i++) {
      const targets = Array.from({ length: 100 }, (_, j) => ({ ip: `10.${i >> 8}.${i & 255}.${j}` }));
      inventory.change(counted(slice(`shop-${i}`, targets), count));
    }
    inventory.settle();
    expect(inventory.addresses()).toHaveLength(addresses);
    const afterList = total;
    for (let i = 0; i < events; i++) {
      inventory.change(counted(slice(`new-${i}`, [{ ip: `10.200.${i >> 8}.${i & 255}` }]), count));
      inventory.settle();
    }
    expect(inventory.addresses()).toHaveLength(addresses + events);
    return { list: afterList, changes: total - afterList };
  }

  it("of a list grows with its length", () => {
    expect(looks(5000, 0).list).toBeLessThan(looks(500, 0).list * 10.5);
  });

  it("of changes grows with their number only", () => {
    const few = looks(500, 100).changes;
    expect(looks(5000, 1000).changes).toBeLessThan(few * 10.5);
  });

  it("of an object with a thousand changes is that of the last one", () => {
    let total = 0;
    const inventory = new Inventory((object) => {
      total += 1;
      return addressesOf("endpoints", object, "ready", undefined);
    });
    for (let i = 0; i < 1000; i++) inventory.change(endpoints("shop", [{ ip: `10.0.${i >> 8}.${i & 255}` }]));
    expect(inventory.settle()).toBe(true);
    expect(total).toBe(1);
    expect(inventory.addresses().map(({ ip }) => ip)).toEqual(["10.0.3.231"]);
  });
});
