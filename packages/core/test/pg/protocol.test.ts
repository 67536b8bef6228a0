import { atom, Pid, parseTerm, type Term, TermMap, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import type { PgOptions } from "../../src/pg/options.ts";
import { collector, LEFT, RIGHT } from "../process/network.ts";
import { type Setup, setup } from "./pg-node.ts";

const A = atom("a");
const cast = (content: Term): Term => tuple(atom("$gen_cast"), content);
const term = (text: string): Term => parseTerm(text);

/** A scripted scope process on the right node, which records the messages that it receives. */
async function withPeer(options?: PgOptions): Promise<
  Setup & {
    readonly self: Pid;
    readonly peer: Pid;
    readonly got: Term[];
    say(...messages: Term[]): Promise<void>;
  }
> {
  const all = await setup(options);
  const { network, right, node, pg } = all;
  const { got, process } = collector(right, { name: "pg" });
  node.up(RIGHT);
  await network.settle();
  return {
    ...all,
    self: pg.process.pid,
    peer: process.pid,
    got,
    async say(...messages) {
      for (const message of messages) process.send(pg.process.pid, message);
      await network.settle();
    },
  };
}

describe("messages to a scope process of OTP 25 to 28", () => {
  it("start with discover without a version, because some releases crash on one", async () => {
    const { self, got } = await withPeer();
    expect(got).toEqual([tuple(atom("discover"), self)]);
  });

  it("do not continue an announcement over a new connection", async () => {
    const hides = vi.fn(() => false);
    const { left, network, node, pg, self, peer, got, say } = await withPeer({ hides });
    const member = left.table.spawn();
    pg.join(A, member);
    await say(tuple(atom("discover"), peer));
    // A long announcement takes several turns of the event loop. Replace the connection in the middle of this
    // one.
    hides.mockImplementationOnce(() => {
      network.disconnect(LEFT, RIGHT);
      network.connect(LEFT, RIGHT);
      node.up(RIGHT);
      return false;
    });
    got.length = 0;
    pg.leave(A, member);
    await pg.sent();
    await network.settle();
    expect(got).toEqual([tuple(atom("discover"), self)]);
  });

  it("are a sync once it has asked, then joins and leaves, and nothing before", async () => {
    const { left, network, pg, self, peer, got, say } = await withPeer();
    const [one, two] = [left.table.spawn(), left.table.spawn()];
    got.length = 0;
    await say(cast(tuple(atom("sync"), peer, [])));
    pg.join(A, [one, two]);
    pg.join("b", one);
    pg.leave("b", one);
    await network.settle();
    expect(got).toEqual([]);
    await say(tuple(atom("discover"), peer));
    expect(got).toEqual([cast(tuple(atom("sync"), self, [tuple(A, [one.pid, two.pid])]))]);
    got.length = 0;
    pg.join(A, one);
    pg.leave(A, [one, two, two]);
    expect(pg.leave("b", one)).toBe(false);
    pg.join(A, []);
    await network.settle();
    expect(got).toEqual([
      tuple(atom("join"), self, A, [one.pid]),
      // The second leave of `two` had no membership to remove.
      tuple(atom("leave"), self, [one.pid, two.pid], [A]),
    ]);
    got.length = 0;
    pg.join("b", one);
    one.exit();
    await network.settle();
    expect(got).toEqual([
      tuple(atom("join"), self, Buffer.from("b"), [one.pid]),
      tuple(atom("leave"), self, [one.pid], [A]),
      tuple(atom("leave"), self, [one.pid], [Buffer.from("b")]),
    ]);
  });

  it("include discover when it sends members without being asked", async () => {
    const { self, peer, got, say } = await withPeer();
    got.length = 0;
    await say(tuple(atom("discover"), peer));
    const sync = cast(tuple(atom("sync"), self, []));
    expect(got).toEqual([sync, tuple(atom("discover"), self)]);
  });

  it("are delayed after many members, and then merged into one sync or the net changes", async () => {
    const { network, left, pg, self, peer, got, say } = await withPeer();
    const { pid } = left.table.spawn();
    const [b, c] = [Buffer.from("b"), Buffer.from("c")];
    const many = Array<Pid>(1000).fill(pid);
    const ask = Array<Term>(100).fill(tuple(atom("discover"), peer));
    pg.join(A, many);
    await say(...ask);
    got.length = 0;
    pg.join(b, pid);
    pg.leave(A, many);
    await say(...ask);
    expect(got).toEqual([]);
    network.clock.advance(10);
    await network.settle();
    expect(got).toEqual([cast(tuple(atom("sync"), self, [tuple(b, [pid])]))]);
    pg.join(A, many);
    await network.settle();
    got.length = 0;
    for (let i = 0; i < 100; i++) {
      pg.join(b, pid);
      pg.leave(b, pid);
    }
    pg.join(c, pid);
    await network.settle();
    expect(got).toEqual([]);
    network.clock.advance(11);
    await network.settle();
    expect(got).toEqual([tuple(atom("join"), self, c, [pid])]);
  });
});

describe("messages to a scope process of OTP 29", () => {
  it("are local_data and updates", async () => {
    const { left, network, pg, self, peer, got, say } = await withPeer();
    const member = left.table.spawn();
    pg.join(A, member);
    got.length = 0;
    await say(tuple(atom("discover"), peer, 1));
    expect(got).toEqual([
      cast(tuple(atom("local_data"), self, 1, new TermMap([[A, [member.pid]]]))),
      tuple(atom("discover"), self, 1),
    ]);
    got.length = 0;
    pg.join("b", member);
    pg.leave("b", member);
    member.exit();
    await network.settle();
    const b = Buffer.from("b");
    expect(got).toEqual([
      tuple(atom("update"), self, [tuple(b, [member.pid], [])]),
      tuple(atom("update"), self, [tuple(b, [], [member.pid])]),
      tuple(atom("update"), self, [tuple(A, [], [member.pid])]),
    ]);
  });

  it("have version 1 when it uses a newer one", async () => {
    const { self, peer, got, say } = await withPeer();
    got.length = 0;
    await say(tuple(atom("discover"), peer, 7));
    expect(got).toEqual([
      cast(tuple(atom("local_data"), self, 1, new TermMap())),
      tuple(atom("discover"), self, 1),
    ]);
  });
});

describe("a message with many groups", () => {
  const MANY = 20_000;
  const rooms = (peer: Pid): Term => Array.from({ length: MANY }, (_, i) => tuple(i, [peer]));

  it("is read in slices, and later messages of the node wait for it", { tags: ["long"] }, async () => {
    const { network, right, pg, peer } = await withPeer();
    const process = right.table.spawn();
    process.send(pg.process.pid, cast(tuple(atom("sync"), peer, rooms(peer))));
    process.send(pg.process.pid, tuple(atom("leave"), peer, [peer], [MANY - 1]));
    while (network.pending.length > 0) network.step(network.pending[0]!);
    expect(pg.groups().length).toBeLessThan(MANY - 1);
    await network.settle();
    expect(pg.groups()).toHaveLength(MANY - 1);
  });

  it("leaves nothing behind when its node disconnects before it is read", { tags: ["long"] }, async () => {
    const { network, right, left, pg, peer } = await withPeer();
    right.table.spawn().send(pg.process.pid, cast(tuple(atom("sync"), peer, rooms(peer))));
    while (network.pending.length > 0) network.step(network.pending[0]!);
    while (pg.groups().length === 0) await new Promise((resolve) => setImmediate(resolve));
    expect(pg.groups().length).toBeLessThan(MANY);
    network.disconnect(left.self.text, RIGHT);
    await network.settle();
    expect(pg.groups()).toEqual([]);
  });
});

describe("pg", () => {
  it("keeps asking a node that has no scope or does not answer", async () => {
    const { network, peer, self, got, say } = await withPeer();
    got.length = 0;
    const ask = tuple(atom("discover"), self);
    for (const asked of [[ask], [ask]]) {
      network.clock.advance(1000);
      await network.settle();
      expect(got.splice(0)).toEqual(asked);
    }
    await say(cast(tuple(atom("sync"), peer, [])));
    network.clock.advance(1000);
    await network.settle();
    expect(got.splice(0)).toEqual([ask]);
    await say(tuple(atom("discover"), peer));
    got.length = 0;
    network.clock.advance(5000);
    await network.settle();
    expect(got).toEqual([]);
  });

  it("removes each process from each group as often as a leave lists them", async () => {
    const { right, pg, peer, say } = await withPeer();
    const [one, two] = [right.table.spawn().pid, right.table.spawn().pid];
    const [b, c] = [atom("b"), atom("c")];
    const sync = [tuple(A, [one, one, one, two]), tuple(b, [one, two, two]), tuple(c, [one])];
    await say(tuple(atom("discover"), peer), cast(tuple(atom("sync"), peer, sync)));
    const events: string[] = [];
    pg.monitorScope({ onEvent: ({ type, group, pids }) => events.push(`${type} ${group} ${pids.length}`) });
    await say(tuple(atom("leave"), peer, one, [A, b, A, atom("none")]));
    expect([A, b, c].map((group) => pg.members(group))).toEqual([[one, two], [two, two], [one]]);
    await say(tuple(atom("leave"), peer, [two, one, two], [b, A]));
    expect([A, b, c].map((group) => pg.members(group))).toEqual([[], [], [one]]);
    expect(events).toEqual(["leave a 2", "leave b 1", "leave b 2", "leave a 2"]);
  });

  it("reads a long list of members in slices", async () => {
    const { right, pg, peer, say } = await withPeer();
    const sizes: number[] = [];
    pg.monitorScope({ onEvent: ({ pids }) => sizes.push(pids.length) });
    const { pid } = right.table.spawn();
    await say(cast(tuple(atom("sync"), peer, [tuple(A, Array<Pid>(10_000).fill(pid))])));
    expect(pg.members(A)).toHaveLength(10_000);
    expect(Math.max(...sizes)).toBeLessThan(1000);
  });

  it("applies all changes of a group in one update together", async () => {
    const { right, pg, peer, say } = await withPeer();
    const [one, two] = [right.table.spawn().pid, right.table.spawn().pid];
    await say(tuple(atom("discover"), peer, 1), cast(tuple(atom("sync"), peer, [tuple(A, [one])])));
    const events: string[] = [];
    pg.monitorScope({ onEvent: ({ type, pids }) => events.push(`${type} ${pids.length}`) });
    const changes = [tuple(A, [], [one]), tuple(A, [one, two], []), tuple(A, [two], [two])];
    await say(tuple(atom("update"), peer, changes));
    expect(pg.members(A)).toEqual([one, two]);
    expect(events).toEqual(["join 3", "leave 2"]);
  });

  it("does not look for each process in each group that a leave lists", async () => {
    const { right, pg, peer, say } = await withPeer();
    const { pid } = right.table.spawn();
    const names = Array.from({ length: 1000 }, (_, i) => i);
    const sync = names.map((name) => tuple(name, [pid]));
    await say(tuple(atom("discover"), peer), cast(tuple(atom("sync"), peer, sync)));
    const others = names.map((id) => new Pid(pid.node, id + 1000, 0, pid.creation));
    using lookUps = vi.spyOn(Map.prototype, "get");
    for (const groups of [names, names.map(() => 0)]) await say(tuple(atom("leave"), peer, others, groups));
    expect(lookUps.mock.calls.length).toBeLessThan(100 * names.length);
    expect(pg.groups()).toEqual(names);
  });

  it("ignores a message that is not valid", async () => {
    const { right, pg, peer, got, say } = await withPeer();
    const { pid } = right.table.spawn();
    await say(tuple(atom("discover"), peer), cast(tuple(atom("sync"), peer, [tuple(A, [pid])])));
    got.length = 0;
    const wrong = [
      "discover",
      "{discover, 1}",
      "{join, 1, a, []}",
      "{'$gen_cast', 1}",
      "{'$gen_call', {1, 2}, which_groups}",
      "[]",
    ].map(term);
    const of = (...parts: Term[]): Term => tuple(parts[0] as Term, peer, ...parts.slice(1));
    wrong.push(
      of(atom("sync"), [A]),
      of(atom("sync"), [tuple(A, [1])]),
      of(atom("sync"), [tuple(A, [pid], 1)]),
      of(atom("sync"), A),
      of(atom("local_data"), 1, []),
      of(atom("local_data"), 1, new TermMap([[A, [A]]])),
      of(atom("join"), A, A),
      of(atom("join"), A),
      of(atom("leave"), [pid], A),
      of(atom("leave"), A, [A]),
      of(atom("update"), [tuple(A, [])]),
      of(atom("update"), [tuple(A, [], pid, [])]),
      of(atom("update"), [tuple(A, [], [1])]),
      of(atom("update"), A),
      of(atom("unknown")),
      of(atom("EXIT"), atom("kill")),
    );
    for (const message of wrong) await say(message, cast(message));
    expect(got).toEqual([]);
    expect(pg.members(A)).toEqual([pid]);
    expect(pg.process.alive).toBe(true);
  });
});
