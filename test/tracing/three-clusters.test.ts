// Real nodes in three clusters: shop at one site, billing and stock at another. ISTHMUS_TRACED_CALLS=1000000
// makes the load long.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import type { BridgeOptions, PolicyRule } from "@isthmus/bridge";
import { afterAll, beforeAll, expect, it } from "vitest";
import { startCollector } from "../../packages/bridge/test/tracing/collector.ts";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import { freePort } from "../support/epmd.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { SECRET } from "../support/sites.ts";
import { BRIDGE, Ends, joined, type RealCluster, startCluster, until } from "../support/two-bridges.ts";

const CALLS = Number(process.env["ISTHMUS_TRACED_CALLS"] ?? 4000);
const CALLERS = 16;
const NAMES = "[orders1, orders2, orders3, orders4]";
const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN = "00f067aa0ba902b7";

const ends = new Ends();
const folder = ends.add(mkdtempSync(join(tmpdir(), "isthmus-tracing-")), (one) =>
  rmSync(one, { recursive: true }),
);
let shop: RealCluster;
let billing: RealCluster;
let stock: RealCluster;
let collector: Awaited<ReturnType<typeof startCollector>>;
const sites = {} as Record<"north" | "south", { bridge; options: BridgeOptions }>;

beforeAll(async () => {
  [shop, billing, stock] = await Promise.all(
    ["shop", "billing", "stock"].map((name) => startCluster(ends, name)),
  );
  collector = await startCollector(
    ({ traceId, spanId, parentSpanId, links, name, attributes, resource }) => ({
      traceId,
      spanId,
      parent: parentSpanId,
      link: links?.[0].spanId,
      name,
      outcome: attributes["isthmus.outcome"],
      site: resource["service.name"],
    }),
  );
  ends.add(collector, (one) => one.close());
  await billing.beam.eval(`isthmus_traced:orders(${NAMES})`);
  for (const { name, beam } of [shop, stock]) await beam.eval(`isthmus_traced:leaf("${join(folder, name)}")`);
  const port = await freePort();
  const [at, inStock] = [billing.beam.node, [stock.beam.node]];
  const functions = ["isthmus_traced:*", "seq_trace:get_token/0", "erlang:error/1", "timer:sleep/1"];
  const traced: PolicyRule = { action: "allow", trace: true };
  const policy = [{ ...traced, names: ["orders1", "orders2", "orders3", "orders4", "leaf", "shop_leaf"] }];
  const south: BridgeOptions = {
    clusters: { billing: billing.options, stock: stock.options, shop: { site: "north", joins: "billing" } },
    routes: [
      { from: "shop", to: "billing", name: "orders*", nodes: [at] },
      { from: "billing", to: "stock", name: "leaf", nodes: inStock },
      { from: "billing", to: "stock", name: "orders", nodes: inStock },
      { from: "billing", to: "stock", name: "missing", nodes: inStock },
      { from: "billing", to: "shop", name: "shop_leaf" },
    ],
    policy: [
      ...policy,
      { action: "allow", from: ["billing"], to: ["stock"], rpc: functions, nodes: inStock, trace: true },
    ],
    trunk: { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret: SECRET } } },
  };
  const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
  const north: BridgeOptions = {
    clusters: { shop: shop.options, billing: { site: "south" } },
    routes: [
      { from: "shop", to: "billing", name: "orders*" },
      { from: "billing", to: "shop", name: "leaf", as: "shop_leaf", nodes: [shop.beam.node] },
    ],
    // labels cross the trunk without a rule: only that of orders4 counts when it comes from a node
    policy: [{ ...traced, names: ["orders4", "leaf"] }],
    trunk: { site: "north", sites: { south: { secret: SECRET, open } } },
  };
  for (const [site, options] of Object.entries({ south, north }))
    sites[site] = { options, bridge: ends.add(await startRiskyBridge(options), (one) => one.close()) };
  await joined(sites.north.bridge, sites.south.bridge);
});
afterAll(() => ends.run());

/** Samples at these rates while `run` runs. @returns the spans, when `count` of them have come */
async function traced(rates: { north?: number; south?: number }, count: number, run: () => Promise<unknown>) {
  collector.spans.length = 0;
  for (const [site, { bridge, options }] of Object.entries(sites)) {
    const otlp = { url: collector.url, resource: { "service.name": site } };
    await bridge.reload({ ...options, tracing: site in rates ? { sample: rates[site], otlp } : undefined });
  }
  await run();
  await until(() => collector.spans.length >= count, `${count} spans have come`);
  return collector.spans;
}

/** Evaluates in a new process: one without a token. */
const fresh = ({ beam }, body: string) =>
  beam.eval(`(fun() -> code:ensure_loaded(seq_trace), code:ensure_loaded(erpc), code:ensure_loaded(isthmus_traced),
    {Pid, _} = spawn_monitor(fun() -> Result = begin ${body} end, seq_trace:set_token([]), exit(Result) end),
    receive {'DOWN', _, _, Pid, Reason} -> Reason end end)()`);
