// soak.mjs preloads this file into the bridge. It answers each IPC message with the size of the heap,
// including buffers.
import { setTimeout as sleep } from "node:timers/promises";

/** Takes the lowest of ten readings after garbage collection, so that messages in transit do not count. */
async function kept() {
  let least = Number.POSITIVE_INFINITY;
  for (let looks = 0; looks < 10; looks++) {
    globalThis.gc();
    least = Math.min(least, inUse());
    await sleep(100);
  }
  return least;
}

function inUse() {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

process.on("message", async ({ collect }) => process.send({ heap: collect ? await kept() : inUse() }));
process.channel.unref();
