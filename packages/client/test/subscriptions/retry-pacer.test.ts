import { atom } from "@isthmus/etf";
import { IsthmusError } from "@isthmus/wire";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { explained } from "../../src/calls/explained.ts";
import { RetryPacer } from "../../src/subscriptions/retry-pacer.ts";
import { RetryPacers } from "../../src/subscriptions/retry-pacers.ts";
import { type Gap, Subscription } from "../../src/subscriptions/subscription.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

const LIMIT = new IsthmusError("LIMIT_REACHED", "Too many.");

/** A route whose burst has just been used up by the first reloads. @returns whether a call is allowed */
function route(perSecond: number): () => boolean {
  let tokens = 0;
  let filledAt = performance.now();
  return () => {
    tokens = Math.min(perSecond, tokens + ((performance.now() - filledAt) * perSecond) / 1000);
    filledAt = performance.now();
    if (tokens < 1) return false;
    tokens--;
    return true;
  };
}

function turnsInOneSecond(pacer: RetryPacer): number {
  let turns = 0;
  const places = Array.from({ length: 500 }, () => pacer.enqueue(() => turns++));
  vi.advanceTimersByTime(1000);
  for (const leave of places) leave();
  return turns;
}

it.each([
  { clients: 1, reloads: 1000, perSecond: 100 },
  { clients: 1, reloads: 500, perSecond: 30 },
  { clients: 1, reloads: 10_000, perSecond: 1000 },
  { clients: 5, reloads: 2000, perSecond: 100 },
])(
  "$reloads reloads of $clients clients leave room in a rate of $perSecond",
  ({ clients, reloads, perSecond }) => {
    const isAllowed = route(perSecond);
    const pacers = Array.from({ length: clients }, () => new RetryPacer());
    let reloaded = 0;
    const retry = (pacer: RetryPacer): void => {
      if (isAllowed()) {
        reloaded++;
        pacer.succeeded();
      } else {
        pacer.failed(LIMIT);
        setTimeout(() => pacer.enqueue(() => retry(pacer)), 100);
      }
    };
    for (const pacer of pacers) for (let i = 0; i < reloads / clients; i++) pacer.enqueue(() => retry(pacer));

    const requests: boolean[] = [];
    while (reloaded < reloads) {
      vi.advanceTimersByTime(100);
      requests.push(isAllowed());
    }

    expect(requests.filter((wasAllowed) => !wasAllowed).length).toBeLessThan(requests.length / 10);
    expect(requests.length / 10, "simulated seconds").toBeLessThan((2 * reloads) / perSecond);
  },
);

it("only a limit slows the retries down, and not for ever", () => {
  const pacer = new RetryPacer();
  pacer.failed(new IsthmusError("NO_NODE", "Not yet."));
  expect(turnsInOneSecond(pacer)).toBeCloseTo(50, -0.5);

  for (let i = 0; i < 20; i++) pacer.failed(LIMIT);
  vi.advanceTimersByTime(250);
  expect(turnsInOneSecond(pacer)).toBeCloseTo(25, -0.5);

  for (let i = 0; i < 20; i++) {
    pacer.failed(LIMIT);
    vi.advanceTimersByTime(250);
  }
  expect(turnsInOneSecond(pacer)).toBeCloseTo(5, -0.5);

  vi.advanceTimersByTime(11_000);
  expect(turnsInOneSecond(pacer)).toBeCloseTo(50, -0.5);
});

it("a limit slows only the retries of its own function, and a request that is too large slows none", () => {
  const pacers = new RetryPacers();
  const failure = (error: Error, operation: string): unknown =>
    explained(error, { kind: "function", to: atom("app"), operation, sent: [] }, false);
  const tooLarge = new IsthmusError("LIMIT_REACHED", "Too large.", { context: { isTooLarge: true } });

  for (const error of [failure(LIMIT, "slow/1"), failure(tooLarge, "quick/1")])
    pacers.after(error).failed(error);
  vi.advanceTimersByTime(250);

  expect(turnsInOneSecond(pacers.after(failure(LIMIT, "slow/1")))).toBeCloseTo(25, -0.5);
  expect(turnsInOneSecond(pacers.after(failure(LIMIT, "quick/1")))).toBeCloseTo(50, -0.5);
});

it("a subscription reloads at once, queues only to retry, and leaves the queue when it ends", async () => {
  vi.useRealTimers();
  const leave = vi.fn();
  const pacer = { enqueue: vi.fn((_onTurn: () => void) => leave), failed: vi.fn(), succeeded: vi.fn() };
  const onGap = vi.fn().mockRejectedValue(LIMIT);
  const subscription = new Subscription(
    (sink) => {
      sink.gap({} as Gap);
      return { stop() {}, async ready() {} };
    },
    async (event) => event,
    { onGap, pacers: { after: () => pacer } as never },
  );

  const next = subscription.next();
  expect(onGap).toHaveBeenCalledOnce();
  await expect.poll(() => pacer.enqueue).toHaveBeenCalledOnce();
  expect(onGap).toHaveBeenCalledOnce();

  pacer.enqueue.mock.calls[0]![0]();
  await expect.poll(() => pacer.enqueue).toHaveBeenCalledTimes(2);
  expect(pacer.failed.mock.calls).toEqual([[LIMIT]]);

  subscription.close();
  expect(await next).toMatchObject({ done: true });
  expect(leave).toHaveBeenCalledTimes(2);
});
