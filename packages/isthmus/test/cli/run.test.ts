import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNode } from "@isthmus/core";
import { listNames } from "@isthmus/epmd-client";
import { atom } from "@isthmus/etf";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { freePorts, type Running, start } from "./support/isthmus.ts";

let folder: string;
let running: Running[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-run-"));
  running = [];
});
afterEach(async () => {
  for (const { child, ended } of running) {
    if (child.exitCode === null) child.kill("SIGKILL");
    await ended;
  }
  rmSync(folder, { recursive: true, force: true });
});

/** Starts a bridge that runs its own epmd in each cluster and has no peers. */
async function run(args: readonly string[] = [], listen = 0, stdout?: number) {
  const ports = await freePorts(2);
  const file = join(folder, "isthmus.yaml");
  writeFileSync(
    file,
    ports
      .map((port, i) => {
        const epmd = `{ port: ${port}, embedded: always }`;
        const at = `{ host: 127.0.0.1, port: ${i === 0 ? listen : 0} }`;
        return `  c${i}: { node: bridge@127.0.0.1, cookie: s3cret, epmd: ${epmd}, listen: ${at} }\n`;
      })
      .reduce((text, cluster) => text + cluster, "clusters:\n"),
  );
  const command = start(["run", file, ...args], {}, stdout);
  running.push(command);
  return { ...command, ports };
}

const entries = (stdout: string) =>
  stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);

describe("isthmus run", () => {
  it("runs until SIGTERM, and then deregisters from epmd", async () => {
    const { child, printed, ended, ports } = await run();
    await printed("isthmus started");
    for (const port of ports) {
      expect((await listNames({ port })).nodes.map(({ name }) => name)).toEqual(["bridge"]);
    }
    child.kill("SIGTERM");
    const { status, stdout, stderr } = await ended;
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    const log = entries(stdout);
    expect(log.map(({ msg }) => msg)).toContain("shutting down");
    expect(log.at(-1)).toMatchObject({ msg: "isthmus stopped", level: "info" });
    expect(stdout).not.toContain("s3cret");
    for (const port of ports)
      await expect(listNames({ port })).rejects.toMatchObject({ code: "EPMD_UNREACHABLE" });
  });

  it("shuts down on SIGINT, too; a second signal forces the exit with status 1", async () => {
    const { child, printed, ended, ports } = await run();
    await printed("isthmus started");
    // The shutdown waits for a node that reads nothing, so it is still going on when the second signal
    // arrives.
    const options = {
      name: "slow@127.0.0.1",
      cookie: "s3cret",
      epmd: { port: ports[0]! },
      listen: false,
    } as const;
    await using node = await startNode(options);
    await node.connect("bridge@127.0.0.1");
    node.connection(atom("bridge@127.0.0.1"))!.pause();
    await printed("node connected");
    child.kill("SIGINT");
    await printed("shutting down");
    child.kill("SIGTERM");
    const { status, stdout } = await ended;
    // An earlier line that is still being written can come after this one.
    expect(entries(stdout)).toContainEqual(
      expect.objectContaining({ level: "warn", msg: "shutdown forced" }),
    );
    expect(status).toBe(1);
  });

  it("lets flags override the log settings", async () => {
    const { child, printed, ended } = await run(["--log-format", "pretty", "--log-level", "debug"]);
    await printed("isthmus started");
    child.kill("SIGTERM");
    const { stdout } = await ended;
    expect(stdout).toMatch(/^\d\d:\d\d:\d\d\.\d{3} (debug|info |warn ) .*\n/);
    expect(stdout).toMatch(/\d\d:\d\d:\d\d\.\d{3} info {2}isthmus started clusters=2 routes=0\n/);
    expect(stdout).not.toContain("\u001b");
  });

  it.runIf(process.platform === "linux")("runs when the disk of its log is full", async () => {
    const full = openSync("/dev/full", "w");
    const { child, ended, ports } = await run([], 0, full);
    closeSync(full);
    for (const port of ports)
      await expect.poll(() => listNames({ port }).catch(() => undefined), { timeout: 20_000 }).toBeDefined();
    child.kill("SIGHUP");
    child.kill("SIGTERM");
    expect(await ended).toMatchObject({ status: 0, stderr: "" });
  });

  it("keeps running after the reader of its log has exited", async () => {
    const { child, printed, ended, ports } = await run();
    await printed("bridge node started");
    child.stdout!.destroy();
    for (let i = 0; i < 3; i++) child.kill("SIGHUP");
    for (const port of ports)
      await expect.poll(() => listNames({ port }).catch(() => undefined), { timeout: 20_000 }).toBeDefined();
    child.kill("SIGTERM");
    expect(await ended).toMatchObject({ status: 0, stderr: "" });
  });

  it("exits with status 1 when it cannot start, and leaves nothing running", async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const taken = (server.address() as { port: number }).port;
    try {
      const { ended } = await run([], taken);
      const { status, stderr } = await ended;
      expect(status).toBe(1);
      expect(stderr).toContain("(LISTEN_FAILED)");
      expect(stderr).toContain(String(taken));
    } finally {
      server.close();
    }
  });
});
