// The promise: a clean rollout keeps the order of one process's casts to a server.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { requireOtp } from "../support/peers.ts";
import { ServiceScene } from "./service-scene.ts";
import { root } from "./tools.ts";

const DELAY_MS = 100;

/** Starts a relay to a port that delays everything in both directions. @returns its own port */
async function startDistantLine(port: number): Promise<number> {
  const pass = (from: Socket, to: Socket): void => {
    from.on("data", (data) => setTimeout(() => to.write(data), DELAY_MS));
    from.on("close", () => setTimeout(() => to.end(), DELAY_MS));
    from.on("error", () => undefined);
  };
  const relay = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: "127.0.0.1", noDelay: true });
    pass(near, far);
    pass(far, near);
  });
  onTestFinished(() => void relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return (relay.address() as AddressInfo).port;
}

it.each(["today", "previous"] as const)(
  "casts stay in order when a distant bridge of %s stops",
  async (release) => {
    const scene = await ServiceScene.start();
    const probe = join(root, "test/beam/order_probe.erl");
    execFileSync(requireOtp(25).erlc, ["-Werror", "-o", scene.files.folder, probe]);
    const [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
    await billing.eval("order_probe:serve(ledger), order_probe:serve(shard_1)");

    const file = (ports: object) => ({
      pool: { name: "main" },
      clusters: {
        shop: scene.cluster("shop"),
        billing: { ...scene.cluster("billing"), discovery: { hosts: [billing.node], ports } },
      },
      routes: ["ledger", "shard_*"].map((name) => ({ from: "shop", to: "billing", name, nodes: "billing*" })),
    });
    const port = Number(await billing.eval('element(2, erl_epmd:port_please("billing1", {127, 0, 0, 1}))'));
    const listed = `lists:usort([length(isthmus_pool:bridges(Service))
    || Service <- [ledger, {cluster, billing}, {pool, <<"main">>, ledger}]])`;

    const distant = await scene.bridge("a", file({ [billing.node]: await startDistantLine(port) }), release);
    await expect.poll(() => shop.eval(listed)).toBe("[1]");
    await shop.eval("order_probe:start_feeds()");
    expect(await shop.eval("order_probe:bridges()")).toBe("['a_shop@127.0.0.1']");
    await scene.bridge("b", file({}));
    await expect.poll(() => shop.eval(listed)).toBe("[2]");

    distant.signal("SIGTERM");
    await distant.ended;
    expect(await shop.eval("order_probe:bridges()")).toBe("['b_shop@127.0.0.1']");
    const sent = await shop.eval("order_probe:stop_feeds()");
    const received = "lists:sort(order_probe:received(ledger) ++ order_probe:received(shard_1))";
    const counts = (text: string): string => text.replaceAll("false", "true");
    await expect.poll(() => billing.eval(received).then(counts)).toBe(sent);
    expect(await billing.eval(received)).toBe(sent);
    expect(distant.output).not.toContain("signal denied");
  },
);

it("a process moves on if its previous bridge stays connected and never answers", async () => {
  const scene = await ServiceScene.start();
  const [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  await billing.eval("register(ledger, spawn(timer, sleep, [infinity]))");
  const file = (name: string) => ({
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
    routes: [{ from: "shop", to: "billing", name, nodes: "billing*" }],
  });
  const first = await scene.bridge("a", file("ledger"));
  const chosen = "[Helper:bridge(ledger) || Helper <- [isthmus_pool, 'Elixir.Isthmus.Pool']]";
  await expect.poll(() => shop.eval(`catch ${chosen}`)).toBe("['a_shop@127.0.0.1','a_shop@127.0.0.1']");

  // A bridge without the route cannot tell where the messages went.
  await scene.bridge("b", file("ledger"));
  scene.configure("a", file("other"));
  first.signal("SIGHUP");
  await expect.poll(() => shop.eval("isthmus_pool:bridges(ledger)")).toBe("['b_shop@127.0.0.1']");
  expect(await shop.eval(chosen)).toBe("['b_shop@127.0.0.1','b_shop@127.0.0.1']");
  expect(await shop.eval("process_info(self(), messages)")).toBe("{messages,[]}");
});
