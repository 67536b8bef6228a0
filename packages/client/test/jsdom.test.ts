// Vitest 3 replaces these globals with jsdom's, whose signals some functions of Node.js refuse.
import { startPhoenixPubSub } from "@isthmus/core";
import { expect, it, onTestFinished, vi } from "vitest";
import { startFake } from "./cluster.ts";

it("calls, subscribes and aborts with jsdom's signals", async () => {
  const { JSDOM } = await import("jsdom");
  const { window } = new JSDOM();
  for (const name of ["AbortController", "AbortSignal", "EventTarget"]) vi.stubGlobal(name, window[name]);
  onTestFinished(() => void vi.unstubAllGlobals());

  const { fake, open } = await startFake();
  fake.serve("orders", { call: () => 42 });
  const pubSub = startPhoenixPubSub(fake, { name: "Shop.PubSub" });
  const stopping = new AbortController();
  const { signal } = stopping;
  const client = await open({ signal });
  expect(await client.server("orders", { signal }).call("get")).toBe(42);

  const events = client.subscribe("Shop.PubSub", "orders", { signal });
  await events.ready();
  pubSub.broadcast("orders", "paid");
  expect((await events.next()).value).toBe("paid");

  const relayed = (await open({ subscriptions: "relay" })).subscribe("Shop.PubSub", "orders", { signal });
  stopping.abort();
  for (const ended of [events, relayed]) expect((await ended.next()).done).toBe(true);
});
