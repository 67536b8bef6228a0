import { atom, type Term } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import {
  BRIDGE,
  failure,
  ROUTE,
  startTwoClusters,
  startWithOpenPids,
  type TwoClusters,
} from "./two-clusters.ts";

const NOPROC = atom("noproc");
const BOTH = ["billing1@billing", "billing2@billing"];

/** Starts servers on both nodes of billing that answer with their name and node. */
async function start(names: readonly string[], routes: readonly object[]): Promise<TwoClusters> {
  const two = await startTwoClusters({ routes: routes.map((route) => ({ ...ROUTE, ...route })) });
  two.orders.exit();
  for (const node of [two.billing1, two.clusters.node("billing2")])
    for (const name of names) node.serve(name, { call: () => `${name} ${node.name.split("@")[0]}` });
  // The servers start after the bridge, which finds them on each node with a later poll.
  if (routes.some((route) => "nodes" in route && route.nodes === BOTH))
    await expect.poll(() => two.clusters.bridge.status().names[0].nodes).toHaveLength(2);
  return two;
}

/** Calls `name`, and returns which server answered or why the call failed. */
async function ask(two: TwoClusters, name: string, options: object = {}): Promise<Term> {
  const call = two.shop1.processes.call({ name, node: BRIDGE }, 0, options);
  return call.then(
    (answer) => String(answer),
    () => failure(call),
  );
}

describe("a name", () => {
  it("can be exported under another name", async () => {
    await using two = await start(["orders"], [{ as: "remote_orders" }]);
    expect(await ask(two, "remote_orders")).toBe("orders billing1");
    expect(await ask(two, "orders")).toBe(NOPROC);
  });

  it("is written in Elixir syntax in routes and rules, and is a plain atom when quoted or prefixed with a colon", async () => {
    const names = ["MyApp.Orders", "MyApp.Secrets", "'Ledger'"];
    await using two = await startTwoClusters({
      routes: [
        { ...ROUTE, name: "MyApp.*" },
        { ...ROUTE, name: "'Ledger'", as: "ledger" },
        { ...ROUTE, name: ":stats" },
      ],
      policy: [{ action: "deny", names: ["MyApp.Secrets"] }],
    });
    for (const name of names) two.billing1.serve(name, { call: () => name });
    two.billing1.serve("stats", { call: () => "stats" });
    expect(two.billing1.processes.registered()).toContain("Ledger");
    expect(await ask(two, "stats")).toBe("stats");
    expect(await ask(two, "MyApp.Orders")).toBe("MyApp.Orders");
    expect(await ask(two, "Elixir.MyApp.Orders")).toBe("MyApp.Orders");
    expect(await ask(two, "ledger")).toBe("'Ledger'");
    expect(await ask(two, "MyApp.Secrets")).toBe(NOPROC);
  });

  it("can be a pattern for many names", async () => {
    const names = ["shop_orders", "shop_carts", "secrets"];
    await using two = await start(names, [{ name: "shop_*", as: "remote_*" }]);
    expect(await ask(two, "remote_orders")).toBe("shop_orders billing1");
    expect(await ask(two, "remote_carts")).toBe("shop_carts billing1");
    for (const name of ["remote_missing", "remote_", "shop_orders", "secrets"])
      expect(await ask(two, name), name).toBe(NOPROC);
  });

  it("that is literal wins over a pattern", async () => {
    await using two = await start(
      ["shop_orders", "archive"],
      [{ name: "shop_*" }, { name: "archive", as: "shop_orders", nodes: ["billing2@billing"] }],
    );
    expect(await ask(two, "shop_orders")).toBe("archive billing2");
  });

  it("of OTP matches no pattern", async () => {
    await using two = await start(["orders", "init", "code_server"], [{ name: "*" }]);
    expect(await ask(two, "orders")).toBe("orders billing1");
    expect(await ask(two, "init")).toBe(NOPROC);
    expect(await ask(two, "code_server")).toBe(NOPROC);
  });

  it("is found among thousands of routes", { tags: ["long"] }, async () => {
    const many = Array.from({ length: 5000 }, (_, number) => ({ name: `name${number}` }));
    await using two = await start(["name4999"], many);
    expect(await ask(two, "name4999")).toBe("name4999 billing1");
    expect(await ask(two, "name5000")).toBe(NOPROC);
  });
});

