import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { nomad } from "@isthmus/strategies/nomad";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { freePort } from "../../../test/support/epmd.ts";
import { OwnedProcess } from "../../../test/support/owned-process.ts";
import { runStrategy } from "./support/run-strategy.ts";

const installed = process.env["ISTHMUS_NOMAD"] || join(homedir(), ".cache/isthmus/services/nomad");
const ROOT_TOKEN = "0b7e1c2a-5c1b-4f3e-9a55-2f6a1de0c002";

describe.skipIf(installed === "none")("with a real Nomad", () => {
  let folder: string;
  let url: string;
  let agent: OwnedProcess;
  let token: string;

  async function post(path: string, body: object) {
    const headers = { "x-nomad-token": ROOT_TOKEN };
    const answer = await fetch(`${url}/v1${path}`, { method: "POST", headers, body: JSON.stringify(body) });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`Nomad answered ${path} with ${answer.status}: ${text}`);
    return text && JSON.parse(text);
  }

  /** Runs so many instances of the service `shop`. */
  function deploy(Count: number) {
    const Tags = ["node=shop-${NOMAD_ALLOC_INDEX}"];
    const group = {
      Name: "nodes",
      Count,
      Networks: [{ DynamicPorts: [{ Label: "dist" }] }],
      Services: [{ Name: "shop", Provider: "nomad", PortLabel: "dist", Tags }],
      Tasks: [{ Name: "node", Driver: "raw_exec", Config: { command: "sleep", args: ["60"] } }],
    };
    return post("/jobs", { Job: { ID: "shop", TaskGroups: [group] } });
  }

  const find = (options: object = {}) =>
    runStrategy(nomad.from({ base_url: url, service: "shop", token, polling_interval: 100, ...options }));

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-nomad-"));
    const [http, rpc, serf, unused] = await Promise.all([freePort(), freePort(), freePort(), freePort()]);
    url = `http://127.0.0.1:${http}`;
    // Turn off the agent's default probes for clouds, Consul, Vault, Docker and updates.
    const options = {
      "fingerprint.allowlist": "arch,cpu,host,memory,network,nomad,signal,storage",
      "driver.allowlist": "raw_exec",
    };
    const config = {
      data_dir: folder,
      ports: { http, rpc, serf },
      disable_update_check: true,
      acl: { enabled: true },
      consul: {
        address: `127.0.0.1:${unused}`,
        auto_advertise: false,
        server_auto_join: false,
        client_auto_join: false,
      },
      client: { options, cpu_total_compute: 1000 },
    };
    writeFileSync(join(folder, "agent.json"), JSON.stringify(config));
    const line = [join(installed, "bin/nomad"), "agent", "-dev", `-config=${folder}/agent.json`];
    // Hide the cgroups from the agent, because as root it would change them.
    const hidden = [
      "unshare",
      "--mount",
      "sh",
      "-c",
      'mount -t tmpfs none /sys/fs/cgroup && exec "$@"',
      "sh",
    ];
    const [command, ...args] = process.getuid?.() === 0 ? [...hidden, "unshare", "--user", ...line] : line;
    agent = await OwnedProcess.start("nomad", command!, args, {});
    await vi
      .waitFor(() => post("/acl/bootstrap", { BootstrapSecret: ROOT_TOKEN }), { timeout: 60_000 })
      .catch((cause) => Promise.reject(new Error(`Nomad did not start:\n${agent.output}`, { cause })));
    await post("/acl/policy/read", {
      Name: "read",
      Rules: 'namespace "default" { capabilities = ["read-job"] }',
    });
    token = (await post("/acl/token", { Type: "client", Policies: ["read"] })).SecretID;
  });
  afterAll(async () => {
    await agent?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("follows the instances of a service, with their names and ports", async () => {
    const all = find({ use_port: true });
    await expect.poll(all.nodes).toEqual([]);
    await deploy(2);
    await expect.poll(all.nodes).toEqual(["shop-0@127.0.0.1", "shop-1@127.0.0.1"]);
    const endpoint = { host: "127.0.0.1", port: expect.any(Number) };
    expect(all.reports.at(-1)).toMatchObject({ endpoints: { "shop-1@127.0.0.1": endpoint } });
    await expect.poll(find({ filter: '"node=shop-1" in Tags' }).nodes).toEqual(["shop-1@127.0.0.1"]);
    await deploy(1);
    await expect.poll(all.nodes).toEqual(["shop-0@127.0.0.1"]);
  });

  it.each([
    [{ token: "" }, /403: Permission denied/],
    [{ namespace: "other" }, /403: Permission denied/],
    [{ region: "mars" }, /No path to region/],
    [{ filter: "live in" }, /400: .*filter/],
  ])("says why it refuses %j", async (options, message) => {
    const run = find(options);
    await expect.poll(() => run.failure()?.message).toMatch(message);
  });
});
