import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { LostNodes } from "../../src/health/lost-nodes.ts";

const CLOSED = { code: "CONNECTION_CLOSED" };

it("counts each loss by its kind of reason, but not the stop of the bridge's own node", () => {
  const lost = new LostNodes(new FakeClock());
  const codes = [
    "TICK_TIMEOUT",
    "PEER_STALLED",
    "BACKLOG_EXCEEDED",
    "CONNECTION_REPLACED",
    "FRAME_MALFORMED",
  ];
  for (const code of [...codes, "NODE_CLOSED", CLOSED.code])
    lost.add("a@h", { code }, { isDiscovered: true });
  lost.add("a@h", { ...CLOSED, cause: new Error("read ECONNRESET") }, { isDiscovered: true });
  expect(lost.totals).toEqual({ closed: 1, reset: 1, timeout: 1, stalled: 2, replaced: 1, error: 1 });
});

it("forgets each loss after an hour", () => {
  const clock = new FakeClock();
  const lost = new LostNodes(clock);
  for (const node of ["a@h", "b@h"]) lost.add(node, CLOSED, { isDiscovered: true });
  clock.advance(3_599_000);
  lost.add("a@h", CLOSED, { isDiscovered: true });
  expect(Array.from(lost.recent().values(), ({ losses }) => losses.length)).toEqual([1, 2]);

  clock.advance(1000);
  expect([...lost.recent()]).toMatchObject([["a@h", { losses: [{ at: 3_599_000 }] }]]);
});

it("stays bounded, and does not let clients displace a discovered node", () => {
  const lost = new LostNodes(new FakeClock());
  for (let i = 0; i < 2000; i++) lost.add("a@h", CLOSED, { isDiscovered: true });
  for (let i = 0; i < 2000; i++) lost.add(`client${i}@h`, CLOSED, { isDiscovered: false });
  expect(lost.recent().size).toBe(100);
  expect(lost.recent().get("a@h")?.losses).toHaveLength(999);
  expect(lost.totals.closed).toBe(4000);
});

it("makes room by itself after an hour, even if nobody asks for the status", () => {
  const clock = new FakeClock();
  const lost = new LostNodes(clock);
  for (let i = 0; i < 100; i++) lost.add(`app${i}@host`, CLOSED, { isDiscovered: true });
  clock.advance(3_600_000);
  lost.add("client@host", CLOSED, { isDiscovered: false });

  expect([...lost.recent().keys()]).toEqual(["client@host"]);
});
