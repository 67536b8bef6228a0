// A call's context, deadline and stop, over two hops between real nodes. The shop and Node.js call billing
// through a pool of two, and billing calls pricing.
import { AsyncLocalStorage } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { dirname } from "node:path";
import { connect, isTemporary } from "@isthmus/client";
import { epmdResolver } from "@isthmus/epmd-client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { read, StreamScene, served } from "../streams/scene.ts";
import type { Beam } from "../support/beam.ts";
import { elixir } from "../support/elixir-beam.ts";
import { inTurn, requireOtp } from "../support/peers.ts";
import { until } from "../support/until.ts";
import { root } from "./tools.ts";

const KEYS = ["request_id", "tenant"];
const LONG = { timeoutMs: 60_000 };
const KEYED =
  "hello/0 seen/0 time_left/0 note/1 logs/1 crash/1 crashes/1 relay/3 in_erlang/2 in_task/2 bound/2 bound_task/2 bound_apart/2 passes_on/1 elsewhere/1 pay/1";
const OTP = inTurn([25, 27, 29])[0];

const scene = new StreamScene();
const storage = new AsyncLocalStorage<object>();
let shop: Beam, billing: Beam, pricing: Beam;
const bridges = [];
const clients = {};

function options(name: string) {
  const toBilling = (from: string) => [
    ...KEYED.split(" ").map((one) => ({
      from,
      to: "billing",
      function: `Billing.Api.${one}`,
      context: KEYS,
    })),
    { from, to: "billing", function: "Billing.Api.plain/0" },
  ];
  const toPricing = { from: "billing", to: "pricing", context: ["request_id"] };
  const routes = [
    ...["shop", "web"].flatMap(toBilling),
    { ...toPricing, function: "Pricing.Api.limited/0", rate: { perSecond: 0.001, burst: 1 } },
    { ...toPricing, function: "Pricing.Api.*" },
  ];
  const clusters = ["shop", "web", "billing", "pricing"].map((id) => [id, scene.cluster(name, id)]);
  return {
    clusters: Object.fromEntries(clusters),
    routes: routes.map((route) => ({ ...route, nodes: [`${route.to}*`] })),
  };
}

async function node(name: string) {
  const started = await scene.node(name);
  await elixir(started, "Steps.start()");
  return started;
}

async function steps(on): Promise<string[]> {
  const encoded = await on.eval("'Elixir.Steps':all()");
  return Buffer.from(encoded.slice(3, -3), "base64").toString().split("\n");
}
const logOf = async (on, part = "") =>
  (await steps(on)).filter((one) => one.startsWith("LOG") && one.includes(part));
const hasStep = (on, step: string) => expect.poll(() => steps(on)).toContain(step);
const inShop = (code: string) =>
  elixir(
    shop,
    `Task.async(fn -> try do ${code} catch kind, why -> {kind, why} end end) |> Task.await(:infinity)`,
  );
const pricingServes = () =>
  until(
    async () => (await elixir(billing, "length(Isthmus.Pool.bridges({:module, Pricing.Api}))")) === "2",
    "both bridges serve pricing",
  );

beforeAll(async () => {
  await scene.start(OTP);
  const env = {
    ...process.env,
    PATH: `${dirname(requireOtp(OTP).erl)}:${process.env["PATH"]}`,
    LC_ALL: "C.UTF-8",
  };
  const sources = ["beam/lib/isthmus/call.ex", "test/beam/call-context.ex"];
  execFileSync("elixirc", ["--ignore-module-conflict", "-pa", scene.folder, "-o", scene.folder, ...sources], {
    cwd: root,
    env,
  });
  [shop, billing, pricing] = await Promise.all(["shop1", "billing1", "pricing1"].map(node));
  for (const name of ["a", "b"]) bridges.push(await scene.bridge(options(name)));
  await Promise.all([served(shop), pricingServes()]);

  const common = {
    resolver: epmdResolver({ port: scene.epmd.port }),
    context: () => storage.getStore(),
    ...LONG,
  };
  clients.web = await connect(["a_web@127.0.0.1", "b_web@127.0.0.1"], { ...common, cookie: "cookie_of_web" });
  clients.direct = await connect("billing1@127.0.0.1", { ...common, cookie: "cookie_of_billing" });
  for (const client of Object.values(clients)) scene.ends.add(client, (one) => one.close());
});
afterAll(() => scene.ends.run());

