// Where casts go among calls under `least_busy`. A rule that helps in one of these scenes has twice harmed
// another, so they are all here. The called and the cast functions use each node's database.
import { describe, expect, it } from "vitest";
import { isNightly } from "../../../../test/support/nightly.ts";
import { declines, hangs, OK, raises, routesOf, startService } from "./service.ts";

const CALLED = 0;
const [CALL_EVERY_MS, CAST_EVERY_MS, STEP_MS] = [40, 47, 20];
/** The node that has the trouble. */
const ODD = 1;

async function startScene(nodeCount: number, castFunctions: number) {
  const nodes = Array.from({ length: nodeCount }, (_, at) => `billing${at}*`);
  const service = await startService(routesOf(1 + castFunctions, { nodes }));
  /** What a query does on each node. It gets the function's number. */
  const databases: ((i: number) => unknown)[] = nodes.map(() => () => OK);
  let casts = nodes.map(() => 0);
  let failedCalls = 0;
  let now = 0;

  for (const at of nodes.keys())
    service.work[at] = (i) => {
      if (i !== CALLED) casts[at]++;
      return databases[at](i);
    };

  /** @returns each node's share of the casts, in percent */
  async function run(seconds: number, { hasCalls = true } = {}): Promise<number[]> {
    casts = nodes.map(() => 0);
    for (const end = now + 1000 * seconds; now < end; now += STEP_MS) {
      if (hasCalls && now % CALL_EVERY_MS < STEP_MS)
        void service.call(CALLED).then((result) => (failedCalls += Number(result !== OK)));
      if (now % CAST_EVERY_MS < STEP_MS) service.cast(1 + Math.floor(castFunctions * service.random()));
      await service.pass(STEP_MS);
    }

    const total = casts.reduce((sum, count) => sum + count);
    expect(total).toBeGreaterThan(20 * seconds);
    return casts.map((count) => (100 * count) / total);
  }

  /** A database that answers one query at a time. */
  function slowDatabase(ms: number) {
    const database = { queue: 0, longestQueue: 0, last: Promise.resolve<unknown>(OK), query };
    function query(): Promise<unknown> {
      database.longestQueue = Math.max(database.longestQueue, ++database.queue);
      database.last = database.last.then(service.takes(ms)).finally(() => database.queue--);
      return database.last;
    }
    return database;
  }

  await run(3);
  return {
    databases,
    run,
    slowDatabase,
    /** The shares in the last 15 of 30 seconds. */
    settledShares: (options = {}) => run(15, options).then(() => run(15, options)),
    /** Quick calls, and casts of which each node has dozens running. */
    longCasts: (i: number) => (i === CALLED ? OK : service.takes(4000 + 2000 * service.random())()),
    failedCalls: () => failedCalls,
    [Symbol.asyncDispose]: service[Symbol.asyncDispose],
  };
}

function expectEven(shares: readonly number[]): void {
  for (const share of shares) expect(Math.abs(share - 100 / shares.length)).toBeLessThanOrEqual(5);
}

const SIZES = [
  [3, 20],
  [2, 1],
  [2, 20],
  [3, 1],
].slice(0, isNightly ? 4 : 1);

describe.each(SIZES)("with %i nodes and %i cast functions", (nodeCount, castFunctions) => {
  const even = 100 / nodeCount;
  const long = { tags: ["long"] };

  it.each(["quick", "long"])("healthy nodes get even shares of %s casts", long, async (kind) => {
    await using scene = await startScene(nodeCount, castFunctions);
    if (kind === "long") scene.databases.fill(scene.longCasts);
    expectEven(await scene.settledShares());
  });

  it("a node with a stalled database gets few", async () => {
    await using scene = await startScene(nodeCount, castFunctions);
    scene.databases[ODD] = hangs;
    const shares = await scene.settledShares();
    expect(shares[ODD]).toBeLessThanOrEqual(15);
    expectEven(shares.toSpliced(ODD, 1));
  });

  it("a slow node keeps a short queue, and no call fails", long, async () => {
    await using scene = await startScene(nodeCount, castFunctions);
    const database = scene.slowDatabase(150);
    scene.databases[ODD] = database.query;
    await scene.settledShares();
    expect(database.longestQueue).toBeLessThan(20);
    expect(scene.failedCalls()).toBe(0);
  });

  it.each([
    ["raises", "idle", raises],
    ["raises", "busy", raises],
    ["returns errors", "busy", declines],
  ])("a node that %s at once attracts none from %s nodes", long, async (_, others, fails) => {
    await using scene = await startScene(nodeCount, castFunctions);
    if (others === "busy") scene.databases.fill(scene.longCasts);
    // A test node prints a cast that raises, and the bridge sees no difference.
    scene.databases[ODD] = (i) => (i === CALLED ? fails() : declines());
    expect((await scene.settledShares())[ODD]).toBeLessThanOrEqual(even + 5);
  });

  it("a node that fails at once attracts none from a stalled one", long, async () => {
    await using scene = await startScene(nodeCount, castFunctions);
    scene.databases[0] = hangs;
    scene.databases[ODD] = declines;
    expect((await scene.settledShares())[ODD]).toBeLessThanOrEqual(even + 5);
  });

  it("a node that has recovered gets its share again, although old casts still hang", long, async () => {
    await using scene = await startScene(nodeCount, castFunctions);
    scene.databases[ODD] = hangs;
    await scene.run(30);
    scene.databases[ODD] = () => OK;
    await scene.run(60);
    expectEven(await scene.run(15));
  });

  it("without calls, casts take turns", long, async () => {
    await using scene = await startScene(nodeCount, castFunctions);
    await scene.run(30, { hasCalls: false });
    scene.databases[ODD] = hangs;
    expectEven(await scene.run(15, { hasCalls: false }));
  });
});

// With two nodes, one broken node is half of them, and nothing tells which of the two is the odd one.
describe("with three nodes", () => {
  it("a node on which only the casts fail at once attracts none from busy nodes", async () => {
    await using scene = await startScene(3, 1);
    scene.databases.fill(scene.longCasts);
    scene.databases[ODD] = (i) => (i === CALLED ? OK : declines());
    expectEven(await scene.settledShares());
  });

  it("two nodes with a stalled database get few", { tags: ["long"] }, async () => {
    await using scene = await startScene(3, 1);
    scene.databases[0] = hangs;
    scene.databases[ODD] = hangs;
    const shares = await scene.settledShares();
    expect(shares[0]).toBeLessThanOrEqual(15);
    expect(shares[ODD]).toBeLessThanOrEqual(15);
  });
});
