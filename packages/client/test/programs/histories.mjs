// The program behind test/beam/histories.exs. It notes each request in a journal before it does what the
// request says.
import { appendFileSync, existsSync, rmSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { serve } from "@isthmus/client";

if (existsSync("fail-once")) {
  rmSync("fail-once");
  throw new Error("This start fails.");
}

const block = (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
if (existsSync("hold-starts")) appendFileSync("journal", `held start ${process.pid}\n`);
while (existsSync("hold-starts")) block(10);

const kept = [];
const kinds = {
  grow() {
    if (kept.length === 0) kept.push(Buffer.alloc(150_000_000, 1));
  },
  quick() {},
  slow: () => setTimeout(10),
  synchronous: () => block(3),
  hang: () => new Promise(() => undefined),
  block(id) {
    while (!existsSync(`release-${id}`)) block(10);
  },
  drain: () => void worker.drain(60_000).then(() => process.exit()),
  sigterm: () => void process.kill(process.pid, "SIGTERM"),
  throw: () => void Promise.reject(new Error("Nobody catches this.")),
  exit: () => process.exit(1),
  kill: () => void process.kill(process.pid, "SIGKILL"),
};

const worker = serve({
  run({ args: [id, kind] }) {
    appendFileSync("journal", `${id} ${kind} ${process.pid}\n`);
    return kinds[kind](id)?.then(() => id) ?? id;
  },
});
