import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { seatName } from "../../src/plan/seat-name.ts";
import { BRIDGE, ROUTE, startTwoClusters } from "./two-clusters.ts";

const SEAT = seatName("default", "shop", "pg").text;

it.each([
  ["a pattern", { name: "isthmus*" }, SEAT],
  ["a pattern that renames", { name: "isthmus_*", as: "our_*" }, SEAT.replace("isthmus", "our")],
  ["a route with the exact name", { name: SEAT, as: "seat" }, "seat"],
])("%s does not reach a pool's seat", async (_, exported, asked) => {
  await using two = await startTwoClusters({ routes: [ROUTE, { ...ROUTE, ...exported }] });
  const received = [];
  two.billing1.spawn({ name: SEAT, onMessage: (message) => received.push(message) });
  await two.settled();

  const sender = two.shop1.spawn();
  const seat = { name: asked, node: BRIDGE };
  sender.send(seat, atom("hello"));
  const down = await new Promise((onDown) => sender.monitor(seat, { onDown }));
  await two.settled();

  expect([down.reason, received]).toEqual([atom("noproc"), []]);
  expect(JSON.stringify(two.clusters.log)).toContain("a pool's seat");
});
