// The client's end of a relay, against a Node.js node that plays the other end. relay.real.test.ts uses
// Phoenix.PubSub.
import { atom, type Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { expect, it, vi } from "vitest";
import { WINDOW_BYTES } from "../src/subscriptions/relay-program.ts";
import { startFake } from "./cluster.ts";

async function start() {
  const { fake, open } = await startFake();
  const ok = () => tuple(atom("ok"), []);
  fake.processes.expose({ "erl_scan:string/1": ok, "erl_parse:parse_exprs/1": ok, "erl_eval:exprs/2": ok });
  const client = await open({ subscriptions: "relay" });
  const relays: { send(message: Term): void; acknowledged: number; topic: Term }[] = [];
  // A Node.js node cannot run the relay's program, so an ordinary process stands in for the one that would be
  // spawned.
  vi.spyOn(client.node.processes, "spawnOn").mockImplementation(
    async (_node, _module, _name, [, [owner]]) => {
      const relay = { send: (message) => process.send(owner as Pid, message), acknowledged: 0, topic: 0 };
      const process = fake.spawn({
        onMessage: (message) => {
          const [tag, value] = (message as Tuple).elements;
          if (tag === atom("received")) relay.acknowledged += value;
          if (tag !== atom("subscribe")) return;
          relay.topic = value;
          relay.send(tuple(atom("subscribed"), value));
        },
      });
      relays.push(relay);
      return { pid: process.pid };
    },
  );
  return { client, relays };
}

it("delivers the relay's events in order, and acknowledges each byte once", async () => {
  const { client, relays } = await start();
  const events = client.subscribe("Shop.PubSub", "orders");
  await events.ready();
  const [relay] = relays;
  for (let i = 0; i < 8; i++) relay.send(tuple(relay.topic, WINDOW_BYTES / 4, i));
  const seen: unknown[] = [];
  for await (const event of events) if (seen.push(event) === 8) break;
  expect(seen).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
  await expect.poll(() => relay.acknowledged).toBeGreaterThanOrEqual(2 * WINDOW_BYTES);
  expect(relay.acknowledged).toBe(2 * WINDOW_BYTES);
});

it("starts a new relay for a subscription that comes after the last one has closed", async () => {
  const { client, relays } = await start();
  for (let i = 1; i <= 2; i++) {
    const events = client.subscribe("Shop.PubSub", "orders");
    await events.ready();
    expect(relays).toHaveLength(i);
    events.close();
  }
});
