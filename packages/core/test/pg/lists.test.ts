// When a scope asks a node for its whole list, and what becomes of the answer.
import { atom, Pid, type Term, TermMap, type Tuple, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import type { PgOptions } from "../../src/pg/options.ts";
import { startPg } from "../../src/pg/pg-scope.ts";
import { collector, LEFT, RIGHT, twoNodes } from "../process/network.ts";
import { pgNode, setup } from "./pg-node.ts";

const ROOM = atom("room");
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

/** A scope on the left node, and a scripted scope process on the right node. */
async function withPeer(options: PgOptions = {}, { isBeam = true } = {}) {
  const { network, left, right } = twoNodes();
  const node = pgNode(left);
  const { got, process } = collector(right, { name: "pg" });
  const pg = startPg(node, { clock: network.clock, logger: left.logger, ...options });
  const connection = () => left.connection(right.self)!;
  const connect = (): void => {
    network.connect(LEFT, RIGHT);
    Object.assign(connection(), { isBeam, limitsRevision: 0 });
    node.up(RIGHT);
  };
  connect();
  await network.settle();

  const kinds = () => got.splice(0).map((message) => `${(message as Tuple).elements[0]}`);
  const send = (message: Term): void => process.send(pg.process.pid, message);
  const sendList = (groups: readonly Term[]): void =>
    send(tuple(atom("$gen_cast"), tuple(atom("sync"), process.pid, [...groups])));
  const member = (id: number): Pid => new Pid(right.self, 1000 + id, 0, right.creation);
  return {
    network,
    left,
    node,
    pg,
    connect,
    connection,
    kinds,
    sendList,
    member,
    sessions: (count: number) =>
      Array.from({ length: count }, (_, i) => tuple(tuple(atom("session"), i), [member(0)])),
    join: (group: Term, pids: Pid[]) => send(tuple(atom("join"), process.pid, group, pids)),
    leave: (group: Term, pids: Pid[]) => send(tuple(atom("leave"), process.pid, pids, [group])),
    /** Answers as a BEAM does the first time. With `undefined`, the list is dropped on its way. */
    async answer(groups: readonly Term[] | undefined): Promise<void> {
      if (groups !== undefined) sendList(groups);
      send(tuple(atom("discover"), process.pid));
      await network.settle();
      got.length = 0;
    },
    /** @returns the kinds of message that the right node gets meanwhile */
    async wait(seconds: number): Promise<string[]> {
      for (let i = 0; i < seconds; i++) {
        network.clock.advance(1000);
        await network.settle();
      }
      return kinds();
    },
    /** Delivers what is in flight, without waiting for a paused connection. */
    deliver(): void {
      for (let [next] = network.pending; next !== undefined; [next] = network.pending) network.step(next);
    },
  };
}

it("a list that is still being read does not overwrite the list of the next connection", async () => {
  const { network, pg, connect, sendList, sessions, member, deliver } = await withPeer();
  sendList([...sessions(3000), tuple(ROOM, [member(1)])]);
  deliver();
  expect(pg.groups()).toEqual([]);

  network.disconnect(LEFT, RIGHT);
  connect();
  sendList([tuple(ROOM, [member(2)])]);
  deliver();
  for (let i = 0; i < 300; i++) await nextTurn();
  expect([pg.groups(), pg.members(ROOM)]).toEqual([[ROOM], [member(2)]]);
});

describe("a node is not asked again", () => {
  it("while its answer is on the way", async () => {
    const { wait } = await withPeer({ discoverIntervalMs: 100 });
    expect(await wait(30)).toEqual(["discover"]);
  });

  it("by any scope while one of them reads its list", async () => {
    const { network, left, node, pg, kinds, sendList, sessions, deliver } = await withPeer(
      {},
      { isBeam: false },
    );
    const view = {
      ...node,
      processes: { spawn: (options) => left.table.spawn({ ...options, name: "second" }) },
    };
    startPg(view, { clock: network.clock });
    sendList(sessions(3000));
    deliver();
    expect(kinds()).toEqual(["discover", "discover"]);

    network.clock.advance(5000);
    await network.settle();
    expect([kinds(), pg.groups().length]).toEqual([[], 3000]);
  });

  it("for a dropped list, until the limits are set again", async () => {
    const { pg, connection, answer, wait, member } = await withPeer();
    await answer(undefined);
    expect(await wait(60)).toEqual([]);

    connection().limitsRevision++;
    expect(await wait(60)).toEqual(["discover"]);
    connection().limitsRevision++;
    expect(await wait(1)).toEqual(["discover"]);
    await answer([tuple(ROOM, [member(1)])]);
    expect(pg.members(ROOM)).toEqual([member(1)]);
  });

  it("for a large list that has arrived, when the limits are set again", async () => {
    const { connection, answer, wait, sessions } = await withPeer();
    await answer(sessions(500));
    connection().limitsRevision++;
    expect(await wait(60)).toEqual([]);
  });
});

describe("reading a list again", () => {
  it("repairs lost changes every ten seconds, reports only those, and never resends our members", async () => {
    const { network, left, pg, answer, wait, sendList, member } = await withPeer();
    pg.join(atom("ours"), left.table.spawn());
    await answer([tuple(ROOM, [member(1), member(2)])]);
    const events: unknown[] = [];
    pg.monitorScope({ onEvent: ({ type, pids }) => events.push([type, pids]) });

    for (let i = 0; i < 3; i++) {
      expect(await wait(9)).toEqual([]);
      expect(await wait(1)).toEqual(["discover"]);
      sendList([tuple(ROOM, [member(3), member(2)])]);
      await network.settle();
    }
    expect(events).toEqual([
      ["leave", [member(1)]],
      ["join", [member(3)]],
    ]);
  });

  it.each([
    ["one large name", Buffer.alloc(20_000), {}],
    ["a large name that is ignored", new TermMap([[1, Buffer.alloc(20_000)]]), { plainNames: true }],
    ["more members than the limit", ROOM, { maxMembersPerNode: 1 }],
    ["a scope that keeps no members", ROOM, { maxMembersPerNode: 0 }],
  ])("leaves out %s", async (_, group, options) => {
    const { answer, wait, member } = await withPeer(options);
    await answer([tuple(group, [member(1), member(2)])]);
    expect(await wait(60)).toEqual([]);
  });

  it("stops when changes make the list large, and resumes when it is small again", async () => {
    const { answer, wait, join, leave, member } = await withPeer();
    const many = Array.from({ length: 1000 }, (_, i) => member(i));
    await answer([]);
    join(ROOM, many);
    expect(await wait(60)).toEqual([]);
    leave(ROOM, many);
    expect(await wait(2)).toEqual(["discover"]);
  });

  it("shows a frozen node no changes", async () => {
    const { network, left, right, pg } = await setup();
    const other = startPg(pgNode(right), { clock: network.clock });
    await network.settle();
    pg.freeze(right.self);
    const { pid } = left.table.spawn();
    pg.join(ROOM, pid);

    network.clock.advance(11_000);
    await network.settle();
    expect(other.members(ROOM)).toEqual([]);
    pg.refresh(right.self);
    await network.settle();
    expect(other.members(ROOM)).toEqual([pid]);
  });
});