const call = (name: string, request: string, ms = 30_000) =>
  `gen_server:call({${name}, ${BRIDGE}}, ${request}, ${ms})`;
const erpc = (rest: string) => `erpc:call(${BRIDGE}, ${rest})`;

/** The spans from the first down, if each has the one before it as its parent. */
function chain(spans, parent?: string): string[] {
  const next = spans.find((one) => one.parent === parent);
  return next === undefined ? [] : [`${next.site}: ${next.name}`, ...chain(spans, next.spanId)];
}

it("gives a caller its own token back, also without tracing and without a rule", async () => {
  for (const rates of [{}, { south: 1 }]) {
    const calls = [
      call("orders", "{echo, 1}"),
      call("orders", "{later, 1, x}"),
      `rpc:block_call(${BRIDGE}, timer, sleep, [0])`,
    ];
    await traced(rates, "south" in rates ? calls.length : 0, async () => {
      for (const one of calls)
        expect(
          await fresh(
            billing,
            `seq_trace:set_token(label, {own, self()}), catch ${one},
          seq_trace:get_token(label) =:= {label, {own, self()}}`,
          ),
          one,
        ).toBe("true");
    });
  }
});

it("never replaces the token of an application, and gives a function a token without flags", async () => {
  const token = erpc("seq_trace, get_token, []");
  const spans = await traced({ south: 1 }, 2, async () => {
    expect(await fresh(billing, `seq_trace:set_token(label, own), element(2, ${token})`)).toBe("own");
    expect(await fresh(billing, token)).toMatch(/^\{0,\{isthmus,<<"00-[\da-f]{32}-[\da-f]{16}-01">>\},/);
  });
  expect(spans.map(({ name, parent, link }) => [name, parent ?? link])).toEqual(
    Array(2).fill(["rpc seq_trace:get_token/0", undefined]),
  );
});

it("says how calls and functions end", async () => {
  const cases = [
    [call("orders", "{echo, 1}"), "call orders: ok"],
    [call("orders", "never", 50), "call orders: timeout"],
    [call("missing", "1"), "call missing: noproc"],
    [call("secret", "1"), "call secret: denied"],
    [erpc("erlang, error, [oh]"), "rpc erlang:error/1: error"],
    [erpc("timer, sleep, [60000], 50"), "rpc timer:sleep/1: timeout"],
    [erpc("os, getpid, []"), "rpc os:getpid/0: denied"],
    [`rpc:call(${BRIDGE}, timer, sleep, [0])`, "rpc timer:sleep/1: ok"],
    [`rpc:block_call(${BRIDGE}, timer, sleep, [0])`, "rpc timer:sleep/1: ok"],
    [call("orders", "{stop, normal}"), "call orders: exit"],
  ];
  const spans = await traced({ south: 1 }, cases.length, async () => {
    for (const [one] of cases) await fresh(billing, `catch ${one}`);
  });
  expect(spans.map(({ name, outcome }) => `${name}: ${outcome}`)).toEqual(cases.map(([, span]) => span));
  // The function that timed out would count as a relation for another minute.
  const isAsleep = "process_info(Pid, current_function) =:= {current_function, {timer, sleep, 1}}";
  await stock.beam.eval(`[exit(Pid, kill) || Pid <- processes(), ${isAsleep}], ok`);
});

it("follows the first bridge over the trunk and back", async () => {
  const spans = await traced({ north: 1, south: 0 }, 4, () => fresh(shop, call("orders1", "back")));
  expect(chain(spans)).toEqual([
    "north: call orders1",
    "south: call orders1",
    "south: call shop_leaf",
    "north: call leaf",
  ]);
  expect(new Set(spans.map(({ traceId }) => traceId)).size).toBe(1);
});

it("finds the parent behind a local call, in a server that has no other work", async () => {
  const spans = await traced({ north: 1, south: 0 }, 3, () => fresh(shop, call("orders1", "local")));
  expect(chain(spans)).toEqual(["north: call orders1", "south: call orders1", "south: call leaf"]);
});

it("does not sample again what the first bridge has left out", async () => {
  const spans = await traced({ north: 0, south: 1 }, 1, async () => {
    await fresh(shop, `[${call("orders", "{echo, 1}")} || _ <- lists:seq(1, 50)]`);
    await fresh(billing, erpc("timer, sleep, [0]"));
  });
  expect(spans.map(({ name }) => name)).toEqual(["rpc timer:sleep/1"]);
});

it("takes a label that a process has set as the parent, once, and only under a rule with trace", async () => {
  const label = `isthmus_traced:label(<<"00-${TRACE}-${SPAN}-01">>)`;
  const spans = await traced({ north: 0, south: 0 }, 6, async () => {
    await fresh(shop, `${label}, ${call("orders1", "direct")}`);
    await fresh(shop, `${label.replace("-01", "-00")}, ${call("orders4", "direct")}`);
    await fresh(shop, `${label}, ${call("orders4", "direct")}, ${call("orders4", "rpc")}`);
  });
  expect(chain(spans, SPAN)).toEqual(["north: call orders4", "south: call orders4", "south: call leaf"]);
  expect(spans.filter(({ traceId }) => traceId === TRACE)).toHaveLength(3);
  expect(chain(spans)).toEqual([
    "north: call orders4",
    "south: call orders4",
    "south: rpc isthmus_traced:note/2",
  ]);
  expect(spans.filter(({ link }) => link === SPAN)).toHaveLength(1);
  expect(spans).toHaveLength(6);
});

it("takes such a label with erpc, and none that a process has saved and restored", async () => {
  const sleep = erpc("timer, sleep, [0]");
  const label = `isthmus_traced:label(<<"00-${TRACE}-${SPAN}-01">>)`;
  const passed = `${label}, self() ! token, receive token -> seq_trace:set_token(seq_trace:set_token([])) end`;
  const spans = await traced({ south: 0 }, 3, async () => {
    for (const body of [
      `${label}, ${sleep}`,
      `${passed}, ${sleep}`,
      `${passed}, ${call("leaf", "{note, [], [], x}")}`,
    ])
      await fresh(billing, body);
  });
  expect(spans.map(({ parent, link }) => [parent, link])).toEqual([
    [SPAN, undefined],
    [undefined, SPAN],
    [undefined, SPAN],
  ]);
});

it("works with a bridge that does not trace", async () => {
  const spans = await traced({ north: 1 }, 2, async () => {
    expect(await fresh(shop, `${call("orders1", "back")}, seq_trace:get_token()`)).toBe("[]");
  });
  expect(chain(spans)).toEqual(["north: call orders1", "north: call leaf"]);
});

it("has no wrong parent under load", { timeout: 180_000 + CALLS * 5 }, async () => {
  // an order is two calls, with the one that it causes
  const count = Math.ceil(CALLS / 2 / CALLERS);
  const notes: string[][] = [];
  const spans = await traced({ north: 1, south: 1 }, 0, async () => {
    for (const { name, beam } of [shop, stock])
      await beam.eval(`isthmus_traced:stop_leaf(), isthmus_traced:leaf("${join(folder, name)}")`);
    const drive = `isthmus_traced:drive(${NAMES}, ${CALLERS}, ${count})`;
    expect(await shop.beam.eval(drive, { timeoutMs: 60_000 + CALLS * 5 }), "callers with a token").toBe("0");
    await billing.beam.eval(`[sys:get_state(Name) || Name <- ${NAMES}]`);
  });
  for (const { bridge } of Object.values(sites))
    await until(() => bridge.status().relations === 0, "calls have ended");
  for (const { name, beam } of [shop, stock]) {
    await beam.eval("isthmus_traced:stop_leaf()");
    for (const line of readFileSync(join(folder, name), "utf8").trimEnd().split("\n"))
      notes.push(line.split(" "));
  }
  const overTrunk = count * CALLERS + notes.filter(([, , way]) => way === "back").length;
  await until(() => spans.length === count * CALLERS + notes.length + overTrunk, "every call has its spans");

  const byId = new Map(spans.map((span) => [span.spanId, span]));
  const ways = {};
  for (const [id, cause, way] of notes) {
    const inner = byId.get(id);
    const { parent, link } = way === "back" ? byId.get(inner.parent) : inner;
    ways[way!] ??= { right: 0, wrong: 0, links: 0, wandered: 0 };
    ways[way!][parent === undefined ? "links" : parent === cause ? "right" : "wrong"]++;
    if (link !== undefined && link !== cause) ways[way!].wandered++;
  }
  if (CALLS > 100_000)
    process.stdout.write(
      `${count * CALLERS + notes.length} calls, ${spans.length} spans: ${inspect(ways)}\n`,
    );
  for (const [way, { wrong }] of Object.entries(ways)) expect(wrong, way).toBe(0);
  for (const way of ["direct", "twice", "rpc", "back", "noreply", "worker"])
    expect(ways[way].links, way).toBe(0);
  for (const way of ["task", "afterwards"]) expect(ways[way].right, way).toBe(0);
  // or the load would prove nothing
  for (const way of ["pool", "lock"]) expect(ways[way].wandered, way).toBeGreaterThan(0);
  // each span of a bridge has one child at the other, and first calls have no parent
  const orders = spans.filter(({ name }) => name.startsWith("call orders"));
  expect(orders.filter(({ site, parent }) => site === "north" && parent !== undefined)).toEqual([]);
  const second = orders.filter(({ site }) => site === "south");
  expect(second.filter(({ name, parent }) => byId.get(parent)?.name !== name)).toEqual([]);
  expect(new Set(second.map(({ parent }) => parent)).size).toBe(count * CALLERS);
});
