import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { freePorts, start } from "./support/isthmus.ts";

/**
 * Runs inside the bridge. It allocates objects that survive, which makes V8 grow the young generation, and
 * prints its size in MiB.
 */
const PROBE = `process.on("SIGUSR2", async () => {
  const kept = [];
  for (let turn = 0; turn < 400; turn++) {
    kept[turn % 200] = Array.from({ length: 5000 }, (_, i) => ({ i }));
    await new Promise(setImmediate);
  }
  const young = require("node:v8").getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  process.stderr.write(String(Math.round((young.space_used_size + young.space_available_size) / 2 ** 20)));
  process.kill(process.pid, "SIGTERM");
});`;

async function youngMib(flags = ""): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-heap-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [file, probe] = [join(folder, "isthmus.yaml"), join(folder, "probe.cjs")];
  const [a, b] = (await freePorts(2)).map((port) => ({
    node: "bridge@127.0.0.1",
    cookie: "s3cret",
    epmd: { port, embedded: "always" },
    listen: { host: "127.0.0.1" },
  }));
  writeFileSync(file, JSON.stringify({ clusters: { a, b } }));
  writeFileSync(probe, PROBE);
  const bridge = start(["run", file], { NODE_OPTIONS: `--require ${JSON.stringify(probe)} ${flags}` });
  onTestFinished(() => void bridge.child.kill("SIGKILL"));
  await bridge.printed("isthmus started");
  bridge.child.kill("SIGUSR2");
  const { status, stderr } = await bridge.ended;
  expect({ status, stderr }).toEqual({ status: 0, stderr: expect.stringMatching(/^\d+$/) });
  return Number(stderr);
}

it("keeps the young generation of `isthmus run` small", { tags: ["long"] }, async () => {
  // Loading the program may already have grown it beyond the limit.
  expect(await youngMib()).toBeLessThanOrEqual(8);
});

it("leaves the young generation alone if the user has chosen its size", { tags: ["long"] }, async () => {
  expect(await youngMib("--max-semi-space-size=16")).toBe(16);
});
