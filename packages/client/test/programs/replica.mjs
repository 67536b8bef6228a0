// A worker in its own process, for tests that stop, kill or measure it.
import { writeSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { connect } from "@isthmus/client";

const { ISTHMUS_NODE, ISTHMUS_COOKIE, GROUP } = process.env;
const say = (line) => writeSync(1, `${line}\n`);
const shop = await connect(ISTHMUS_NODE.split(","), { cookie: ISTHMUS_COOKIE });
const seen = { rows: 0, base: 0, peak: 0, stoppedAt: null };

await shop.serve(GROUP, {
  async work({ args: [id] }) {
    say(`started ${id}`);
    await setTimeout(100);
    return process.pid;
  },
  async *rows({ args: [count, bytes] }) {
    Object.assign(seen, { rows: 0, base: process.memoryUsage.rss(), peak: 0, stoppedAt: null });
    try {
      while (seen.rows < count) {
        if (seen.rows++ % 64 === 0) seen.peak = Math.max(seen.peak, process.memoryUsage.rss());
        yield `${seen.rows}`.padEnd(bytes, "x");
      }
    } finally {
      seen.stoppedAt = Date.now();
    }
  },
  fail: () => Promise.reject(new RangeError("too far")),
  seen: () => seen,
  pid: () => process.pid,
});
process.once("SIGTERM", () => shop.drain({ timeoutMs: 15_000 }));
say("serving");
