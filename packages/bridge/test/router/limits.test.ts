import { readFileSync } from "node:fs";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { DEFAULT_BRIDGE_LIMITS } from "../../src/plan/options.ts";
import { MemoryAccount } from "../../src/router/flow/queue-memory.ts";
import { BroadcastBudget, BroadcastLimit } from "../../src/router/limits/broadcast-limit.ts";
import { LIMITS } from "../../src/router/limits/cluster-limits.ts";
import { MessageLimit } from "../../src/router/limits/message-limit.ts";
import { RelationLimit } from "../../src/router/limits/relation-limit.ts";

/** The limit of a cluster that has `total` relations, of which one node has `counted`. */
function relations(counted: number, total: number, isRemote = false) {
  const source = { peer: atom("shop1@shop"), routerState: { relations: { queued: new Map() } } };
  const limit = new RelationLimit({ id: "shop", isRemote, connections: () => [source] });
  limit.configure({ ...DEFAULT_BRIDGE_LIMITS, maxRelations: 4096 });
  for (let i = 0; i < counted; i++) limit.count(source, 1);
  limit.total = total;
  return { check: () => limit.check(source), usage: limit.usage };
}

it("a node can always have some links and monitors, however many the rest of its cluster has", () => {
  const tooMany = expect.objectContaining({ code: "RELATION_LIMIT" });
  expect(relations(3, 4096).check).not.toThrow();
  expect(relations(4, 4096).check).toThrow(tooMany);
  // Made-up node names would otherwise have no end.
  expect(relations(0, 8192).check).toThrow(tooMany);
  expect(relations(1023, 4095).check).not.toThrow();
  expect(relations(1024, 1024).check).toThrow(tooMany);
  // All nodes of another site share one connection.
  expect(relations(4095, 4095, true).check).not.toThrow();
  expect(relations(4096, 4096, true).check).toThrow(tooMany);
});

it("reports a usage of 1 as soon as one node is refused", () => {
  expect(
    [relations(1024, 1024), relations(4, 2048), relations(1024, 1024, true)].map(({ usage }) => usage),
  ).toEqual([1, 0.5, 0.25]);
});

it("reports the largest message for a few minutes, and then the largest since", () => {
  let now = 0;
  const limit = new MessageLimit({ connections: () => [] }, { now: () => now });
  limit.configure(DEFAULT_BRIDGE_LIMITS);
  const usage = (minutes: number): number => {
    now = minutes * 60_000;
    return limit.usage * DEFAULT_BRIDGE_LIMITS.maxMessageBytes;
  };
  limit.fragments.longest = 1000;
  expect([0, 4, 5].map(usage)).toEqual([1000, 1000, 0]);
  limit.fragments.longest = 500;
  expect([6, 9, 10, 14, 15].map(usage)).toEqual([500, 500, 500, 500, 0]);
});

it("measures a message that arrived in one piece", () => {
  const limit = new MessageLimit({ connections: () => [] }, { now: () => 0 });
  limit.configure({ ...DEFAULT_BRIDGE_LIMITS, maxMessageBytes: 1000 });
  expect(limit.check({ bodyStart: 10, bodyEnd: 510, missingBytes: 0 })).toBeUndefined();
  expect(limit.usage).toBe(0.5);
});

it("gives the broadcasts for each site a budget, and reports the fullest one", () => {
  const limit = new BroadcastLimit();
  limit.configure({ ...DEFAULT_BRIDGE_LIMITS, maxBroadcastBytes: 1000 });
  const [slow, other] = [new BroadcastBudget(limit), new BroadcastBudget(limit)];
  slow.take(600);
  other.take(100);
  expect([other.refusal(600, "PubSub", "north", new MemoryAccount()), limit.usage]).toEqual([undefined, 0.6]);
  expect([slow.refusal(600, "PubSub", "south")?.code, limit.usage]).toEqual(["BROADCAST_LIMIT", 1]);
  slow.release(600);
  expect([limit.usage, slow.refusal(5000, "PubSub", "south")]).toEqual([0.1, undefined]);
});

it("the manual's table is the list of limits", () => {
  const rows = Object.entries(LIMITS).map(
    ([name, one]) => `| \`${name}\` | ${one.counts} | ${one.maximum} |`,
  );
  const page = readFileSync(new URL("../../../../docs/reference/guarantees.md", import.meta.url), "utf8");
  expect(/\| limit \| counts .*\n.*\n((?:\|.*\n)+)/.exec(page)?.[1]).toBe(`${rows.join("\n")}\n`);
});
