import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, failure, startTwoClusters } from "./two-clusters.ts";

it.each(["rex", "net_kernel", "logger_proxy", "pg"])(
  "a call to %s that no one answers ends at once",
  async (name) => {
    await using two = await startTwoClusters({ groups: [{ from: "shop", to: "billing", groups: ["*"] }] });
    const to = { name, node: BRIDGE };
    for (const request of [atom("count"), tuple(atom("call"), 1)])
      expect(await failure(two.shop1.call(to, request, { timeoutMs: 600_000 }))).toBe(atom("noproc"));
    const ping = tuple(atom("is_auth"), atom(two.shop1.name));
    expect(await two.shop1.call({ name: "net_kernel", node: BRIDGE }, ping)).toBe(atom("yes"));
  },
);

it("a server that the application runs on the bridge's node answers calls", async () => {
  await using two = await startTwoClusters();
  two.clusters.bridge.node("shop").serve("status", { call: () => atom("fine") });
  expect(await two.shop1.call({ name: "status", node: BRIDGE }, 1)).toBe(atom("fine"));
});

it("an unanswered call to rex ends at once, even where function calls are allowed", async () => {
  const policy = [
    { action: "allow", from: ["shop"], to: ["billing"], rpc: ["lists:*"], nodes: ["billing1@billing"] },
  ] as const;
  await using two = await startTwoClusters({ policy });
  const call = two.shop1.call({ name: "rex", node: BRIDGE }, atom("count"), { timeoutMs: 600_000 });
  expect(await failure(call)).toBe(atom("noproc"));
});