describe("several nodes", () => {
  it("first_up: uses the first connected node, and returns to it when it reconnects", async () => {
    await using two = await start(["orders"], [{ nodes: BOTH }]);
    expect([await ask(two, "orders"), await ask(two, "orders")]).toEqual([
      "orders billing1",
      "orders billing1",
    ]);
    await two.billing1.close();
    await expect.poll(() => ask(two, "orders")).toBe("orders billing2");
    const back = await two.clusters.start("billing1@billing");
    back.serve("orders", { call: () => "back" });
    await expect.poll(() => ask(two, "orders")).toBe("back");
  });

  it("round_robin: uses each node in turn, and skips disconnected nodes", async () => {
    await using two = await start(["orders"], [{ nodes: BOTH, balance: "round_robin" }]);
    const answers: Term[] = [];
    for (let i = 0; i < 10; i++) answers.push(await ask(two, "orders"));
    expect(answers.filter((answer) => answer === "orders billing1")).toHaveLength(5);
    await two.billing1.close();
    await expect.poll(() => two.clusters.bridge.status().clusters[1]!.connected).toHaveLength(1);
    for (let i = 0; i < 5; i++) expect(await ask(two, "orders")).toBe("orders billing2");
  });

  it("while a process monitors the name, all its messages go to one node", async () => {
    await using two = await start(["orders"], [{ nodes: BOTH, balance: "round_robin" }]);
    const caller = two.shop1.spawn();
    const ref = caller.monitor({ name: "orders", node: BRIDGE });
    const seen = new Set<Term>();
    for (let i = 0; i < 10; i++) seen.add(await ask(two, "orders", { as: caller }));
    expect(seen.size).toBe(1);
    caller.demonitor(ref);
    for (let i = 0; i < 10; i++) seen.add(await ask(two, "orders", { as: caller }));
    expect(seen.size).toBe(2);
  });

  it("can be a pattern of connected nodes", async () => {
    await using two = await start(["orders"], [{ nodes: ["billing*@billing"] }]);
    expect(await ask(two, "orders")).toBe("orders billing1");
    await two.billing1.close();
    await expect.poll(() => ask(two, "orders")).toBe("orders billing2");
    await two.clusters.node("billing2").close();
    await expect.poll(() => ask(two, "orders")).toBe(atom("noconnection"));
    const third = await two.clusters.start("billing3@billing");
    third.serve("orders", { call: () => "third" });
    expect(await ask(two, "orders")).toBe("third");
  });
});

describe("when the routes are replaced", () => {
  it("names are added and removed", async () => {
    await using two = await start(["orders", "carts"], [{}]);
    expect([await ask(two, "orders"), await ask(two, "carts")]).toEqual(["orders billing1", NOPROC]);
    await two.clusters.bridge.reload({ routes: [{ ...ROUTE, name: "carts" }] });
    expect([await ask(two, "orders"), await ask(two, "carts")]).toEqual([NOPROC, "carts billing1"]);
  });

  it("monitors, links and pids stay, and a monitor can be removed", async () => {
    await using two = await startWithOpenPids();
    const worker = two.billing1.spawn();
    const pid = await two.give(worker.pid);
    const watcher = two.shop1.spawn({ trapExit: true });
    const ref = watcher.monitor({ name: "orders", node: BRIDGE });
    watcher.monitor(pid);
    watcher.link(pid);
    await two.settled();
    await two.clusters.bridge.reload({ routes: [{ ...ROUTE, as: "renamed" }] });
    watcher.demonitor(ref);
    watcher.send(pid, atom("still here"));
    expect(await worker.receive()).toBe(atom("still here"));
    worker.exit(atom("done"));
    const ends = [await watcher.receive(), await watcher.receive()];
    expect(ends).toContainEqual(expect.objectContaining({ elements: [atom("EXIT"), pid, atom("done")] }));
    expect(ends).toContainEqual(
      expect.objectContaining({ elements: expect.arrayContaining([atom("DOWN"), atom("done")]) }),
    );
    expect(two.relations).toBe(0);
  });
});
