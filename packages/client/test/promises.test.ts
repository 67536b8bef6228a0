// Checks that a promise resolves only once its operation is complete, and that no value is changed silently.
import { startPg, startPhoenixPubSub } from "@isthmus/core";
import { atom as bareAtom, decode, encode, inspectTerm, type Term } from "@isthmus/etf";
import { IsthmusError } from "@isthmus/wire";
import * as fc from "fast-check";
import * as v from "valibot";
import { expect, it, vi } from "vitest";
import { atom, fromTerm, keyword, stringKeys, struct, toTerm, tuple } from "../src/index.ts";
import { startFake } from "./cluster.ts";

const source = (term: Term) => inspectTerm(term, { syntax: "elixir" });

it("a cast of any size resolves only when it has been handed to the operating system", async () => {
  const { fake, open } = await startFake();
  let received = 0;
  fake.serve("jobs", { cast: () => void received++ });
  const shop = await open();
  const connection = shop.node.connection(bareAtom(fake.name));
  let sent = 0;
  const sizes = fc.array(fc.constantFrom(0, 100, 70_000, 3_000_000), { minLength: 1, maxLength: 4 });
  const property = fc.property(sizes, async (all) => {
    let total = connection?.sent as number;
    const casts = all.map(async (size) => {
      total += size + 1;
      const least = total;
      await shop.server("jobs", { timeoutMs: Infinity }).cast("run", Buffer.alloc(size));
      expect(connection?.sent).toBeGreaterThanOrEqual(least);
    });
    await Promise.all(casts);
    sent += all.length;
  });
  await fc.assert(property, { seed: 39, numRuns: 12 });
  await expect.poll(() => received).toBe(sent);
});

it("a cast and flushed() fail when the node does not read, and a cast when its node cannot be reached", {
  tags: ["long"],
}, async () => {
  const { fake, open } = await startFake();
  const { pid } = fake.serve("jobs", { cast: () => undefined });
  const shop = await open();
  await expect.poll(() => fake.nodes()).toHaveLength(1);
  fake.connection(bareAtom(shop.node.name))?.pause();
  const large = Buffer.alloc(32 * 1024 * 1024);
  await expect(shop.server("jobs", { timeoutMs: 50 }).cast("run", large)).rejects.toMatchObject({
    code: "CALL_TIMEOUT",
  });
  await expect(shop.node.flushed(20)).rejects.toMatchObject({ code: "CALL_TIMEOUT" });
  const behind = expect(shop.server("jobs", { timeoutMs: Infinity }).cast("run")).rejects.toMatchObject({
    code: "CONNECTION_CLOSED",
  });
  shop.node.disconnect(fake.name);
  await behind;
  await fake.close();
  await expect.poll(() => shop.node.nodes()).toEqual([]);
  await expect(shop.server(pid).cast("run")).rejects.toThrow();
  const signal = AbortSignal.abort(new Error("not needed"));
  await expect(shop.server(pid, { signal }).cast("run")).rejects.toThrow("not needed");
});

it.each([
  ["MyApp.PubSub", 96],
  ["my_pubsub", 1],
  [":my_pubsub", 200],
])("after ready(), events of %s arrive through each of its %i groups", async (name, poolSize) => {
  const { fake, open } = await startFake();
  const pubSub = startPhoenixPubSub(fake, { name, poolSize });
  const shop = await open();
  const events = shop.subscribe(name, "orders", { schema: v.array(v.number()) });
  await events.ready();
  const last = pubSub.groups[poolSize - 1];
  // large enough to be converted in several turns before the schema sees it
  const event = Array.from({ length: 2000 }, (_, i) => i);
  const forward = tuple(atom("forward_to_local"), "orders", event, atom("Elixir.Phoenix.PubSub"));
  fake.send({ name: last, node: shop.node.name }, forward);
  expect((await events.next()).value).toEqual(event);
});

it("ready() fails while no node is connected, and a subscription that cannot work is refused", async () => {
  const { fake, open } = await startFake();
  const shop = await open();
  expect(() => shop.subscribe("MyApp.PubSub", 42 as never)).toThrow("The topic must be a string");
  expect(() => shop.subscribe("MyApp.PubSub", "a", { maxWaiting: Number.NaN })).toThrow(
    "maxWaiting must be a number",
  );
  await fake.close();
  await expect.poll(() => shop.node.nodes()).toEqual([]);
  await expect(shop.subscribe("MyApp.PubSub", "orders").ready()).rejects.toMatchObject({
    code: "NO_CONNECTION",
  });
});

