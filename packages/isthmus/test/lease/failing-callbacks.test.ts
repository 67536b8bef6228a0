import { setImmediate } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { FAILURES, failingLogger } from "../../../../test/support/failures.ts";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { KeptLease } from "../../src/lease/lease.ts";
import { startStandby } from "../../src/run/standby.ts";

function setUp({ logger, drain }) {
  const steps: string[] = [];
  const clock = new FakeClock();
  const store = {
    tryAcquire: vi.fn().mockResolvedValueOnce({ settleMs: 0 }),
    renew: async () => false,
    release: async () => void steps.push("released"),
    abandon: () => undefined,
  };
  const lease = new KeptLease(store, 6000, { name: "test", clock, logger });
  const close = (lost) => (lost ? steps.push("closed") : drain?.());
  const run = () => startStandby({ lease, clock, logger, start: async () => ({ close }) });
  return { steps, clock, lease, run };
}

describe.each(FAILURES)("a callback that %s", (_how, fail) => {
  it("as a logger or another listener does not keep a service running without its lease", async () => {
    const { steps, clock, lease, run } = setUp({ logger: failingLogger(fail) });
    lease.onLost(fail);
    const standby = run();
    await setImmediate();

    clock.advance(1000);
    await setImmediate();
    expect(steps).toEqual(["closed"]);
    await standby.stop();
  });

  it("as the drain closes the service before the lease is released", async () => {
    const { steps, run } = setUp({ drain: fail });
    const standby = run();
    await setImmediate();

    await standby.stop();
    expect(steps).toEqual(["closed", "released"]);
  });

  it("as a custom lease's acquire or release does not end the standby", async () => {
    const { clock, lease, run } = setUp({});
    vi.spyOn(lease, "acquire").mockImplementationOnce(fail);
    lease.release = fail;
    const standby = run();
    await setImmediate();

    clock.advance(1000);
    await setImmediate();
    expect(standby.state).toBe("active");
    await standby.stop();
    expect(standby.state).toBe("stopped");
  });
});
