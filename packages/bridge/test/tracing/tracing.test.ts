import { atom, parseTerm, type Term, type Tuple, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { checkOptions } from "../../src/index.ts";
import { ORDERS, ROUTE, startTwoClusters, type TwoClusters } from "../router/two-clusters.ts";
import { startCollector } from "./collector.ts";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN = "00f067aa0ba902b7";
const TRACED = [
  { action: "allow", names: ["orders", "tokens"], trace: true },
  { action: "allow", pid: true, trace: true },
] as const;
const ROUTES = [ROUTE, { ...ROUTE, name: "tokens" }];
const label = (text = `00-${TRACE}-${SPAN}-01`) => tuple(atom("isthmus"), Buffer.from(text));

/**
 * Makes a call with a token, which the server answers with a different token. @returns the tokens that the
 * server and the caller received
 */
async function exchange(two: TwoClusters, sent: Term | undefined, answered?: Term, serial = 0) {
  const server = two.billing1.spawn({ name: "tokens" });
  const caller = two.shop1.spawn();
  const ref = caller.monitor({ ...ORDERS, name: "tokens" });
  if (sent !== undefined) caller.traceToken = tuple(0, sent, serial, caller.pid, 0);
  caller.send({ ...ORDERS, name: "tokens" }, tuple(atom("$gen_call"), tuple(caller.pid, ref), 1));
  const [from, tag] = (((await server.receive()) as Tuple).elements[1] as Tuple).elements;
  const seen = server.traceToken;
  if (answered !== undefined) server.traceToken = tuple(0, answered, 0, server.pid, 0);
  server.send(from as never, tuple(tag!, 2));
  await caller.receive();
  server.exit();
  return {
    seen: seen?.elements[1],
    back: caller.traceToken?.elements[1],
    serial: caller.traceToken?.elements[2],
  };
}

it("gives a caller its own token back, whatever token the answer carries", async () => {
  await using closed = await startTwoClusters({ routes: ROUTES });
  expect(await exchange(closed, 7, 8)).toEqual({ seen: undefined, back: 7, serial: 1 });
  expect(await exchange(closed, Buffer.alloc(2000))).toMatchObject({ back: undefined });
  await using open = await startTwoClusters({ routes: ROUTES, policy: TRACED });
  expect(await exchange(open, 7, 8)).toEqual({ seen: 7, back: 7, serial: 1 });
  expect(await exchange(open, 7)).toEqual({ seen: 7, back: 7, serial: 2 });
  await open.clusters.bridge.reload({ routes: ROUTES, policy: TRACED, tracing: { sample: 1 } });
  expect(await exchange(open, undefined, 8)).toMatchObject({ seen: expect.anything(), back: undefined });
});

it("drops a token whose label is not plain data", async () => {
  await using two = await startTwoClusters({ routes: ROUTES, policy: TRACED });
  for (const sent of ["fun os:cmd/1", "[#{'__struct__' => 'Elixir.File.Stream'}]"].map((text) =>
    parseTerm(text),
  ))
    expect(await exchange(two, sent)).toMatchObject({ seen: undefined, back: sent });
});

it("records a span for a call whose rule does not allow tokens, and sends no token to any node", async () => {
  await using collector = await startCollector();
  const otlp = {
    url: collector.url,
    headers: { "x-key": "k" },
    resource: { "service.name": "edge" },
    gzip: true,
  };
  await using two = await startTwoClusters({ routes: ROUTES, tracing: { sample: 1, otlp } });
  const before = Date.now();
  expect(await exchange(two, undefined)).toMatchObject({ seen: undefined, back: undefined });
  two.shop1.cast(ORDERS, 1);
  const name = '"}]},\n\u202e<b>ü😀';
  await expect(two.shop1.call({ ...ORDERS, name }, 1)).rejects.toThrow();
  await two.billing1.close();
  await expect(two.shop1.call(ORDERS, 1)).rejects.toThrow();
  await two.clusters.bridge.close();
  const [first, denied, lost, ...more] = collector.spans;
  expect(first).toMatchObject({ name: "call tokens", resource: { "service.name": "edge" } });
  expect(first.attributes).toEqual({
    "rpc.system.name": "erlang",
    "rpc.method": "tokens",
    "isthmus.from.cluster": "shop",
    "isthmus.from.node": "shop1@shop",
    "isthmus.to.cluster": "billing",
    "isthmus.to.node": "billing1@billing",
    "isthmus.name": "tokens",
    "isthmus.operation": "call",
    "isthmus.outcome": "ok",
    "isthmus.request.bytes": expect.any(Number),
    "isthmus.answer.bytes": expect.any(Number),
  });
  expect(first.status).toBeUndefined();
  expect(Math.abs(first.startTimeUnixNano / 1e6 - before)).toBeLessThan(120_000);
  expect(denied).toMatchObject({ name: `call :"${name}"`, status: { code: 2, message: "denied" } });
  expect([lost.attributes["error.type"], more]).toEqual(["noconnection", []]);
  expect(collector.requests[0]!.headers).toMatchObject({ "x-key": "k", "content-encoding": "gzip" });
});

it("samples the configured share of calls", { tags: ["long"] }, async () => {
  await using collector = await startCollector();
  await using two = await startTwoClusters({ tracing: { sample: 0.25, otlp: { url: collector.url } } });
  await Promise.all(Array.from({ length: 1000 }, () => two.shop1.call(ORDERS, 1)));
  await two.clusters.bridge.close();
  // The tolerance is seven standard deviations.
  expect(Math.abs(collector.spans.length - 250)).toBeLessThan(100);
});

it("follows a stale label only a few times, and ignores a malformed label", async () => {
  await using collector = await startCollector();
  const tracing = { sample: 0, otlp: { url: collector.url } };
  await using two = await startTwoClusters({ routes: ROUTES, policy: TRACED, tracing });
  for (let i = 0; i < 20; i++) await exchange(two, label(), undefined, 5);
  const texts = [
    "",
    `00-${"0".repeat(32)}-${SPAN}-01`,
    `00-${TRACE}-${SPAN}-01-more`,
    `ff-${TRACE}-${SPAN}-01`,
  ];
  for (const own of [
    ...texts.map(label),
    tuple(atom("isthmus"), 1),
    tuple(atom("other"), label().elements[1]!),
  ])
    expect(await exchange(two, own)).toMatchObject({ seen: own, back: own });
  await two.clusters.bridge.close();
  expect(collector.spans.map(({ parentSpanId, links }) => [parentSpanId, links])).toEqual(
    Array(16).fill([undefined, [{ traceId: TRACE, spanId: SPAN }]]),
  );
});

it("keeps the slowest calls for five minutes", async () => {
  const clock = new FakeClock();
  await using two = await startTwoClusters({ routes: ROUTES, clock, tracing: { sample: 1 } });
  two.billing1.serve("tokens", {
    call(ms) {
      clock.advance(ms as number);
      return 0;
    },
  });
  for (let i = 1; i <= 12; i++) await two.shop1.call({ ...ORDERS, name: "tokens" }, (i * 5) % 13);
  const slowest = () => two.clusters.bridge.status().tracing!.slowest.map(({ parts }) => parts[0]!.ms);
  expect(slowest()).toEqual([12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
  clock.advance(4 * 60_000);
  expect(slowest()).toHaveLength(10);
  clock.advance(2 * 60_000);
  expect(slowest()).toEqual([]);
});

it("rejects invalid options without revealing secrets", () => {
  const tracing = {
    sample: 5,
    otlp: { url: "collector:4318?hush", headers: { key: "hush\n" }, timeoutMs: 0 },
  };
  const problems = checkOptions({ clusters: {}, routes: [], tracing }).slice(1);
  expect(problems.map(({ path }) => path.at(-1))).toEqual(["sample", "url", "timeoutMs", "key"]);
  expect(JSON.stringify(problems)).not.toContain("hush");
});
