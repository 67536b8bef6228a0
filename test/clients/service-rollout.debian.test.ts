// The promise of examples/service: while every node and bridge is replaced under load, no call fails, each
// stream reaches its true end or says that it was interrupted, no process outgrows a container of 512 MiB,
// and no bridge shows an outage.
import { expect, it, onTestFinished } from "vitest";
import { startEpmd } from "../support/epmd.ts";
import { isNightly } from "../support/nightly.ts";
import { Browsers } from "./browsers.ts";
import { ExampleDeployment } from "./example-deployment.ts";
import { exampleEnvironment } from "./example-setup.ts";

const { readers, callers, pace, drain } = isNightly
  ? { readers: 1000, callers: 20, pace: { slowBytesPerMs: 8, fastPauseMs: 10_000 }, drain: {} }
  : {
      readers: 30,
      callers: 4,
      pace: { slowBytesPerMs: 64, fastPauseMs: 2000 },
      drain: { DRAIN_SECONDS: "3" },
    };
const LIMIT_MIB = 512;
const ARRIVING = { timeout: 240_000 };
const CLUSTERS = ["pricing", "shop"] as const;
const environment = exampleEnvironment();

it(`${readers} readers are served while everything is replaced`, { timeout: 900_000 }, async ({
  annotate,
}) => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const service = new ExampleDeployment({
    ...environment,
    ...drain,
    ERL_FLAGS: `${environment.ERL_FLAGS} -start_epmd false`,
    ERL_EPMD_PORT: String(epmd.port),
  });
  onTestFinished(async () => {
    service.stopWatching();
    await Promise.all(service.processes.map((one) => one.kill()));
  });

  const [server] = await Promise.all([
    service.startWeb(1),
    service.startMailer(1),
    ...["a", "b"].map((id) => service.startBridge(id)),
    ...CLUSTERS.flatMap((cluster) => [1, 2].map((number) => service.startNode(cluster, number))),
  ]);
  await service.settled();
  const watching = service.watch();

  const browsers = new Browsers(server, pace);
  onTestFinished(() => void browsers.leave());
  browsers.addCallers(callers);
  browsers.addReaders(readers);
  await expect.poll(() => browsers.servedBy(server), ARRIVING).toBe(readers);

  // The shop and pricing have their own deployments, which do not wait for each other.
  for (const number of [1, 2]) {
    const replace = async (cluster: (typeof CLUSTERS)[number]): Promise<void> => {
      await service.stop(`${cluster}${number}`);
      await service.startNode(cluster, number);
    };
    await Promise.all(CLUSTERS.map(replace));
    await service.settled();
  }

  for (const id of ["a", "b"]) {
    await service.stop(`bridge ${id}`);
    await service.startBridge(id);
    await service.settled();
  }

  [browsers.server] = await Promise.all([service.startWeb(2), service.startMailer(2)]);
  server.isStopping = true;
  await Promise.all([service.stop("web1"), service.stop("mailer1")]);

  await expect.poll(() => browsers.servedBy(browsers.server), ARRIVING).toBe(readers);
  await browsers.leave();
  service.stopWatching();
  await watching;
  await annotate(JSON.stringify({ ...browsers.counts, peakMib: service.peakMib }));

  const countEach = (lines: string[]) =>
    Array.from(Map.groupBy(lines, String), ([line, same]) => `${same.length} times: ${line}`);
  expect.soft(countEach(browsers.failures)).toEqual([]);
  expect.soft([...service.outages]).toEqual([]);
  expect.soft(Object.entries(service.peakMib).filter(([, mib]) => mib > LIMIT_MIB)).toEqual([]);
  // The web server logs each failure that is not temporary, and the shop each call to the mailer that fails.
  for (const { title, output } of service.processes)
    expect
      .soft(
        output.split("\n").filter((line) => /Error|\[error\]/.test(line)),
        title,
      )
      .toEqual([]);

  // Without these, the checks above could pass on a service that has done nothing.
  const { calls, done, interrupted, prices, lists } = browsers.counts;
  for (const count of [calls, done, interrupted, prices, lists, service.looks])
    expect(count).toBeGreaterThan(0);
  expect(Math.min(...Object.values(service.peakMib))).toBeGreaterThan(30);
});
