import { expect, it, vi } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { KeepAlive } from "../src/keep-alive.ts";
import { trunkLimits } from "../src/limits.ts";

function start() {
  const clock = new FakeClock();
  const silent = vi.fn();
  new KeepAlive(clock, trunkLimits({ keepAliveMs: 10_000, silenceMs: 30_000 }), () => {}, silent).start();
  // One more interval without a message would now reach the limit.
  clock.advance(30_000);
  expect(silent).not.toHaveBeenCalled();
  return { clock, silent };
}

it("reports a silent peer, also when its own timer is a little late", () => {
  const { clock, silent } = start();
  clock.stall(12_000);
  expect(silent).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: "TRUNK_SILENT" }));
});

it("does not blame the peer for a pause of its own process, and gives it the full time again", () => {
  const { clock, silent } = start();
  clock.stall(60_000);
  clock.advance(29_999);
  expect(silent).not.toHaveBeenCalled();
  clock.advance(1);
  expect(silent).toHaveBeenCalledOnce();
});
