// This file needs its own process. Once another test has kept thousands of calls pending, V8 allocates all
// later ones in the old generation from the start.
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { RIGHT, twoNodes } from "../process/network.ts";

const [BURSTS, CALLS] = [100, 60];

const oldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space").space_used_size;

it("finished calls do not reach the old generation", async () => {
  setFlagsFromString("--expose-gc");
  const gc = runInNewContext("gc");
  const { network, left, right } = twoNodes();
  right.table.expose({ "math:one/0": () => 1 });
  const ask = () => left.table.erpc.call(RIGHT, "math", "one", [], { timeoutMs: Infinity });

  const growth = [];
  for (let burst = 0; burst < BURSTS; burst++) {
    // A full collection moves the maps of the pending calls to the old generation.
    if (burst === 1) gc();
    const before = oldBytes();
    await Promise.all([...Array.from({ length: CALLS }, ask), network.settle()]);
    gc({ type: "minor" });
    growth.push(oldBytes() - before);
  }

  // The median leaves out the bursts in which V8 has compiled code.
  const bytesPerCall = growth.sort((a, b) => a - b)[BURSTS / 2] / CALLS;
  expect(bytesPerCall).toBeLessThan(1000);
});
