// A cluster sees the members of those process groups that an entry shows it, and changes none of them.
import type { Bridge } from "@isthmus/bridge";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters, member, SOON, size, startScope } from "../support/group-clusters.ts";
import { withOpenPids } from "../support/open-pids.ts";
import { atom, connectRaw, int, list, NIL, type RawPeer, tuple } from "../support/raw-peer.ts";
import { BRIDGE, until } from "./arena.ts";

const clusters = new Clusters(withOpenPids);
let a: Beam;
let b: Beam;
let bridge: Bridge;

beforeAll(async () => {
  [a, b] = await Promise.all([clusters.beam("a", 27), clusters.beam("b", 27)]);
  await Promise.all([startScope(a), startScope(b)]);
  await member(b, "one", "open");
  await member(b, "two", "hidden");
  bridge = await clusters.bridge(["a", "b"], {
    groups: [{ from: "a", to: "b", groups: ["open", "{room,*}"] }],
  });
  await until(async () => (await size(a, "open")) === 1, "the member is seen");
});
afterAll(async () => {
  try {
    // also no node has lost its connection, or printed an error
    expect(await clusters.reports()).toEqual({});
    expect(await size(a, "open")).toBe(1);
    expect(
      await b.eval("{pg:get_members(pg, open) =:= [whereis(one)], lists:sort(pg:which_groups(pg))}"),
    ).toBe("{true,[hidden,open]}");
  } finally {
    await clusters.stop();
  }
});

it("names of groups that a node could not read, or that have pids, stay in their cluster", async () => {
  const { port } = bridge.status().clusters[1]!;
  const peer = await connectRaw({
    port: port!,
    name: "namer@127.0.0.1",
    peer: BRIDGE.slice(1, -1),
    cookie: "cookie_of_b",
  });
  const me = peer.pid(1);
  const scope = tuple(int(6), me, atom(""), atom("pg"));
  // a native record of OTP 29
  const record = Buffer.concat([Buffer.from([67, 0, 0, 0, 1, 0]), atom("m"), atom("n"), atom("f"), int(1)]);
  const room = (part: Buffer) => tuple(tuple(atom("room"), part), list([me]));
  peer.send(scope, tuple(atom("sync"), me, list([record, me, int(7)].map(room))));
  await expect.poll(() => a.eval("lists:sort(pg:which_groups(pg))"), SOON).toBe("[open,{room,7}]");
  await peer.end();
  await expect.poll(() => a.eval("pg:which_groups(pg)"), SOON).toBe("[open]");
});

it("the bridge reports no other groups", async () => {
  const groups = await a.eval(`{pg, ${BRIDGE}} ! {discover, self()},
    receive {'$gen_cast', {sync, _, Groups}} -> [G || {G, _} <- Groups] after 10000 -> nothing end`);
  expect(groups).toBe("[open]");
});

it("a node that joins processes to a group joins them in its own cluster", async () => {
  await a.eval(`{pg, ${BRIDGE}} ! {join, self(), open, self()}, {pg, ${BRIDGE}} ! {join, whereis(pg), open, self()},
    {pg, ${BRIDGE}} ! {leave, whereis(pg), pg:get_members(pg, open), [open]}, ok`);
  await a.eval("One = hd(pg:get_members(pg, open)), One ! hello");
  await expect.poll(() => b.eval("isthmus_probe:collected(one)"), SOON).toBe("[hello]");
});

it("messages between scopes that are malformed harm no one", async () => {
  const { port } = bridge.status().clusters[0]!;
  const connect = (n: number): Promise<RawPeer> =>
    connectRaw({ port: port!, name: `raw${n}@127.0.0.1`, peer: BRIDGE.slice(1, -1), cookie: "cookie_of_a" });
  const me = (peer: RawPeer) => peer.pid(1);
  const open = atom("open");
  const messages: readonly ((peer: RawPeer) => Buffer)[] = [
    (peer) => tuple(atom("join"), me(peer), open, list([me(peer)], me(peer))),
    (peer) => tuple(atom("join"), me(peer), open, atom("x")),
    () => tuple(atom("join"), open, open, open),
    (peer) => tuple(atom("join"), me(peer), list(Array(1000).fill(open)), list(Array(1000).fill(me(peer)))),
    (peer) => tuple(atom("leave"), me(peer), me(peer), open),
    (peer) => tuple(atom("leave"), me(peer), NIL, list([open], open)),
    () => tuple(atom("discover"), open),
    (peer) => tuple(atom("discover"), me(peer), int(99)),
    (peer) => tuple(atom("$gen_cast"), tuple(atom("sync"), me(peer), list([open]))),
    (peer) => tuple(atom("$gen_cast"), tuple(atom("sync"), me(peer), list([tuple(open, me(peer))], open))),
    () => tuple(atom("$gen_cast"), tuple(atom("sync"), open, NIL)),
  ];
  for (const [n, message] of messages.entries()) {
    const peer = await connect(n);
    const scope = tuple(int(6), me(peer), atom(""), atom("pg"));
    peer.send(scope, tuple(atom("discover"), me(peer)));
    peer.send(scope, message(peer));
    peer.send(scope, tuple(atom("discover"), me(peer)));
    await peer.take();
    await peer.end();
  }
  expect(await a.eval("One ! again, length(pg:get_members(pg, open))")).toBe("1");
  await expect.poll(() => b.eval("isthmus_probe:collected(one)"), SOON).toBe("[hello,again]");
});

it("a node that asks for all members again and again holds up no one", async () => {
  await b.eval("pg:join(pg, open, [spawn(fun() -> receive stop -> ok end end) || _ <- lists:seq(1, 5000)])");
  const members = () => bridge.status().groups[0]!.members;
  await until(() => members() === 5001, "all are announced");
  const { port } = bridge.status().clusters[0]!;
  const peer = await connectRaw({
    port: port!,
    name: "curious@127.0.0.1",
    peer: BRIDGE.slice(1, -1),
    cookie: "cookie_of_a",
  });
  const scope = tuple(int(6), peer.pid(1), atom(""), atom("pg"));
  for (let i = 0; i < 2000; i++) peer.send(scope, tuple(atom("discover"), peer.pid(i % 7)));
  // the bridge has read all of it when it answers
  expect(await a.eval(`net_adm:ping(${BRIDGE})`)).toBe("pong");
  peer.send(tuple(int(6), peer.pid(1), atom(""), atom("net_kernel")), atom("x"));
  await peer.take((frame) => frame.includes("sync"));
  expect(peer.received.filter((frame) => frame.includes("sync")).length).toBeLessThan(20);
  expect(peer.open).toBe(true);
  await peer.end();
  await b.eval("[Pid ! stop || Pid <- pg:get_local_members(pg, open), Pid =/= whereis(one)], ok");
  await until(() => members() === 1, "they have left");
});