describe.each(["web", "direct"])("a %s client", (name) => {
  const call = (fun: string, args = [], more = {}) =>
    clients[name].call("Billing.Api", fun, args, { ...LONG, ...more });
  const failure = (promise: Promise<unknown>) =>
    promise.then(
      () => expect.unreachable(),
      (error) => error,
    );
  const withContext = (run) => storage.run({ request_id: name, tenant: 7, absent: null }, run);

  it("gives its context to the function, its log and the next hop", () =>
    withContext(async () => {
      expect(await call("seen")).toBe(`request_id=${name} tenant=7`);
      for (const fun of ["in_task", "in_erlang"])
        expect(await call(fun, ["seen", []])).toBe(`request_id=${name}`);
      expect(await call("elsewhere", ["elsewhere"])).toBe(`request_id=${name}`);
      await call("logs", [`a line of ${name}`]);
      await hasStep(billing, `LOG ${name} "a line of ${name}"`);
    }));

  it("reads its context when a stream is made, and takes a Map", async () => {
    const context = new Map([["request_id", "early"]]);
    const stream = storage.run(context, () =>
      clients[name].stream("Billing.Api", "passes_on", ["map"], LONG),
    );
    expect(await read(stream, 1)).toEqual({ values: ["request_id=early"] });
  });

  it.each(["two\nlines", "x".repeat(257), "", 1.5, { id: 1 }])(
    "is told which key has a bad value (%#)",
    async (tenant) => {
      const error = await storage.run({ tenant }, () => failure(call("note", ["bad value"])));
      expect([error.message, isTemporary(error)]).toEqual([
        expect.stringContaining("context's tenant"),
        false,
      ]);
      expect(await steps(billing)).not.toContain("bad value");
    },
  );

  it("passes its deadline on only after the opt-in", async () => {
    const timed = { timeoutMs: 50_000 };
    for (const [fun, args] of [
      ["time_left", []],
      ["bound", ["time_left", []]],
      ["bound_task", ["time_left", []]],
    ])
      expect(await call(fun, args, timed)).toSatisfy((ms) => ms > 0 && ms <= 50_000);
    expect(await call("relay", ["time_left", [], 600_000], timed)).toBeGreaterThan(50_000);
    // A task without a link outlives the function.
    expect(await call("bound_apart", ["time_left", []], timed)).toBeGreaterThan(50_000);
  });

  it("sends no request whose time is up", async () => {
    for (const timeoutMs of [0, -5]) {
      expect((await failure(call("note", ["late"], { timeoutMs }))).code).toBe("CALL_TIMEOUT");
      expect(
        (await read(clients[name].stream("Billing.Api", "note", ["late"], { timeoutMs }))).error.code,
      ).toBe("CALL_TIMEOUT");
    }
    await call("hello");
    expect(await steps(billing)).not.toContain("late");
  });

  it("stops both hops when it aborts, halts or times out, and nothing is logged", async () => {
    const before = [await logOf(billing), await logOf(pricing), scene.warnings.length];
    for (const fun of ["bound", "bound_task"]) {
      const [id, stopping] = [`${name} ${fun}`, new AbortController()];
      const aborted = failure(call(fun, ["work", [id]], { signal: stopping.signal }));
      await hasStep(pricing, `${id} started`);
      stopping.abort();
      await Promise.all([aborted, hasStep(pricing, `${id} :shutdown`)]);
    }
    const stream = clients[name].stream("Billing.Api", "passes_on", [`${name} halt`], LONG);
    await stream.next();
    await hasStep(pricing, `${name} halt started`);
    await stream.return();
    await hasStep(pricing, `${name} halt :shutdown`);
    expect(scene.warnings.slice(before[2])).toEqual([]);
    expect([await logOf(billing), await logOf(pricing)]).toEqual(before.slice(0, 2));
  });

  it("cannot cut a function in two that has not opted in", async () => {
    await failure(call("pay", [`${name} paid`], { timeoutMs: 300 }));
    await hasStep(pricing, `${name} paid`);
  });

  it("learns that the second hop's timeout or limit is temporary, and its bug is not", async () => {
    for (let i = 0; i < 20; i++) await call("relay", ["limited", [], 60_000]).catch(() => undefined);
    const outages = [
      call("relay", ["hang", ["hangs"], 50]),
      ...["in_task", "in_erlang"].map((fun) => call(fun, ["limited", []])),
    ];
    const errors = await Promise.all(outages.map(failure));
    expect(errors.map(isTemporary)).toEqual([true, true, true]);
    for (const { message } of errors) expect(message).toContain("a service that it needs is unavailable");

    const bugs = [call("relay", ["bug", [], 60_000]), call("in_task", ["bug", []]), call("crash", ["a bug"])];
    expect((await Promise.all(bugs.map(failure))).map(isTemporary)).toEqual([false, false, false]);
  });
});

