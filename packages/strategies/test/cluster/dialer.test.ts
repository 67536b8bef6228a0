import { IsthmusError } from "@isthmus/wire";
import { backoffDelays } from "@isthmus/wire/internal";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { Dialer, DialLimit, fixedDelays } from "../../src/cluster/dialer.ts";
import { type Attempt, settled } from "../support/fake-cluster.ts";

let clock: FakeClock;
let limit: DialLimit;
let attempts: Attempt[];
let reported: string[];
let dialers: Dialer[];
beforeEach(() => {
  clock = new FakeClock();
  limit = new DialLimit(2);
  attempts = [];
  reported = [];
  dialers = [];
});
afterEach(() => {
  for (const dialer of dialers) dialer.stop();
  expect(clock.pending, "timers left behind").toBe(0);
  expect([limit.running, limit.waiting], "places left behind").toEqual([0, 0]);
});

function make(node: string, connect?: (node: string, signal: AbortSignal) => Promise<void>): Dialer {
  const dialer = new Dialer({
    node,
    connect:
      connect ??
      ((name, signal) =>
        new Promise<void>((succeed, fail) => attempts.push({ node: name, signal, succeed, fail }))),
    delays: backoffDelays({ firstMs: 1000, maxMs: 8000 }, () => 0),
    timeoutMs: 10_000,
    limit,
    clock,
    events: {
      connected: (name, failures, ms) => void reported.push(`up ${name} ${failures} ${ms}`),
      failed: ({ node: name, attempt, error }) =>
        void reported.push(`failed ${name} ${attempt} ${error.code}`),
      lost: (name, reason) => void reported.push(`lost ${name} ${reason?.code}`),
    },
  });
  dialers.push(dialer);
  return dialer;
}
const dialed = () => attempts.map(({ node }) => node);
const refused = new IsthmusError("NO_CONNECTION", "No.");

describe("a dialer", () => {
  it("reports the duration of its own attempt only", async () => {
    const [a, b] = [make("a"), make("b")];
    a.observe(false);
    b.observe(false);
    clock.advance(30);
    attempts[0]!.succeed();
    await settled();
    b.observe(true);
    b.observe(false, refused);
    b.observe(true);
    expect(reported).toEqual(["up a 0 30", "up b 0 30", "lost b NO_CONNECTION", "up b 0 undefined"]);
  });

  it("aborts an attempt that takes too long, even if the hook ignores its signal", async () => {
    const a = make("a");
    a.observe(false);
    clock.advance(10_000);
    expect(attempts[0]!.signal.reason).toMatchObject({
      code: "CONNECT_TIMEOUT",
      context: { node: "a", timeoutMs: 10_000 },
    });
    expect(reported).toEqual(["failed a 1 CONNECT_TIMEOUT"]);
    expect(limit.running).toBe(0);
    clock.advance(500);
    expect(dialed()).toEqual(["a", "a"]);
    attempts[0]!.fail(refused);
    await settled();
    expect(reported.length, "what comes later has no meaning").toBe(1);
  });

  it("waits in the queue while others run, and leaves it when it is stopped", async () => {
    const [a, b, c, d, e] = ["a", "b", "c", "d", "e"].map((node) => make(node)) as Dialer[];
    for (const dialer of [a, b, c, d, e]) dialer!.observe(false);
    expect(dialed()).toEqual(["a", "b"]);
    expect([c!.state, c!.retryMs]).toEqual(["waiting", 0]);
    c!.stop();
    d!.observe(true);
    attempts[1]!.fail(refused);
    await settled();
    expect(dialed()).toEqual(["a", "b", "e"]);
    expect(b!.retryMs).toBe(500);
  });

  it("frees its slot when the connection exists before the attempt settles", async () => {
    const quick: Dialer = make("quick", async () => quick.observe(true));
    quick.observe(false);
    await settled();
    expect(reported).toEqual(["up quick 0 0"]);
    expect(limit.running).toBe(0);
  });

  it("pauses and resumes", async () => {
    const a = make("a");
    a.observe(false);
    a.pause();
    expect(attempts[0]!.signal.reason).toMatchObject({ code: "CONNECT_ABORTED" });
    a.observe(false);
    expect(dialed()).toEqual(["a"]);
    expect(a.state).toBe("idle");
    a.observe(true);
    a.observe(false);
    expect(a.state).toBe("idle");
    a.resume();
    a.observe(false);
    expect(dialed()).toEqual(["a", "a"]);
  });

  it("does nothing after its stop", async () => {
    const a = make("a");
    a.stop();
    a.observe(false);
    a.observe(true);
    expect([a.state, reported, attempts]).toEqual(["idle", [], []]);
  });
});

describe("a limit of attempts", () => {
  it("starts attempts in their order, up to the limit", () => {
    const entered: number[] = [];
    const leaves = [1, 2, 3, 4, 5].map((n) => limit.enter(() => void entered.push(n)));
    expect(entered).toEqual([1, 2]);
    leaves[3]!();
    leaves[0]!();
    leaves[0]!();
    expect(entered).toEqual([1, 2, 3]);
    leaves[1]!();
    expect(entered).toEqual([1, 2, 3, 5]);
    for (const leave of leaves) leave();
  });
});

it("a node that refuses us is asked less often than one that is down", () => {
  const delays = backoffDelays({ firstMs: 100, maxMs: 500 }, () => 1);
  expect([delays.afterFailure(9), delays.afterFailure(9, true)]).toEqual([500, 15_000]);
});

describe("fixed delays", () => {
  it("are constant", () => {
    const delays = fixedDelays(5000);
    expect([
      delays.afterFailure(1),
      delays.afterFailure(9),
      delays.afterLoss(0),
      delays.afterLoss(3),
    ]).toEqual([5000, 5000, 5000, 5000]);
  });
});
