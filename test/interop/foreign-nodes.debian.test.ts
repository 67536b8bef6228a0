import { type HiddenNode, startNode } from "@isthmus/core";
import { HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, equals, type Pid, type Term, tuple } from "@isthmus/etf";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { startTwoClusters, type TwoClusters } from "../support/two-clusters.ts";
import { type ForeignNode, startCNode, startJavaNode } from "./foreign-node.ts";

const COOKIE = "biscuit";
const LANGUAGES = [
  ["C", startCNode],
  ["Java", startJavaNode],
] as const;

let epmd: Epmd;
beforeAll(async () => {
  epmd = await startEpmd();
});
afterAll(() => epmd?.stop());

describe.each([
  ["C", "all flags", startCNode, undefined],
  ["C", "pass-through flags", startCNode, HIDDEN_PASS_THROUGH],
  ["Java", "all flags", startJavaNode, undefined],
])("a %s node and a node with %s", (language, _flags, start, flags) => {
  let peer: ForeignNode;
  let node: HiddenNode;
  const call = (request: Term) => node.call({ name: "echo", node: peer.node }, request);
  beforeAll(async () => {
    peer = await start("foreign@127.0.0.1", COOKIE, epmd.port);
    const address = { host: "127.0.0.1", port: epmd.port };
    const options = { cookie: COOKIE, listen: { host: "127.0.0.1" }, epmd: address };
    node = await startNode({ name: "js@127.0.0.1", ...options, ...(flags === undefined ? {} : { flags }) });
  });
  afterAll(async () => {
    await node?.close();
    await peer?.stop();
  });

  it("call each other, again and again, on one connection", async () => {
    let lost = 0;
    node.onNodeEvent(({ type }) => {
      if (type === "down") lost++;
    });
    const process = node.spawn();
    for (const request of [atom("hi"), tuple(1, [process.pid, 2.5], "text"), Buffer.alloc(500_000, 7)]) {
      const answer = await node.call({ name: "echo", node: peer.node }, request, { as: process });
      expect(equals(answer, request)).toBe(true);
    }
    // it has no monitors: who is not there is found out by time
    const unanswered = node.call({ name: "not_there", node: peer.node }, atom("hi"), { timeoutMs: 100 });
    await expect(unanswered).rejects.toMatchObject({ code: "CALL_TIMEOUT" });
    node.serve("doubler", { call: (request) => Number(request) * 2 });
    expect(await call(tuple(atom("call"), atom("doubler"), atom(node.name), 21))).toBe(42);
    expect(lost).toBe(0);
  });

  // erl_interface has no function to link
  if (language === "Java")
    it("link to each other", async () => {
      const worker = (await call(atom("spawn"))) as Pid;
      const process = node.spawn({ trapExit: true });
      process.link(worker);
      await node.call(worker, tuple(atom("stop"), atom("done")));
      expect(await process.receive()).toEqual(tuple(atom("EXIT"), worker, atom("done")));
      await call(tuple(atom("link"), process.pid));
      process.exit(atom("gone"));
      await expect.poll(() => call(atom("exits"))).toEqual([atom("gone")]);
    });
});

it("a call to a C node that goes away fails at once", async () => {
  const leaving = await startCNode("leaving@127.0.0.1", COOKIE, epmd.port);
  const address = { host: "127.0.0.1", port: epmd.port };
  await using node = await startNode({ name: "js@127.0.0.1", cookie: COOKIE, listen: false, epmd: address });
  expect(await node.call({ name: "echo", node: leaving.node }, 1)).toBe(1);
  const call = node.call({ name: "not_there", node: leaving.node }, 1, { timeoutMs: Infinity });
  const failed = expect(call).rejects.toMatchObject({ code: "NO_CONNECTION" });
  await leaving.stop();
  await failed;
});

describe.each(LANGUAGES)("a %s node behind a bridge", (language, start) => {
  const ECHO = "{echo, 'bridge@127.0.0.1'}";
  let clusters: TwoClusters;
  let peer: ForeignNode;
  beforeAll(async () => {
    clusters = await startTwoClusters({
      otpA: 25,
      otpB: 25,
      routes: [
        { from: "a", to: "b", name: "echo", nodes: ["foreign@127.0.0.1"] },
        { from: "b", to: "a", name: "orders", nodes: ["a1@127.0.0.1"] },
      ],
      bridge: {
        // without monitors, only a mutual link reports the end of a process: it needs "exit"
        policy: [{ action: "allow", pid: true, operations: ["send", "monitor", "link", "exit"] }],
      },
    });
    const port = await clusters.b.eval('list_to_integer(os:getenv("ERL_EPMD_PORT"))');
    peer = await start("foreign@127.0.0.1", "cookie_of_b", Number(port));
    await clusters.a.eval("isthmus_probe:orders(orders)");
  });
  afterAll(async () => {
    await peer?.stop();
    await clusters?.stop();
  });

  it("calls and is called, and returns sealed pids, references and aliases unchanged", async () => {
    // JInterface 1.13 reads half of all 64-bit ports wrongly
    const port = language === "C" ? "hd(erlang:ports())" : "none";
    const term = `{self(), make_ref(), erlang:alias(), [${port}, 1.5, <<"x">>]}`;
    const echo = `T = ${term}, T =:= gen_server:call(${ECHO}, T)`;
    expect(await clusters.a.eval(echo)).toBe("true");
    expect(await clusters.a.eval(`B = <<0:16000000>>, B =:= gen_server:call(${ECHO}, B)`)).toBe("true");
    const back = `gen_server:call(${ECHO}, {call, orders, 'bridge@127.0.0.1', {add, 1, 2}})`;
    expect(await clusters.a.eval(back)).toBe("3");
  });

  it("reports the end of linked processes, or at least of the node", async () => {
    const request = language === "Java" ? "spawn" : "self";
    await clusters.a.eval(`process_flag(trap_exit, true),
      P = gen_server:call(${ECHO}, ${request}), link(P), M = monitor(process, P)`);
    if (language === "Java") {
      await clusters.a.eval("gen_server:call(P, {stop, done})");
      expect(await clusters.a.eval("receive {'EXIT', P, Why} -> Why after 10000 -> lost end")).toBe("done");
      await clusters.a.eval(`W = spawn(fun() -> receive stop -> exit(gone) end end),
        gen_server:call(${ECHO}, {link, W}), W ! stop`);
      await expect.poll(() => clusters.a.eval(`gen_server:call(${ECHO}, exits)`)).toBe("[gone]");
    }
    await peer.stop();
    const down = "receive {'DOWN', M, _, _, How} -> How after 10000 -> lost end";
    expect(await clusters.a.eval(down)).toBe("noconnection");
  });
});
