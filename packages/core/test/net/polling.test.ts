import { HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { realTime } from "@isthmus/wire/internal";
import { afterEach, expect, it, vi } from "vitest";
import { TermBody } from "../../src/channel/index.ts";
import { connectedPair, leftPid, rightPid } from "../support.ts";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/**
 * Has a connection receive a message while time stands still, then lets time pass.
 * @returns how often the event loop polled before and after
 */
async function pollsAfterMessage(): Promise<[number, number]> {
  let now = performance.now();
  vi.spyOn(performance, "now").mockImplementation(() => now);
  const immediate = vi.spyOn(realTime, "setImmediate");
  const polled = (): number => immediate.mock.calls.filter(([run]) => run.name === "poll").length;
  const { left, seenRight } = connectedPair(HIDDEN_PASS_THROUGH);
  left.signals.send(leftPid(1), rightPid(2), new TermBody().of(1));
  await expect.poll(() => seenRight.signals).toHaveLength(1);
  const turns = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve));
  };
  await turns();
  const before = polled();
  // Slightly more than 0.2 ms, because floating-point sums are not exact.
  now += 0.201;
  await turns();
  return [before, polled() - before];
}

it("the event loop polls after a chunk, for 0.2 ms, with ISTHMUS_BUSY_WAIT=on", async () => {
  vi.stubEnv("ISTHMUS_BUSY_WAIT", "on");
  const [before, after] = await pollsAfterMessage();
  expect(before).toBeGreaterThan(15);
  expect(after).toBeLessThan(2);
});

it.each([undefined, "off"])("it sleeps at once with %s", async (value) => {
  vi.stubEnv("ISTHMUS_BUSY_WAIT", value);
  expect(await pollsAfterMessage()).toEqual([0, 0]);
});
