import { type Client, isTemporary, stringKeys, struct } from "@isthmus/client";
import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { RetryPacers } from "../../../client/src/subscriptions/retry-pacers.ts";
import { LONG, PUBSUB, routesTo, Scene, startScene, toShop } from "./scene.ts";

const REQUESTS: Record<string, (client: Client, value?: unknown) => Promise<unknown>> = {
  "a function call": (client, value = 1) => client.call(":app", "run", [value], LONG),
  "a server call": (client, value = 1) => client.server(":carts", LONG).call([value]),
  "a broadcast": (client, value = 1) => client.broadcast(PUBSUB, "visits:1", value, LONG),
};
const outcome = (request: Promise<unknown>): Promise<string> =>
  request.then(
    () => "ok",
    (error) => `${error.code}, ${isTemporary(error) ? "temporary" : "permanent"}`,
  );
const readiness = (client: Client) => client.status().nodes.map(({ isReady }) => isReady);
/** A route that leads nowhere, so that a bridge is only partly ready. */
const NOWHERE = { from: "web", to: "shop", name: "other", nodes: ["none*"] };

describe.each(Object.entries(REQUESTS))("%s", (_title, request) => {
  it("fails with a temporary error while there is no node, and the status says so", {
    tags: ["long"],
  }, async () => {
    const { client, node } = await startScene();
    await expect.poll(() => client.status().isReady).toBe(true);
    await node.close();
    await expect.poll(() => client.status().isReady).toBe(false);
    await expect.poll(() => outcome(request(client))).toBe("NO_NODE, temporary");
  });

  it("goes to the next bridge if the first has no node for it, and runs once", async () => {
    const scene = new Scene();
    const [{ requests, pubSub }, second] = [await scene.shop(), await scene.shop("shop2")];
    pubSub.subscribe("visits:1", ({ message }) => void requests.push(message));
    second.pubSub.close();
    const elsewhere = { from: "web", to: "shop", function: "app:other/0", nodes: ["shop2*"] };
    await scene.bridge({ shop: { hosts: [second.node.name] }, routes: [...routesTo("shop1*"), elsewhere] });
    const good = await scene.bridge({ routes: [...routesTo("shop*"), NOWHERE] }, "b");
    const client = await scene.client({ balance: "first" }, ["a", "b"]);
    await expect
      .poll(() => [...readiness(client), good.status().groups[1]!.members > 0])
      .toEqual([true, true, true]);
    await request(client);
    await expect.poll(() => requests).toHaveLength(1);
  });

  it("from an untrusted client is told its own unlisted atoms and structs, and no others", async () => {
    const { client } = await startScene({ web: { untrusted: true, atoms: ["listed"] } });
    const error = await request(client, { item: struct("App.Order", {}) }).catch((thrown) => thrown);
    expect(error.context).toEqual({ names: [":item", "%App.Order{}"] });
    expect(error.message).toContain("does not accept :item, %App.Order{}.");
    await request(client, stringKeys({ item: atom("listed") }));
  });

  it("from an untrusted client is told the limit that it exceeds", async () => {
    const { client } = await startScene({ web: { untrusted: true } });
    await expect(request(client, 2n ** 5000n)).rejects.toThrow("an integer of more than 512 bytes. Send the");
    expect(await outcome(request(client, new Array(20_000).fill(atom("other"))))).toContain("permanent");
  });

  it.each([
    {
      routes: routesTo("shop*").map((route) => ({ ...route, maxBytes: 1000 })),
      groups: [toShop({ maxBytes: 1000 })],
    },
    { web: { untrusted: true, maxBytes: 1000 } },
  ])("is told that it is too large (%#)", async (changes) => {
    const { client } = await startScene(changes);
    const error = await request(client, "x".repeat(2000)).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "LIMIT_REACHED", context: { isTooLarge: true } });
  });

  it("is not tried elsewhere after a limit or a denial", async () => {
    const limited = routesTo("shop*").map((route) => ({ ...route, maxBytes: 1000 }));
    const { scene, requests } = await startScene({ routes: limited, groups: [toShop({ maxBytes: 1000 })] });
    const routes = routesTo("shop*").map((route) => ({ ...route, structs: ["App.Order"] }));
    const generous = await scene.bridge({ routes, groups: [toShop({ structs: ["App.Order"] })] }, "b");
    const client = await scene.client({ balance: "first" }, ["a", "b"]);
    await expect.poll(() => readiness(client)).toEqual([true, true]);
    expect(await outcome(request(client, "x".repeat(2000)))).toBe("LIMIT_REACHED, temporary");
    expect(await outcome(request(client, struct("App.Order", {})))).toContain("permanent");
    expect([requests, generous.status().clusters[0]!.forwarded]).toEqual([[], 0]);
  });
});

it("what the file does not list fails for good", async () => {
  const { client } = await startScene();
  expect(await outcome(client.server(":secrets", LONG).call("get"))).toBe("NO_PROCESS, permanent");
  expect(await outcome(client.call(":os", "cmd", ["id"], LONG))).toBe("RPC_FAILED, permanent");
  expect(await outcome(client.broadcast(PUBSUB, "users:1", 1, LONG))).toBe("BROADCAST_REFUSED, permanent");
});

