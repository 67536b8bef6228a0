// The promise: a stream ends only for a cause of its own, and its end harms nobody else. Here a web server
// reads from the shop, which passes on the streams of billing at another site.
import { setTimeout as sleep } from "node:timers/promises";
import type { Bridge } from "@isthmus/bridge";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { batchMemory } from "../../packages/client/src/calls/batch.ts";
import { upstreams } from "../../packages/client/src/calls/passing-on.ts";
import type { Client } from "../../packages/client/src/index.ts";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import type { Beam } from "../support/beam.ts";
import { elixir } from "../support/elixir-beam.ts";
import { freePort } from "../support/epmd.ts";
import { SECRET } from "../support/sites.ts";
import { LONG, read, routeFrom, StreamScene, served } from "./scene.ts";

const STALL_MS = 3000;
const scene = new StreamScene();
let shop: Beam;
let billing: Beam;
let north: Bridge;
let south: Bridge;
/** One client reads from the shop, and the other, in the shop's cluster, from billing. */
let web: Client;
let client: Client;

beforeAll(async () => {
  await scene.start();
  [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  const port = await freePort();
  const local = { nodes: ["billing*"] };
  south = await scene.bridge({
    clusters: { shop: { site: "north" }, billing: scene.cluster("b", "billing") },
    routes: routeFrom("shop", local),
    trunk: { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret: SECRET } } },
  });
  const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
  const toShop = ["Shop.Api.*", "Billing.Api.hello/0"].map((name) => ({
    from: "web",
    to: "shop",
    function: name,
    nodes: ["shop*"],
  }));
  north = await scene.bridge({
    clusters: {
      web: scene.cluster("a", "web", { untrusted: false }),
      shop: scene.cluster("a", "shop"),
      billing: { site: "south", joins: "shop" },
    },
    routes: [...routeFrom("shop"), ...toShop],
    trunk: { site: "north", sites: { south: { secret: SECRET, open } } },
  });
  await served(shop);
  client = await scene.client("a_shop", "shop");
  web = await scene.client("a_web", "web");
  await elixir(billing, ":logger.add_handler(:notes, Notes, %{level: :warning})");
});
afterAll(() => scene.ends.run());

const failures = (): number =>
  [north, south].flatMap((bridge) => bridge.status().traffic).reduce((sum, one) => sum + one.failures, 0);
const logged = async (): Promise<string> =>
  elixir(billing, "Notes.count(:log, :warning) + Notes.count(:log, :error)");

it("a function can refuse, which is no failure", async () => {
  const { error } = await read(client.stream("Billing.Api", "refuses", [], LONG));
  expect(error).toMatchObject({ code: "ERROR_REPLY", context: { reason: "forbidden" } });
  expect(await elixir(shop, "Reader.read(Reader.open(:refuses, []))")).toBe(
    "{[], {:failed, {:error, :forbidden}}}",
  );
  expect([
    failures(),
    await logged(),
    scene.warnings.filter(({ message }) => message === "function failed"),
  ]).toEqual([0, "0", []]);
});

it("the arguments are read when the stream is made", async () => {
  const [query, bytes] = [[1], Buffer.from("a")];
  const values = client.stream("Billing.Api", "echo", [[query, bytes]], LONG);
  query[0] = 2;
  bytes.write("b");
  expect(await read(values)).toEqual({ values: [[1], "a"] });
});

it("a reader can leave while it waits, and the end of the quiet source is not logged", async () => {
  const leavers = [
    (values) => values.return(),
    (values) => values.throw(new Error("enough")).catch(String),
    (values) => values[Symbol.asyncDispose](),
  ];
  for (const leave of leavers) {
    const values = client.stream("Billing.Api", "quiet", [], LONG);
    await values.next();
    const pending = values.next();
    await leave(values);
    expect(await pending).toEqual({ done: true, value: undefined });
  }
  await expect.poll(() => elixir(billing, "Notes.senders()")).toBe("[]");
  expect([failures(), await logged()]).toEqual([0, "0"]);
});

it("no hop stalls while the last reader takes values", async () => {
  const throughShop = async (): Promise<number> => {
    let taken = 0;
    for await (const _ of web.stream("Shop.Api", "chunks", [STALL_MS], LONG)) {
      if (++taken === 20_000) break;
      if (taken > 6000 && taken <= 6045) await sleep(100);
    }
    return taken;
  };
  // This is how a worker's stream keeps the streams of its handler alive.
  const throughWorker = async (): Promise<number> => {
    const open = new Set<{ showLife(): void }>();
    const values = client.stream("Billing.Api", "chunks", [0, 10, STALL_MS], LONG);
    await upstreams.run(open, () => values.next());
    for (let ms = 0; ms < 1.5 * STALL_MS; ms += 150) await sleep(150).then(() => [...open][0].showLife());
    return (await read(values, 20_000)).values.length;
  };
  expect(await Promise.all([throughShop(), throughWorker()])).toEqual([20_000, 20_000]);
});

it("hundreds of streams to one reader all arrive", async () => {
  const inNode = Array.from({ length: 200 }, () =>
    read(client.stream("Billing.Api", "chunks", [0, 60_000, 60_000], LONG), 4),
  );
  expect((await Promise.all(inNode)).filter(({ error }) => error !== undefined)).toEqual([]);
});

it("readers that turn slow hold little once memory is scarce, and new streams are refused first", async () => {
  const { maxBytes } = batchMemory;
  batchMemory.maxBytes = 3 * 2 ** 20;
  const open = [];
  onTestFinished(async () => {
    batchMemory.maxBytes = maxBytes;
    for (const values of open) await values.return();
  });

  let refusal: unknown;
  while (refusal === undefined) {
    const values = client.stream("Billing.Api", "chunks", [0, 30_000, 60_000], LONG);
    try {
      for (let taken = 0; taken < 25; taken++) await values.next();
      open.push(values);
    } catch (error) {
      refusal = error;
    }
    await client.call("Billing.Api", "hello", [], LONG);
  }
  expect(refusal).toMatchObject({
    code: "LIMIT_REACHED",
    message: expect.stringContaining("has not been called"),
  });
  // Three full windows would take the whole limit.
  expect(open.length).toBeGreaterThan(6);
  for (const values of open) expect((await read(values, 3)).error).toBeUndefined();
  expect(batchMemory.bytes).toBe(0);
});

it.each([
  [
    "node",
    () =>
      billing.eval(
        "{ok, Drain} = isthmus_drain:start_link(billing_ready, 200), unlink(Drain), gen_server:stop(Drain)",
        LONG,
      ),
  ],
  ["bridge", () => south.drain(1500).then(() => south.close())],
])("the clean stop of billing's %s ends both hops, and is no failure", async (_, stop) => {
  const streams = [
    client.stream("Billing.Api", "quiet", [], LONG),
    web.stream("Shop.Api", "quiet", [], LONG),
  ];
  for (const values of streams) await values.next();
  const before = failures();
  await stop();

  const [direct, passedOn] = await Promise.all(streams.map((values) => read(values)));
  expect(direct.error.code).toBe("NO_CONNECTION");
  expect(passedOn.error.message).toContain("unavailable");
  expect(failures()).toBe(before);
});
