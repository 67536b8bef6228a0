// The standalone binary keeps the CLI, its code cache and the large libraries as separate assets.
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { startNats } from "../support/nats.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { startPostgres } from "../support/postgres.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const target = `linux-${process.arch === "x64" ? "amd64" : process.arch}`;
const binary = join(root, "dist", `isthmus-${target}`);
/** Prints each asset that is compiled, and whether V8 has taken its code cache. */
const PROBE = `const vm = require("node:vm");
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    console.error(options.filename, this.cachedDataRejected === false ? "from its cache" : "from its source");
  }
};`;
const INSTANCES = `<DescribeInstancesResponse><reservationSet><item><instancesSet><item>
  <instanceId>i-1</instanceId><privateIpAddress>127.0.0.1</privateIpAddress>
  <instanceState><name>running</name></instanceState>
</item></instancesSet></item></reservationSet></DescribeInstancesResponse>`;

const NODE = { name: "shop@127.0.0.1", cookie: "a_cookie_for_this_test" };

let folder: string;
let epmd: Epmd;
let shop: Beam;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-binary-"));
  execFileSync(process.execPath, ["scripts/program.mjs", target], { cwd: root, stdio: "pipe" });
  epmd = await startEpmd();
  shop = await startBeam({ ...NODE, epmdPort: epmd.port });
}, 600_000);
afterAll(async () => {
  await shop?.stop();
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function write(name: string, content: string | object): string {
  const text = typeof content === "string" ? content : JSON.stringify(content);
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return join(folder, name);
}

const run = (args: readonly string[], env = {}) =>
  promisify(execFile)(binary, args, { cwd: folder, env: { ERL_EPMD_PORT: String(epmd.port), ...env } });
const probed = () => ({ NODE_OPTIONS: `--require ${write("probe.cjs", PROBE)}` });
const formFile = (strategy: string, config: object) =>
  write("form.yaml", { node: NODE, topologies: { shop: { strategy, config } } });

it("starts from its code cache, and compiles no library that the command does not use", async () => {
  const { stdout, stderr } = await run(["explain", "ec2"], probed());
  expect([stdout, stderr]).toEqual([expect.stringMatching(/^strategy.ec2/), "isthmus from its cache\n"]);
});

it("prints no warning if a flag makes V8 reject the cache", async () => {
  const NODE_OPTIONS = `${probed().NODE_OPTIONS} --expose-gc`;
  const { stdout, stderr } = await run(["--version"], { NODE_OPTIONS });
  expect([stdout, stderr]).toEqual([expect.stringMatching(/^\d+\.\d+/), "isthmus from its source\n"]);
});

it("loads a user's ES module", async () => {
  const source =
    'const { ok } = await import("node:assert"); export default () => ok && ["listed@127.0.0.1"];';
  const file = formFile("custom", { module: write("nodes.mjs", source) });
  const { stdout, stderr } = await run(["form", "--dry-run", file]);
  expect([stdout, stderr]).toEqual([expect.stringContaining("listed@127.0.0.1"), ""]);
});

it("loads the AWS SDK for the strategy ec2", async () => {
  const server = createServer((_, response) => response.end(INSTANCES)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const place = { region: "eu-west-1", endpoint, metadata_endpoint: endpoint };
  const file = formFile("ec2", { tag_name: "cluster", tag_value: "shop", node_basename: "tagged", ...place });

  const { stdout, stderr } = await run(["form", "--dry-run", file], {
    ...probed(),
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    AWS_EC2_METADATA_DISABLED: "true",
  });
  expect(stdout).toContain("tagged@127.0.0.1");
  expect(stderr).toBe("isthmus from its cache\n@aws-sdk/client-ec2 from its source\n");
});

it("loads the client of PostgreSQL for the strategy postgres", async () => {
  const postgres = await startPostgres();
  onTestFinished(() => postgres.remove());
  const { host: hostname, port, user: username, password, database } = postgres;
  const file = formFile("postgres", { hostname, port, username, password, database });

  const { stderr } = await run(["form", "--dry-run", file], probed());
  expect(stderr).toBe("isthmus from its cache\npg from its source\n");
});

it("loads the client of NATS for a trunk", async () => {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  const web = { node: "bridge@127.0.0.1", cookie: NODE.cookie, clients: true };
  const file = write("isthmus.yaml", {
    clusters: { web, billing: { site: "south" } },
    trunk: { site: "north", nats: { servers: [nats.url] }, sites: { south: { secret: "s".repeat(40) } } },
  });

  const env = { ...probed(), ERL_EPMD_PORT: String(epmd.port) };
  const bridge = await OwnedProcess.start("isthmus", binary, ["run", file], env);
  onTestFinished(async () => void (await bridge.stop()));
  await expect.poll(() => bridge.output).toContain("trunk listens over NATS");
  expect(bridge.output).toContain("@nats-io/transport-node from its source");
});