it("an error blames the function or its arguments only if nothing else is known", async () => {
  const functions = ["raise", "answer"].map((name) => `app:${name}/0`);
  const routes = [
    ...routesTo("shop*"),
    ...functions.map((one) => ({ ...routesTo("shop*")[0], function: one })),
  ];
  const { client, node } = await startScene({ routes, shop: { untrusted: true } });
  node.processes.expose({ "app:raise/0": () => null.length, "app:answer/0": () => atom("unlisted") });
  const messageOf = (name: string) => client.call(":app", name, [], LONG).catch(({ message }) => message);
  const [raised, refused, denied] = [
    await messageOf("raise"),
    await messageOf("answer"),
    await messageOf("other"),
  ];

  expect(raised).toContain("fix the remote function");
  expect(refused).toContain("the bridge has denied its answer");
  expect(denied).toContain("denied the call");
  expect(refused + denied).not.toContain("fix the remote function");
});

it.each(["noconnection", "no_node", "noproc"])(
  "a server that exits with %s is not called again",
  async (reason) => {
    const routes = [{ from: "web", to: "shop", name: "fragile", nodes: ["shop*"] }, ...routesTo("shop*")];
    const { scene, node } = await startScene({ routes });
    await scene.bridge({ routes }, "b");
    let runs = 0;
    const start = (): unknown =>
      node.spawn({
        name: "fragile",
        onMessage: (_message, self) => {
          runs++;
          self.exit(atom(reason));
          start();
        },
      });
    start();
    const client = await scene.client({}, ["a", "b"]);
    await expect.poll(() => readiness(client)).toEqual([true, true]);
    expect(await outcome(client.server(":fragile", LONG).call("get"))).not.toMatch(/ok|NO_NODE/);
    expect(runs).toBe(1);
  },
);

it("clients spread over the ready bridges, and leave one that is silent", { tags: ["long"] }, async () => {
  const scene = new Scene();
  await scene.shop();
  // Without groups, a bridge that does not read has nothing to say either.
  const [bridge, other] = [await scene.bridge({ groups: [] }), await scene.bridge({ groups: [] }, "b")];
  const forwarded = () => [bridge, other].map((one) => one.status().clusters[0]!.forwarded);
  const clients: Client[] = [];
  while (forwarded().includes(0)) {
    const client = await scene.client({}, ["a", "b"]);
    expect(clients.push(client)).toBeLessThan(50);
    await expect.poll(() => readiness(client)).toEqual([true, true]);
    await client.call(":app", "run", [1], LONG);
  }
  for (const { node } of clients) bridge.node("web").connection(atom(node.name))!.pause();
  for (const client of clients) {
    await expect.poll(() => readiness(client)).toEqual([false, true]);
    await client.call(":app", "run", [1], LONG);
  }
});

it("connect waits for a bridge that has a node", async () => {
  const scene = new Scene();
  const bridge = await scene.bridge();
  const first = scene.client().then((client) => client.call(":app", "run", [1], LONG));
  await expect.poll(() => bridge.node("web").nodes()).toHaveLength(1);
  await scene.shop();
  expect(await first).toBe(1);
});

it("clients that have gone do not count towards the limit on identities", async () => {
  const { bridge, client } = await startScene();
  const usage = (): number => bridge.status().clusters[1]!.limits.identities;
  await client.call(":app", "run", [1], LONG);
  expect(usage()).toBeGreaterThan(0);
  await client.close();
  await expect.poll(usage).toBe(0);
});

describe("a list of cookies", () => {
  it.each([[["new"]], ["new"]])(
    "accepts all, and a reload to %j closes the connections of the other",
    async (cookie) => {
      const { scene, bridge, client } = await startScene();
      await bridge.reload(scene.options({ web: { cookie: ["new", "of-the-web"] } }));
      const renewed = await scene.client({ cookie: "new" });
      expect(client.status().lostConnections).toBe(0);
      await bridge.reload(scene.options({ web: { cookie } }));
      await expect
        .poll(() => outcome(client.call(":app", "run", [1])))
        .toBe("HANDSHAKE_COOKIE_REJECTED, permanent");
      await renewed.call(":app", "run", [1], LONG);
      expect(renewed.status().lostConnections).toBe(0);
    },
  );

  it("is tried in order when the bridge dials", async () => {
    const { scene, bridge, node } = await startScene({ shop: { cookie: ["new", "of-the-shop"] } });
    await bridge.reload(scene.options({ shop: { cookie: ["new"] } }));
    await expect.poll(() => node.nodes()).toEqual([]);
  });

  it("is needed for revoking: replacing a single cookie keeps the connections", async () => {
    const { scene, bridge, client } = await startScene();
    await bridge.reload(scene.options({ web: { cookie: "new" } }));
    expect(await client.call(":app", "run", [1], LONG)).toBe(1);
  });
});

it("paces the retries of one route's functions together, and those of another route apart", async () => {
  const route = { from: "web", to: "shop", nodes: ["shop*"], rate: { perSecond: 0.001, burst: 1 } };
  const routes = ["app:get_*", "app:run/1"].map((name) => ({ ...route, function: name }));
  const { client } = await startScene({ routes });
  const pacers = new RetryPacers();
  const pacerOf = async (name: string) => {
    await outcome(client.call(":app", name, [1], LONG));
    const error = await client.call(":app", name, [1], LONG).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "LIMIT_REACHED" });
    return pacers.after(error);
  };

  const shared = await pacerOf("get_cart");
  expect(await pacerOf("get_order")).toBe(shared);
  expect(await pacerOf("run")).not.toBe(shared);
});
