// What a client's values, topics and errors do at a bridge.
import { atom, struct } from "@isthmus/client";
import { startPg } from "@isthmus/core";
import { ImproperList, inspectTerm, type Pid, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { LONG, listen, PUBSUB, Scene, startScene } from "./scene.ts";

it("a value that the bridge refuses uses up no atoms", async () => {
  const { client } = await startScene();
  const refused = (prefix: string) =>
    struct("Unlisted", Object.fromEntries(Array.from({ length: 6000 }, (_, i) => [`${prefix}${i}`, i])));

  const error = { code: "VALUE_REFUSED" };
  await expect(client.call("app", "run", [refused("a")], LONG)).rejects.toMatchObject(error);
  await expect(client.server("carts", LONG).call("put", refused("b"))).rejects.toMatchObject(error);
  await expect(client.broadcast(PUBSUB, "other", refused("c"), LONG)).rejects.toMatchObject({
    code: "BROADCAST_REFUSED",
  });
  await expect(client.call("app", "run", [refused("d")], LONG)).rejects.toMatchObject(error);
});

it("a topic that is too long fails only its own subscription", async () => {
  const { client } = await startScene();
  const topics = ["orders:a", `orders:${"x".repeat(6e6)}`, "orders:".padEnd(4000, "x")];
  const [first, long, last] = await Promise.allSettled(
    topics.map((topic) => client.subscribe(PUBSUB, topic).ready()),
  );

  expect([first.status, last.status]).toEqual(["fulfilled", "fulfilled"]);
  expect(long).toMatchObject({ reason: { message: expect.stringContaining("more than 4000 bytes") } });
});

it("an event that the client cannot decode is a gap", async () => {
  const { scene, pubSub } = await startScene();
  const seen = await listen(await scene.client({ processes: { terms: { maxElements: 100 } } } as never));
  for (const event of [1, Array(200).fill(1000), 2]) pubSub.broadcast("orders:1", event);

  await expect.poll(() => seen).toEqual([1, "gap", 2]);
});

it("a worker's error shows only its name and code", async () => {
  const workers = { from: "shop", to: "web", scope: "isthmus_workers", groups: ["mailer"] };
  const scene = new Scene();
  const { node } = await scene.shop();
  await scene.bridge({ groups: [workers] });
  const client = await scene.client();
  const error = new TypeError("a secret", { cause: new Error("another secret") });
  await client.serve("mailer", { fail: () => Promise.reject(Object.assign(error, { code: "E_MAIL" })) });
  const scope = startPg(node, { scope: "isthmus_workers", discoverIntervalMs: 10 });
  await expect.poll(() => scope.members(atom("mailer"))).toHaveLength(1);
  const worker = scope.members(atom("mailer"))[0] as Pid;

  const plain = await node.call(worker, atom("fail"), LONG).catch(({ context }) => context.reason);
  expect(inspectTerm(plain)).toBe('{js_error, <<"TypeError">>}');

  // This is how `Isthmus.Worker` asks for the details.
  const caller = node.spawn({ onMessage: () => undefined });
  const detailed = await new Promise((resolve) => {
    const ref = caller.monitor(worker, { onDown: ({ reason }) => resolve(inspectTerm(reason)) });
    const tag = new ImproperList([new ImproperList([atom("alias")], ref)], ref);
    caller.send(worker, tuple(atom("$gen_call"), tuple(caller.pid, tag), atom("fail")));
  });
  expect(detailed).toBe(`{'$error', {js_error, <<"TypeError">>}, <<"TypeError">>, <<"E_MAIL">>, nil, true}`);
});