it("the reconnection delays grow when a node drops the client after each handshake", {
  tags: ["long"],
}, async () => {
  const { fake, open } = await startFake();
  const shop = await open();
  const times: number[] = [];
  fake.onNodeEvent(({ type, node }) => {
    if (type !== "up") return;
    times.push(performance.now());
    setImmediate(() => fake.disconnect(node));
  });
  await expect.poll(() => fake.disconnect(shop.node.name)).toBe(true);
  await expect.poll(() => times.length).toBeGreaterThanOrEqual(5);
  // This is a lower bound, so a busy machine cannot break it. The delays are at least 50, 100, 200 and 400
  // ms.
  expect(times[4] - times[0]).toBeGreaterThan(300);
});

it("a client whose generated name is taken gets another one, and keeps its subscriptions and workers", async () => {
  const { fake, open } = await startFake();
  const pubSub = startPhoenixPubSub(fake, { name: "MyApp.PubSub" });
  const shop = await open();
  const onGap = vi.fn();
  const events = shop.subscribe("MyApp.PubSub", "orders", { onGap });
  await events.ready();
  const workers = startPg(fake, { scope: "isthmus_workers" });
  await shop.serve("mailer", { ping: () => 1 });
  const before = shop.node.name;
  // Only a BEAM reports that a name is taken. test/runtimes covers that with a real node.
  vi.spyOn(shop.node, "connect").mockRejectedValueOnce(new IsthmusError("NODE_NAME_TAKEN", "Taken."));
  fake.disconnect(before);
  await expect.poll(() => shop.status().gaps).toBe(1);
  expect(shop.status().name).not.toBe(before);
  pubSub.broadcast("orders", 1);
  expect([(await events.next()).value, onGap.mock.calls.length]).toEqual([1, 1]);
  await expect
    .poll(() => workers.members(atom("mailer")).map(({ node }) => node.text))
    .toEqual([shop.node.name]);
  expect(await fake.call(workers.members(atom("mailer"))[0], atom("ping"))).toBe(1);
});

it("the client's values are the same terms for core and etf as for the client", async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(fc.nat(300), fc.string(), fc.constant(atom("ok"))),
      fc.array(tie("value"), { maxLength: 3 }),
      fc.array(tie("value"), { maxLength: 3 }).map((parts) => tuple(...parts)),
      tie("value").map((one) => keyword({ limit: one })),
      tie("value").map((one) => struct("MyApp.Order", { id: one })),
      tie("value").map((one) => fromTerm(toTerm(tuple(atom("received"), new Map([[tuple(1), one]]))))),
    ),
  }));
  const property = fc.property(value, (one) => {
    expect(source(decode(encode(one as Term)))).toBe(source(toTerm(one)));
  });
  await fc.assert(property, { seed: 39, numRuns: 200 });
});

it("an undefined property is always left out, and a value that is not a plain object is refused", () => {
  const options = Object.assign(fromTerm(toTerm({ options: keyword({ a: 1 }) })) as object, {
    options: { a: undefined },
  });
  const values = [stringKeys({ a: undefined, b: [{ c: undefined }] }), keyword({ a: undefined }), options];
  expect(source(toTerm(values))).toBe('[%{"b" => [%{}]}, [], %{options: []}]');
  expect(source(toTerm(stringKeys(new Map([["user", { name: "ada" }]]))))).toBe(
    '%{"user" => %{"name" => "ada"}}',
  );
  expect(source(toTerm(struct("Elixir.MyApp.Order", { id: 1 })))).toBe("%MyApp.Order{id: 1}");
  for (const make of [
    () => keyword(new Map([["a", 1]])),
    () => keyword([["a", 1]]),
    () => struct("URI", "http://a"),
  ])
    expect(make).toThrow(expect.objectContaining({ code: "VALUE_INVALID" }));
});

it.each([
  [undefined, "{123000, 3}"],
  ["second", "{0, 0}"],
  ["microsecond", "{123000, 6}"],
  [2, "{120000, 2}"],
] as const)("a timestamp with the precision %s has the microseconds %s", (precision, expected) => {
  const date = new Date("2027-01-31T12:00:00.123Z");
  for (const name of ["DateTime", "NaiveDateTime"] as const)
    expect(source(toTerm(struct(name, date, { precision })))).toContain(`microsecond: ${expected}`);
  expect(() => struct("DateTime", date, { precision: 7 })).toThrow("precision cannot be 7");
});