describe("an Elixir caller", () => {
  const METADATA = 'Logger.metadata(request_id: "grüße aus Köln", tenant: :acme, token: "secret", conn: %{})';

  it("sends only the announced keys, and only to a function that takes them", async () => {
    const requests = await inShop(`${METADATA}
      :erlang.trace_pattern({:erlang, :spawn_request, 5}, true, [:local])
      me = self()
      caller = spawn(fn -> receive do _ -> Process.put(:"$callers", [me]) end
        send(me, {:results, for(name <- [:seen, :plain], do: Isthmus.Pool.call!(Billing.Api, name, [], 60_000))}) end)
      :erlang.trace(caller, true, [:call])
      send(caller, :go)
      results = receive do {:results, all} -> all end
      sent = for _ <- results, do: (receive do {:trace, _, :call, {_, _, [_, _, _, _, options]}} -> options[:isthmus] end)
      {results, sent}`);
    const pairs = '[{"request_id", "grüße aus Köln"}, {"tenant", "acme"}]';
    expect(requests).toBe(`{["request_id=grüße aus Köln tenant=acme", ""], [{60000, ${pairs}}, nil]}`);
  });

  it("leaves out nil, sends Erlang's strings, and is denied for any other value", async () => {
    const call = (tenant: string) =>
      inShop(
        `:logger.set_process_metadata(%{tenant: ${tenant}}); :isthmus_pool.try_call(Billing.Api, :seen, [], 60_000)`,
      );
    expect([await call("nil"), await call("~c(acme)"), await call("-12")]).toEqual([
      '{:ok, ""}',
      '{:ok, "tenant=acme"}',
      '{:ok, "tenant=-12"}',
    ]);
    for (const bad of ["[1, 2]", "%{}", "1.5", '"a\\u202eb"', "<<255>>"])
      expect(await call(bad)).toBe("{:error, {:not_started, :denied}}");
    expect(scene.warnings.at(-1)).toMatchObject({ reason: expect.stringContaining("the context's tenant") });
  });

  it("finds its request id in the one report of a call's, a cast's and a stream's crash", async () => {
    await inShop(`Logger.metadata(request_id: "r1")
      Isthmus.Pool.try_call(Billing.Api, :crash, ["crash of a call"], 60_000)
      Isthmus.Pool.cast(Billing.Api, :crash, ["crash of a cast"])
      Enum.to_list(Isthmus.Pool.stream(Billing.Api, :crashes, ["crash of a stream"], 60_000))`);
    await expect.poll(async () => (await logOf(billing, "crash of a")).length).toBeGreaterThanOrEqual(3);
    await served(shop);
    expect((await logOf(billing, "crash of a")).map((line) => line.slice(0, 6))).toEqual(
      Array(3).fill("LOG r1"),
    );
  });

  it("has no deadline on a route without the key, and sends nothing without time", async () => {
    expect(await inShop(':isthmus_pool.try_call(Billing.Api, :note, ["no time"], 0)')).toBe(
      "{:error, :timeout}",
    );
    expect(await inShop(':erpc.call(:"a_shop@127.0.0.1", Billing.Api, :time_left, [])')).toBe(":infinity");
    expect(await steps(billing)).not.toContain("no time");
  });

  it("stops both hops by timing out, without a crash", async () => {
    const before = await logOf(billing);
    expect(await inShop(':isthmus_pool.try_call(Billing.Api, :bound, ["work", ["deadline"]], 3000)')).toBe(
      "{:error, :timeout}",
    );
    await hasStep(pricing, "deadline :shutdown");
    expect(await logOf(billing)).toEqual(before);
  });

  it("cannot reach an unexported function through the wrapper", async () => {
    const request = '[{:infinity, []}, [nil, Steps, :add, ["wrapped"]]]';
    expect(await inShop(`:erpc.call(:"a_shop@127.0.0.1", :isthmus_call, :run, ${request})`)).toContain(
      ":undef",
    );
    expect(await steps(billing)).not.toContain("wrapped");
  });

  it("gets :unavailable when pricing is lost or down", async () => {
    const relay = (name: string, args: string) =>
      inShop(`:isthmus_pool.try_call(Billing.Api, :relay, ["${name}", ${args}, 60_000], 60_000)`);
    const lost = relay("hang", '["until the kill"]');
    await hasStep(pricing, "until the kill");
    await pricing.kill();
    expect(await lost).toBe("{:error, {:failed, :unavailable}}");
    await expect.poll(() => elixir(billing, "Isthmus.Pool.bridges({:module, Pricing.Api})")).toBe("[]");
    expect(await relay("seen", "[]")).toBe("{:error, {:failed, :unavailable}}");
  });
});
