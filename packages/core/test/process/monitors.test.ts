import { atom, Pid, type Reference, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import type { LocalProcess } from "../../src/process/local-process.ts";
import type { Down } from "../../src/process/process.ts";
import { collector, LEFT, RIGHT, twoNodes } from "./network.ts";

const boom = atom("boom");
const noproc = atom("noproc");
const down = (ref: Reference, what: Term, reason: Term): Term =>
  tuple(atom("DOWN"), ref, atom("process"), what, reason);

describe.each([["local"], ["remote"]])("monitors of a %s process", (where) => {
  function setup() {
    const { network, left, right } = twoNodes();
    const target = where === "local" ? left : right;
    return { network, left, right, target, ...collector(left) };
  }

  it("report the exit with its reason, by pid and by name", async () => {
    const { network, target, process, got } = setup();
    const watched = target.table.spawn({ name: "watched" });
    const byPid = process.monitor(watched.pid);
    const byName = process.monitor({ name: "watched", node: target.self });
    await network.settle();
    watched.exit(boom);
    await network.settle();
    expect(got).toEqual([
      down(byPid, watched.pid, boom),
      down(byName, tuple(atom("watched"), target.self), boom),
    ]);
  });

  it("report noproc for pids and names that do not exist", async () => {
    const { network, target, process, got } = setup();
    const dead = target.table.spawn();
    dead.exit();
    const byPid = process.monitor(dead.pid);
    const byName = process.monitor({ name: "missing", node: target.self });
    await network.settle();
    expect(got).toEqual([
      down(byPid, dead.pid, noproc),
      down(byName, tuple(atom("missing"), target.self), noproc),
    ]);
  });

  it("report nothing after demonitor; flush removes the message from the mailbox", async () => {
    const { network, left, target } = setup();
    const process = left.table.spawn();
    const watched = target.table.spawn();
    const early = process.monitor(watched);
    const kept = process.monitor(watched);
    const flushed = process.monitor(watched);
    await network.settle();
    process.demonitor(early);
    watched.exit(boom);
    await network.settle();
    expect(process.mailboxSize).toBe(2);
    process.demonitor(flushed, { flush: true });
    process.demonitor(kept);
    expect(process.mailboxSize).toBe(1);
    expect(await process.receive()).toEqual(down(kept, watched.pid, boom));
  });

  it("by name can be removed when the name belongs to another process", async () => {
    const { network, target, process, got } = setup();
    const first = target.table.spawn({ name: "moving" });
    const ref = process.monitor({ name: "moving", node: target.self });
    await network.settle();
    target.table.unregister("moving");
    target.table.spawn({ name: "moving" });
    process.demonitor(ref);
    await network.settle();
    first.exit(boom);
    await network.settle();
    expect(got).toEqual([]);
  });

  it("by name stay with the process that had the name first", async () => {
    const { network, target, process, got } = setup();
    const first = target.table.spawn({ name: "moving" });
    const ref = process.monitor({ name: "moving", node: target.self });
    await network.settle();
    target.table.unregister("moving");
    const second = target.table.spawn({ name: "moving" });
    second.exit(boom);
    await network.settle();
    expect(got).toEqual([]);
    first.exit(boom);
    await network.settle();
    expect(got).toEqual([down(ref, tuple(atom("moving"), target.self), boom)]);
  });

  it("with a callback send no message", async () => {
    const { network, target, process, got } = setup();
    const watched = target.table.spawn();
    const seen: Down[] = [];
    const ref = process.monitor(watched, { onDown: (one) => void seen.push(one) });
    watched.exit(boom);
    await network.settle();
    expect(got).toEqual([]);
    expect(seen).toEqual([{ ref, target: watched.pid, reason: expect.anything() }]);
  });

  it("end with the process that holds them", async () => {
    const { network, target, process } = setup();
    const watched = target.table.spawn();
    process.monitor(watched);
    await network.settle();
    process.exit();
    await network.settle();
    expect((watched as LocalProcess).relations.size).toBe(0);
  });
});

describe("an alias", () => {
  it("is active until it is removed, or for one message", async () => {
    const { network, left, right } = twoNodes();
    const { got, process } = collector(right);
    const lasting = process.alias();
    const once = process.alias({ once: true });
    for (const n of [1, 2]) {
      left.table.send(lasting, n);
      left.table.send(once, n * 10);
    }
    await network.settle();
    expect(got).toEqual([1, 10, 2]);
    expect([process.unalias(lasting), process.unalias(lasting), process.unalias(once)]).toEqual([
      true,
      false,
      false,
    ]);
    left.table.send(lasting, 3);
    await network.settle();
    expect(got).toEqual([1, 10, 2]);
  });

  it("can have a callback, whose error ends the process", async () => {
    const { network, left, right } = twoNodes();
    const { got, process } = collector(right);
    const seen: Term[] = [];
    const alias = process.alias({ onMessage: (message) => void seen.push(message) });
    const bad = process.alias({
      onMessage: () => {
        throw new Error("no");
      },
    });
    left.table.send(alias, 1);
    left.table.send(bad, 1);
    await network.settle();
    expect([seen, got, process.alive]).toEqual([[1], [], false]);
  });

  it("ends with its process, and other processes cannot remove it", async () => {
    const { network, left, right } = twoNodes();
    const { process } = collector(right);
    const other = collector(right);
    const alias = process.alias();
    expect(other.process.unalias(alias)).toBe(false);
    process.exit();
    left.table.send(alias, 1);
    await network.settle();
    expect(other.got).toEqual([]);
    expect(right.violations).toEqual([]);
  });

  it.each([
    ["explicit", [1, 2, "DOWN", 3]],
    ["demonitor", [1, 2, "DOWN"]],
    ["reply", [1]],
  ] as const)("of a monitor, %s", async (alias, expected) => {
    const { network, left, right } = twoNodes();
    const watched = right.table.spawn();
    const { got, process } = collector(left);
    const ref = process.monitor(watched, { alias });
    await network.settle();
    right.table.send(ref, 1);
    right.table.send(ref, 2);
    await network.settle();
    watched.exit(boom);
    await network.settle();
    right.table.send(ref, 3);
    await network.settle();
    expect(got.map((message) => (typeof message === "number" ? message : "DOWN"))).toEqual(expected);
  });

  it("of a monitor ends with the connection, unless it is explicit", async () => {
    const { network, left, right } = twoNodes();
    const watched = right.table.spawn();
    const { got, process } = collector(left);
    const refs = (["explicit", "demonitor", "reply"] as const).map((alias) =>
      process.monitor(watched, { alias }),
    );
    await network.settle();
    network.disconnect(LEFT, RIGHT);
    got.splice(0);
    refs.forEach((ref, n) => {
      right.table.send(ref, n);
    });
    await network.settle();
    expect(got).toEqual([0]);
  });

  it("of a removed monitor ends, unless it is explicit", async () => {
    const { network, left, right } = twoNodes();
    const watched = right.table.spawn();
    const { got, process } = collector(left);
    const refs = (["explicit", "demonitor", "reply"] as const).map((alias) =>
      process.monitor(watched, { alias }),
    );
    for (const ref of refs) process.demonitor(ref);
    refs.forEach((ref, n) => {
      right.table.send(ref, n);
    });
    await network.settle();
    expect(got).toEqual([0]);
  });
});

describe("when the connection is lost", () => {
  it("links, monitors and node monitors are notified, in that order; those of the peer are removed", async () => {
    const { network, left, right } = twoNodes();
    const { got, process } = collector(left, { trapExit: true });
    const far = right.table.spawn({ name: "far" });
    process.monitorNode(RIGHT);
    process.link(far.pid);
    const byPid = process.monitor(far);
    const byName = process.monitor({ name: "far", node: RIGHT });
    const farWatcher = collector(right);
    farWatcher.process.monitor(process.pid);
    await network.settle();
    network.disconnect(LEFT, RIGHT);
    await network.settle();
    const noconnection = atom("noconnection");
    expect(got).toEqual([
      tuple(atom("EXIT"), far.pid, noconnection),
      down(byPid, far.pid, noconnection),
      down(byName, tuple(atom("far"), atom(RIGHT)), noconnection),
      tuple(atom("nodedown"), atom(RIGHT)),
    ]);
    expect(farWatcher.got).toHaveLength(1);
    expect(far.exitReason).toBe(noconnection);
    // no notification of the old connection is sent on a new one
    network.connect(LEFT, RIGHT);
    process.exit(boom);
    await network.settle();
    expect(farWatcher.got).toHaveLength(1);
  });

  it("a handler that closes it is not entered again before it has returned", async () => {
    const { network, left, right } = twoNodes();
    const far = right.table.spawn();
    const events: string[] = [];
    const process = left.table.spawn({
      onMessage: (message) => {
        events.push(`begin ${message}`);
        if (message === 1) network.disconnect(LEFT, RIGHT);
        events.push("end");
      },
    });
    process.monitor(far, { onDown: () => void events.push("down") });
    await network.settle();
    left.table.send(process, 1);
    await network.settle();
    expect(events).toEqual(["begin 1", "end", "down"]);
  });

  it("the same happens when connecting fails", async () => {
    const { network, left } = twoNodes();
    network.refused.add(RIGHT);
    const { got, process } = collector(left, { trapExit: true });
    const pid = new Pid(atom(RIGHT), 5, 0, 22);
    process.link(pid);
    const ref = process.monitor(pid);
    process.monitorNode(RIGHT);
    expect(got).toEqual([]);
    await network.settle();
    const noconnection = atom("noconnection");
    expect(got).toEqual([
      tuple(atom("EXIT"), pid, noconnection),
      down(ref, pid, noconnection),
      tuple(atom("nodedown"), atom(RIGHT)),
    ]);
  });

  it("a failed attempt notifies all waiting callers", async () => {
    const { network, left, right } = twoNodes();
    network.autoConnect = false;
    const { got, process } = collector(left);
    const refs = [process.monitor(right.table.spawn()), process.monitor({ name: "x", node: RIGHT })];
    for (let i = 0; i < 3; i++) process.monitorNode(RIGHT);
    process.demonitorNode(RIGHT);
    network.fail(LEFT, RIGHT);
    await network.settle();
    expect(got).toHaveLength(refs.length + 2);
  });

  it("a process that exited meanwhile is not notified", async () => {
    const { network, left, right } = twoNodes();
    const far = right.table.spawn();
    const { got, process } = collector(left);
    process.monitor(far);
    process.link(far.pid);
    process.monitor(far);
    await network.settle();
    network.disconnect(LEFT, RIGHT);
    expect(process.exitReason).toBe(atom("noconnection"));
    expect(got).toEqual([]);
  });
});

describe("a peer with too many links and monitors", () => {
  it("is disconnected", async () => {
    const { network, left, right } = twoNodes();
    const limited = network.node("limited@h", 33, { maxRelationsPerNode: 10 });
    const target = limited.table.spawn();
    const { process } = collector(left);
    for (let i = 0; i < 10; i++) process.monitor(target);
    await network.settle();
    expect(limited.violations).toEqual([]);
    process.monitor(target);
    await network.settle();
    expect(limited.violations).toEqual([expect.objectContaining({ code: "RELATION_LIMIT" })]);
    expect(right.violations).toEqual([]);
  });

  it("gets a lower limit when all nodes together have too many", async () => {
    const { network } = twoNodes();
    const limited = network.node("limited@h", 33, { maxRelationsPerNode: 100 });
    const target = limited.table.spawn();
    const monitor = async (name: string, count: number) => {
      const { process } = collector(network.node(name, 1));
      for (let i = 0; i < count; i++) process.monitor(target);
      await network.settle();
      return limited.violations.length;
    };
    for (let i = 0; i < 10; i++) expect(await monitor(`node${i}@h`, 100)).toBe(0);
    expect(await monitor("late@h", 1)).toBe(0);
    expect(await monitor("other@h", 2)).toBe(1);
  });

  it("may create any number if it removes them again", async () => {
    const { network, left } = twoNodes();
    const limited = network.node("limited@h", 33, { maxRelationsPerNode: 10 });
    const target = limited.table.spawn();
    const { process } = collector(left);
    for (let i = 0; i < 50; i++) {
      const ref = process.monitor(target);
      process.link(target.pid);
      await network.settle();
      process.demonitor(ref);
      process.unlink(target.pid);
      await network.settle();
    }
    for (let i = 0; i < 50; i++) {
      const shortLived = limited.table.spawn();
      process.monitor(shortLived);
      await network.settle();
      shortLived.exit();
      await network.settle();
    }
    expect(limited.violations).toEqual([]);
  });
});
