// What an untrusted cluster can make the bridge and the nodes do, and what it is told.
import { startPg, startPhoenixPubSub } from "@isthmus/core";
import { atom, encode, parseTerm, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { phoenixPubSub } from "../../src/index.ts";
import { MessageLimit } from "../../src/router/limits/message-limit.ts";
import { BRIDGE, failure, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const MIB = 1024 * 1024;
const BETWEEN = { from: "shop", to: "billing" };
const REX = { name: "rex", node: BRIDGE };
const LONG = { timeoutMs: 60_000 };
const [REG_SEND, SPAWN_REQUEST] = [6, 29];

const start = (options = {}) =>
  startTwoClusters({
    untrusted: { shop: {} },
    routes: [ROUTE, { ...BETWEEN, function: "api:run/1", nodes: ROUTE.nodes }],
    ...options,
  });
const rexCall = (name: string, value: Term) =>
  tuple(atom("call"), atom("api"), atom(name), [value], atom("user"));

it("an oversized message is skipped as it arrives, and many allowed ones can arrive together", {
  tags: ["long"],
}, async () => {
  await using two = await start();
  const { check } = MessageLimit.prototype;
  let skipped = 0;
  using _spy = vi.spyOn(MessageLimit.prototype, "check").mockImplementation(function (signal) {
    skipped += signal.missingBytes;
    return check.call(this, signal);
  });

  expect(await failure(two.shop1.call(ORDERS, Buffer.alloc(8 * MIB), LONG))).toBe(atom("system_limit"));
  expect(skipped).toBeGreaterThan(7 * MIB);
  expect(two.clusters.denied).toMatchObject([
    { reason: expect.stringContaining("max_bytes of the cluster shop") },
  ]);

  await Promise.all(Array.from({ length: 20 }, () => two.shop1.call(ORDERS, Buffer.alloc(1_000_000), LONG)));
});

describe("a large request", () => {
  it.each<[string, string, Term]>([
    ["an unlisted atom", "run", new Array(20_000).fill(atom("unlisted"))],
    ["a long integer", "run", 2n ** 5000n],
    ["an unknown function", "other", new Array(100_000).fill(1000)],
  ])("with %s fails with undef, as a small one does", async (_, name, value) => {
    await using two = await start();
    expect(await failure(two.shop1.processes.erpc.call(BRIDGE, "api", name, [value], LONG))).toBe(
      atom("undef"),
    );
    expect(await two.shop1.call(REX, rexCall(name, value), LONG)).toEqual(
      parseTerm(`{badrpc, {'EXIT', {undef, [{api, ${name}, ['...'], []}]}}}`),
    );
    expect(two.clusters.bridge.status().denied).toBe(2);
  });

  it("keeps its arguments for a function of the bridge's own node", async () => {
    await using two = await start();
    two.clusters.bridge.node("shop").processes.expose({ "own:size/1": (bytes) => bytes.length });
    expect(await two.shop1.processes.erpc.call(BRIDGE, "own", "size", [Buffer.alloc(1000)], LONG)).toBe(1000);
  });
});

it("a monitor is removed from its node when a spawn request takes its reference", async () => {
  await using two = await start();
  two.billing1.processes.expose({ "api:run/1": () => 1 });
  await two.settled();
  const { signals } = two.clusters.bridge.node("billing").connection(atom(two.billing1.name));
  const demonitor = vi.spyOn(signals, "demonitor");
  const peer = await two.clusters.raw("shop", "raw");
  const [pid, ref] = [peer.pid(1), peer.reference(1, 2, 3)];

  peer.send(
    tuple(REG_SEND, pid, atom(""), atom("rex")),
    encode(tuple(atom("$gen_call"), tuple(pid, ref), rexCall("run", 1))),
  );
  await peer.next();
  peer.send(
    tuple(SPAWN_REQUEST, ref, pid, pid, parseTerm("{erpc, execute_call, 4}"), [atom("monitor")]),
    encode([ref, atom("api"), atom("run"), [1]]),
  );
  await expect.poll(() => demonitor.mock.calls.map(([, to]) => to)).toContain(atom("rex"));
});

it("unlisted groups get a small budget, which takes nothing from the exported ones", async () => {
  await using two = await start({ groups: [{ from: "billing", to: "shop", groups: ["team"] }] });
  const [here, there] = [startPg(two.billing1), startPg(two.shop1)];
  const members = new Array(3000).fill(two.shop1.spawn());
  there.join(atom("unlisted"), members);
  there.join(atom("team"), members);

  await expect.poll(() => here.members(atom("team")).length).toBe(3000);
  // The warning comes after the whole list, which a busy machine applies over several turns.
  const warning = () => two.clusters.log.find(({ message }) => message === "pg member limit exceeded");
  await expect.poll(() => warning()?.fields).toMatchObject({ maxMembers: 2048 });
});

describe("the log", () => {
  async function reasonFor(request: Term): Promise<unknown> {
    await using two = await start();
    await failure(two.shop1.call(ORDERS, request, LONG));
    return two.clusters.denied[0]["reason"];
  }

  it("names the limit that a term exceeds", async () => {
    expect(await reasonFor(2n ** 5000n)).toContain("an integer of more than 512 bytes");
  });

  it("advises ordinary atoms, and none that could name code", async () => {
    const risky =
      "error_info, '__struct__', 'Elixir.USD', erlang, os, rpc, erl_eval, code, file, timer, elixir, diameter_lib";
    expect(await reasonFor(parseTerm(`['USD', zip, ${risky}, tags, ssl_mode]`))).toContain(
      'merge atoms: [":USD", zip, tags, ssl_mode] into clusters.shop. OTP also has modules named zip, tags, so',
    );
  });

  it("blames no dispatcher for a broadcast with very many unlisted atoms", async () => {
    await using two = await start({ groups: [phoenixPubSub({ ...BETWEEN, name: "App", topics: ["a"] })] });
    const [here] = [two.shop1, two.billing1].map((node) => startPhoenixPubSub(node, { name: "App" }));
    await expect.poll(() => here.nodes()).toHaveLength(1);
    here.broadcast(
      "a",
      Array.from({ length: 100 }, (_, i) => atom(`a${i}`)),
    );

    await expect.poll(() => two.clusters.denied).toHaveLength(1);
    expect(two.clusters.denied[0]["reason"]).not.toContain("dispatcher");
  });
});
