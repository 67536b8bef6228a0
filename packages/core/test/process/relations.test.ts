import { atom, Reference } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import type { LocalProcess } from "../../src/process/local-process.ts";
import { Link, Monitor, NodeMonitor, type Owner, Relations, Watcher } from "../../src/process/relations.ts";
import { leftPid, rightPid } from "../support.ts";
import { collector, LEFT, RIGHT, twoNodes } from "./network.ts";

const self = atom(LEFT);
const other = atom(RIGHT);
const owner = (number: number): Owner => ({
  number,
  relations: new Map(),
  relationLost: () => () => undefined,
});
const theirs = (word: number): Reference => new Reference(other, 1, [word, 0, 0]);

/** One relation of each kind, with `node` or a process of it. */
function allKinds(one: Owner) {
  const peer = rightPid(1);
  return [
    new Link(one, peer),
    new Monitor(one, new Reference(self, 1, [1, 0, 0]), peer),
    new Monitor(one, new Reference(self, 1, [2, 0, 0]), { name: atom("orders"), node: other }),
    new Watcher(one, peer, theirs(1), leftPid(one.number)),
    new Watcher(one, peer, theirs(2), atom("orders")),
    new NodeMonitor(one, other),
  ];
}

describe("relations of every kind", () => {
  it.each([
    ["the node is lost", (all: Relations) => all.dropNode(other)],
    ["the process exits", (all: Relations, one: Owner) => all.dropOwner(one)],
    [
      "each is removed",
      (all: Relations, one: Owner) => {
        for (const relation of allKinds(one)) all.remove(relation);
      },
    ],
  ] as const)("leave nothing at either end when %s", (_name, end) => {
    const all = new Relations({ self });
    const one = owner(1);
    for (const relation of allKinds(one)) {
      all.add(relation);
      all.add(relation);
    }
    expect([one.relations.size, all.count(other), all.remote]).toEqual([6, 6, 6]);
    end(all, one);
    expect([one.relations.size, all.count(other), all.remote]).toEqual([0, 0, 0]);
    expect([theirs(1), theirs(2)].map((ref) => all.watcher(other, ref))).toEqual([undefined, undefined]);
  });

  it("of other processes and nodes stay", () => {
    const all = new Relations({ self });
    const [one, two] = [owner(1), owner(2)];
    all.add(new Link(one, rightPid(1)));
    all.add(new Link(two, rightPid(1)));
    all.add(new Link(one, leftPid(2)));
    all.dropOwner(two);
    expect([all.count(other), all.remote]).toEqual([1, 1]);
    all.dropNode(other);
    expect([...one.relations.values()]).toEqual([new Link(one, leftPid(2))]);
  });
});

it("a process keeps no relations with a disconnected node", async () => {
  const { network, left, right } = twoNodes();
  const ours = collector(left, { name: "ours", trapExit: true }).process as LocalProcess;
  const peer = collector(right, { name: "theirs", trapExit: true }).process;
  const third = network.node("third@h", 3);
  for (let round = 0; round < 3; round++) {
    ours.link(peer.pid);
    ours.monitor(peer.pid);
    ours.monitor({ name: "theirs", node: RIGHT });
    ours.monitorNode(RIGHT);
    peer.monitor(ours.pid);
    peer.monitor({ name: "ours", node: LEFT });
    ours.monitor({ name: "net_kernel", node: third.self });
    await network.settle();
    expect(ours.relations.size).toBe(7 + round);
    network.disconnect(LEFT, RIGHT);
    expect(ours.relations.size).toBe(1 + round);
  }
});
