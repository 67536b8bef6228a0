import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStrategy, discoverNodes, isIsthmusError, startCluster } from "@isthmus/strategies";
import { describe, expect, it, onTestFinished } from "vitest";
import { FAILURES, failingLogger } from "../../../test/support/failures.ts";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { FakeCluster, FakeStrategy, recordingLogger, settled } from "./support/fake-cluster.ts";

const SHOP = "shop@127.0.0.1";
const defined = (strategy) => defineStrategy({ name: "own", options: {}, create: () => strategy })({});

async function start(topology, logger = recordingLogger()) {
  const hooks = new FakeCluster();
  const clock = new FakeClock();
  hooks.connected.add(SHOP);
  const cluster = await startCluster({ hooks, clock, logger, topologies: { shop: topology } });
  onTestFinished(() => cluster.stop());
  await settled();

  const logged = (message) => logger.lines.filter((line) => line.message === message);
  return { cluster, hooks, clock, logged, status: () => cluster.status().topologies[0] };
}

it("the README's strategy keeps its nodes while its file is missing", async () => {
  const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8");
  const module = new URL(`members-${process.pid}.mjs`, import.meta.url);
  const folder = mkdtempSync(join(tmpdir(), "members-"));
  const path = join(folder, "members.txt");
  onTestFinished(() => {
    rmSync(module);
    rmSync(folder, { recursive: true });
  });
  writeFileSync(module, /```js\n(.*?)```/s.exec(readme)[1]);
  writeFileSync(path, `${SHOP}\r\n`);

  const { clock, status, logged } = await start({
    strategy: "custom",
    config: { module: module.href, options: { path } },
  });
  await expect.poll(() => status().nodes).toMatchObject([{ node: SHOP }]);

  renameSync(path, `${path}.away`);
  clock.advance(5000);
  await expect.poll(status).toMatchObject({ discoveryError: "DISCOVERY_FAILED", nodes: [{ node: SHOP }] });
  expect(logged("discovery failed")[0].fields.reason).toContain("ENOENT");

  renameSync(`${path}.away`, path);
  clock.advance(5000);
  await expect.poll(() => status().discoveryError).toBeUndefined();
});

describe.each([
  ["a plain strategy", (strategy) => strategy],
  ["a defined strategy", defined],
])("%s", (_kind, wrap) => {
  it.each([
    { ok: false, error: new Error("down") },
    { ok: false, error: "down" },
    { ok: false, error: Object.create(null) },
    { ok: false },
    { ok: true },
    { ok: true, nodes: [null] },
    { ok: true, nodes: SHOP },
    { nodes: [] },
    undefined,
  ])("keeps its nodes after it reports %o", async (report) => {
    const strategy = new FakeStrategy([SHOP]);
    const { status } = await start({ strategy: wrap(strategy) });
    strategy.report(report);
    expect(status()).toMatchObject({ discoveryError: "DISCOVERY_FAILED", nodes: [{ node: SHOP }] });

    const once = wrap({ start: (context) => context.report(report), stop: async () => undefined });
    await expect(discoverNodes(once, { self: "tool@127.0.0.1" })).rejects.toSatisfy(isIsthmusError);
  });

  it.each(FAILURES)("goes on when refresh, drain or stop %s", async (_how, fail) => {
    const strategy = Object.assign(new FakeStrategy([SHOP]), { refresh: fail, drain: fail, stop: fail });
    const { cluster, logged } = await start({ strategy: wrap(strategy) });
    cluster.refresh();
    cluster.drain();
    await settled();
    await cluster.stop();
    expect(logged("discovery failed")).toHaveLength(2);
    expect(logged("strategy stop failed")).toHaveLength(1);

    const options = { self: "tool@127.0.0.1", logger: recordingLogger() };
    expect(await discoverNodes(wrap(strategy), options)).toEqual([{ node: SHOP }]);
  });
});

describe.each(FAILURES)("a callback that %s", (_how, fail) => {
  it("in a strategy's timer restarts the strategy", async () => {
    const strategy = new FakeStrategy([SHOP]);
    const { clock } = await start({ strategy: () => strategy });
    strategy.context.clock.after(1, fail);

    for (const ms of [1, 1000]) {
      clock.advance(ms);
      await settled();
    }
    expect(strategy.calls).toEqual(["start", "stop", "start"]);
  });

  it("as a listener is logged", async () => {
    const { cluster, logged } = await start({ strategy: new FakeStrategy([SHOP]) });
    cluster.on(fail);
    cluster.drain();
    await settled();
    expect(logged("event listener failed")).toHaveLength(1);
  });

  it("as listNodes, answers or the logger disconnects no node", async () => {
    const strategy = new FakeStrategy([SHOP]);
    const { cluster, hooks, clock } = await start({ strategy, removal: "when_lost" }, failingLogger(fail));
    Object.assign(hooks, { listNodes: fail, answers: fail });

    strategy.report({ ok: true, nodes: [] });
    clock.advance(5000);
    await settled();
    expect(cluster.status().connected).toEqual([SHOP]);
  });
});
