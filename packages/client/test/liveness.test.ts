import { realTime } from "@isthmus/wire/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { Liveness } from "../src/connections/liveness.ts";

it("after a freeze, a node that is slow to answer is disconnected only if the freeze outlasted the tick time", async () => {
  let now = 0;
  const clock = vi.spyOn(realTime, "wallClock").mockImplementation(() => now);
  const closing = new AbortController();
  onTestFinished(() => {
    closing.abort();
    clock.mockRestore();
  });
  const silentNode = (tickTimeMs: number) => {
    const disconnect = vi.fn();
    const node = {
      name: "me@h",
      nodes: () => [{ node: "shop@h" }],
      call: () => new Promise(() => {}),
      disconnect,
    };
    return { disconnect, liveness: new Liveness(node as never, tickTimeMs, closing.signal) };
  };
  const [patient, hasty] = [silentNode(60_000), silentNode(4000)];

  now += 5000;
  await Promise.all([patient.liveness.check(), hasty.liveness.check()]);
  expect(patient.disconnect).not.toHaveBeenCalled();
  expect(hasty.disconnect).toHaveBeenCalledWith("shop@h");
});
