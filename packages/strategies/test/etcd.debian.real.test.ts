import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { etcd } from "@isthmus/strategies/etcd";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { freePort } from "../../../test/support/epmd.ts";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { kubernetesMissing, requireKubernetes } from "../../../test/support/kubernetes.ts";
import { OwnedProcess } from "../../../test/support/owned-process.ts";
import { runStrategy } from "./support/run-strategy.ts";

describe.skipIf(kubernetesMissing)("with a real etcd", () => {
  let folder: string;
  let url: string;
  let server: OwnedProcess;
  const ctl = async (line: string): Promise<string> =>
    (
      await promisify(execFile)(join(requireKubernetes(), "etcdctl"), [
        `--endpoints=${url}`,
        ...line.split(" "),
      ])
    ).stdout;
  const node = (self: string, options: object = {}, more: object = {}) =>
    runStrategy(
      etcd.from({ endpoints: url, prefix: "/shop", ttl: 30_000, polling_interval: 100, ...options }),
      { self, ...more },
    );

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-etcd-"));
    url = `http://127.0.0.1:${await freePort()}`;
    const peers = `http://127.0.0.1:${await freePort()}`;
    const args = [
      `--data-dir=${folder}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,

      `--listen-peer-urls=${peers}`,
      `--initial-advertise-peer-urls=${peers}`,
      `--initial-cluster=default=${peers}`,
      "--bcrypt-cost=4",
    ];
    server = await OwnedProcess.start("etcd", join(requireKubernetes(), "etcd"), args, {});
    await vi.waitFor(() => ctl("put /shop2/other other@h"), { timeout: 60_000 });
  });
  afterAll(async () => {
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("nodes find each other, past a member that is down, and one that drains is gone", async () => {
    await ctl("put /shop/note hello");
    const a = node("a@h", { endpoints: [`http://127.0.0.1:${await freePort()}`, url] });
    const b = node("b@h", { ttl: 600_000 });
    node("reader@h", { announce: false });
    node("dry-run@h", {}, { passive: true });
    await expect.poll(a.nodes).toEqual(["a@h", "b@h"]);
    b.strategy.drain!();
    await expect.poll(b.nodes).toEqual(["a@h"]);
    await ctl("del /shop/a@h");
    await expect.poll(() => ctl("get /shop/a@h")).toContain("a@h");
  });

  it("the key of a node that hangs expires, and comes back with the node", async () => {
    const clock = new FakeClock();
    node("a@h", { ttl: 2000 }, { clock });
    const b = node("b@h", { announce: false });
    await expect.poll(b.nodes).toEqual(["a@h"]);
    await expect.poll(b.nodes).toEqual([]);
    clock.advance(1000);
    await expect.poll(b.nodes).toEqual(["a@h"]);
  });

  it("a user works while authentication is still off, also from the variables of etcdctl", async () => {
    await ctl("put /early/a a@h");
    const reader = { prefix: "/early", announce: false };
    await expect.poll(node("b@h", { ...reader, username: "shop", password: "x" }).nodes).toEqual(["a@h"]);
    vi.stubEnv("ETCDCTL_ENDPOINTS", url.replace("http://", ""));
    const run = node("b@h", { ...reader, endpoints: undefined });
    vi.unstubAllEnvs();
    await expect.poll(run.nodes).toEqual(["a@h"]);
  });

  it("a user logs in, also again when the token is no longer valid", async () => {
    const rights = ["role add shop", "role grant-permission shop --prefix readwrite /shop/"];
    const users = ["user add root:root", "user add shop:hunter2", "user grant-role shop shop"];
    for (const line of [...rights, ...users, "auth enable"]) await ctl(line);
    const a = node("a@h", { username: "shop", password: "hunter2" });
    await expect.poll(a.nodes).toEqual(["a@h"]);
    await ctl("--user=root:root auth disable");
    await ctl("auth enable");
    await ctl("--user=root:root put /shop/b b@h");
    await expect.poll(a.nodes).toEqual(["a@h", "b@h"]);
    vi.stubEnv("ETCDCTL_ENDPOINTS", url);
    vi.stubEnv("ETCDCTL_USER", "shop:hunter2");
    const fromEnvironment = node("d@h", { endpoints: undefined, announce: false });
    const elsewhere = node("d@h", { announce: false });
    vi.unstubAllEnvs();
    await expect.poll(fromEnvironment.nodes).toEqual(["a@h", "b@h"]);
    await expect.poll(() => elsewhere.failure()?.message).toMatch(/user name is empty/);
    const wrong = node("c@h", { username: "shop", password: "hunter3" });
    await expect.poll(() => wrong.failure()?.message).toMatch(/authentication failed/);
  });
});
