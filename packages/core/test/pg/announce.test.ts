import { atom, Pid, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import type { PgEvent } from "../../src/pg/groups.ts";
import { startPg } from "../../src/pg/pg-scope.ts";
import { collector, LEFT, RIGHT } from "../process/network.ts";
import { pgNode, pids, setup } from "./pg-node.ts";

const A = atom("a");
const STRANGER = new Pid(atom("far@h"), 7, 1, 12);

/** Two nodes with a scope each, and a process that the left node announces. */
async function announcing() {
  const all = await setup();
  const other = startPg(pgNode(all.right), { clock: all.network.clock });
  await all.network.settle();
  const standin = new Pid(atom(LEFT), 7, 0, all.pg.process.pid.creation + 1);
  return { ...all, other, standin };
}

it("processes that are announced are members, once for each announcement, until they are withdrawn", async () => {
  const { network, pg, other, standin } = await announcing();
  pg.announce(A, [standin, standin, STRANGER]);
  pg.announce("b", []);
  await network.settle();
  for (const scope of [pg, other]) expect(pids(scope.members(A))).toBe(pids([standin, standin, STRANGER]));
  expect(pids(pg.localMembers(A))).toBe(pids([standin, standin, STRANGER]));
  expect([pg.groups(), other.groups()]).toEqual([[A], [A]]);
  expect(pg.withdraw(A, [standin, STRANGER, STRANGER])).toBe(true);
  await network.settle();
  for (const scope of [pg, other]) expect(scope.members(A)).toEqual([standin]);
  expect(pg.withdraw(A, [STRANGER])).toBe(false);
  expect(pg.withdraw("b", [standin])).toBe(false);
  pg.close();
  await network.settle();
  expect(other.groups()).toEqual([]);
});

it("sent() does not wait for later changes to a group that keeps changing", async () => {
  const { network, pg, standin } = await announcing();
  const burst = () => pg.announce(A, Array(200).fill(standin));
  burst();
  burst();
  let isSent = false;
  void pg.sent().then(() => (isSent = true));

  for (let ms = 0; ms < 20; ms++) {
    burst();
    network.clock.advance(1);
    await network.settle();
  }
  expect(isSent).toBe(true);
});

it("the exit of a process does not remove members with another creation", async () => {
  const { network, left, pg, other } = await announcing();
  const mine = left.table.spawn();
  const { id, serial, node, creation } = mine.pid;
  const namesake = new Pid(node, id, serial, creation + 1);
  pg.join(A, [mine, mine]);
  pg.announce(A, [namesake]);
  mine.exit();
  await network.settle();
  for (const scope of [pg, other]) expect(scope.members(A)).toEqual([namesake]);
});

it("processes of the node itself must join", async () => {
  const { left, pg } = await announcing();
  const { pid } = left.table.spawn();
  for (const act of [() => pg.announce(A, [STRANGER, pid]), () => pg.withdraw(A, [pid])]) {
    expect(act).toThrow(expect.objectContaining({ code: "OPTION_INVALID" }));
  }
  expect(pg.groups()).toEqual([]);
  pg.close();
  expect(() => pg.announce(A, [STRANGER])).toThrow(expect.objectContaining({ code: "PROCESS_DEAD" }));
});

it("members and events name the node that announces them", async () => {
  const { network, left, right, pg, other, standin } = await announcing();
  const events: PgEvent[] = [];
  other.monitorScope({ onEvent: (event) => void events.push(event) });
  const [mine, theirs] = [left.table.spawn(), right.table.spawn()];
  pg.join(A, mine);
  pg.announce(A, [standin, STRANGER]);
  other.join(A, theirs);
  await network.settle();
  expect(Object.fromEntries(other.membersByNode(A))).toEqual({
    [LEFT]: [mine.pid, standin, STRANGER],
    [RIGHT]: [theirs.pid],
  });
  expect(other.membersByNode("missing").size).toBe(0);
  pg.close();
  await network.settle();
  expect([...other.membersByNode(A).keys()]).toEqual([RIGHT]);
  expect(events.map(({ type, node }) => [type, node])).toEqual([
    ["join", RIGHT],
    ["join", LEFT],
    ["join", LEFT],
    ["leave", LEFT],
  ]);
});

it("a node that asks receives announced members", async () => {
  const { network, right, node, pg } = await setup();
  const standin = new Pid(atom(LEFT), 7, 0, pg.process.pid.creation + 1);
  pg.announce(A, [standin]);
  const { got, process } = collector(right, { name: "pg" });
  node.up(RIGHT);
  process.send(pg.process.pid, tuple(atom("discover"), process.pid));
  await network.settle();
  expect(got).toContainEqual(
    tuple(atom("$gen_cast"), tuple(atom("sync"), pg.process.pid, [tuple(A, [standin])])),
  );
});

it("changes to a large group go out at once until they pile up, and never hold back a full sync", async () => {
  const { network, pg, other, standin } = await announcing();
  const pass = async (ms: number) => {
    network.clock.advance(ms);
    await network.settle();
  };
  pg.announce(A, Array(9000).fill(standin));
  await expect.poll(() => pass(0).then(() => other.members(A).length)).toBe(9000);
  await pass(1000);

  for (let i = 0; i < 20; i++) {
    pg.announce(A, [STRANGER]);
    await pass(0);
  }
  expect(other.members(A)).toHaveLength(9003);
  await pass(100);
  expect(other.members(A)).toHaveLength(9020);

  pg.announce(A, [STRANGER]);
  await pass(0);
  expect(other.members(A)).toHaveLength(9020);
  pg.refresh(other.process.pid.node);
  await expect.poll(() => pass(0).then(() => other.members(A).length)).toBe(9021);
});

it("the members that were ignored arrive once their group is preferred", async () => {
  const { network, pg, other, standin } = await announcing();
  const count = async () => {
    network.clock.advance(1000);
    await network.settle();
    return other.members(A).length;
  };

  other.prefer(() => false);
  pg.announce(A, Array(3000).fill(standin));
  await expect.poll(count).toBe(2048);
  other.prefer((group) => group === A);
  await expect.poll(count).toBe(3000);
});

it("sent() waits for changes that are being held back", async () => {
  const { network, pg, other, standin } = await announcing();
  pg.announce(A, Array(9000).fill(standin));
  await expect.poll(() => network.settle().then(() => other.members(A).length)).toBe(9000);
  network.clock.advance(1000);
  for (let i = 0; i < 5; i++) {
    pg.announce(A, [STRANGER]);
    await network.settle();
  }

  let isSent = false;
  void pg.sent().then(() => (isSent = true));
  await network.settle();
  expect([isSent, other.members(A).length]).toEqual([false, 9003]);

  network.clock.advance(100);
  await network.settle();
  expect([isSent, other.members(A).length]).toEqual([true, 9005]);
});
