// Before 25.3.2.10 and 26.2.3, a node can hang if an exit signal with a tuple ends a process that several
// nodes watch, while a connection is busy. A seat's sleeper is such a process, and Debian 12 is affected.
import { expect, it, onTestFinished } from "vitest";
import { Clusters } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";
import { eventually, exported, formed, poolNode, stop } from "../support/pool-scene.ts";

const HOLDERS = "[node(Pid) || Pid <- pg:get_members(news)]";

it("a node survives a handover while it broadcasts more than its connection takes", async () => {
  const clusters = new Clusters(withPlainMessages);
  onTestFinished(() => clusters.stop());
  const [shop, billing] = await Promise.all(["shop", "billing"].map((id) => poolNode(clusters, id)));
  await shop.eval("element(1, pg:start(pg))");
  await billing.eval("pg:start(pg), pg:join(news, spawn(fun Loop() -> receive _ -> Loop() end end))");

  const start = (name: string) =>
    clusters.bridge(["shop", "billing"], { ...exported(), routes: [] }, { name });
  const holder = await start("a");
  await eventually(shop, HOLDERS, "['a@127.0.0.1']");
  await formed([holder, await start("b")]);

  await shop.eval(`[Member] = pg:get_members(news), Load = <<0:16000000>>,
    Send = fun Loop() -> Member ! Load, pg:get_members(news) =:= [Member] andalso Loop() end,
    [spawn(Send) || _ <- lists:seq(1, 8)], timer:sleep(200)`);
  await stop(holder);

  await eventually(shop, HOLDERS, "['b@127.0.0.1']");
  // This needs every scheduler, so it never returns if one of them spins.
  expect(await shop.eval("erlang:system_flag(multi_scheduling, block), ok")).toBe("ok");
});
