import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { consul } from "@isthmus/strategies/consul";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { makeCertificates } from "../../../../test/support/trunk-certificates.ts";
import { jsonService } from "../support/json-service.ts";
import { runStrategy } from "../support/run-strategy.ts";

const [agent, client] = makeCertificates("server.dc1.consul", "cli.dc1.consul");
const folder = mkdtempSync(join(tmpdir(), "isthmus-consul-tls-"));
const [certFile, keyFile, missing] = ["cli.pem", "cli.key", "missing.pem"].map((name) => join(folder, name));
writeFileSync(certFile, client.cert);
writeFileSync(keyFile, client.key);

const INSTANCES = [{ Node: { Address: "10.0.0.5" }, Service: {} }];
// An agent with `verify_incoming`.
const server = createServer({ ...agent, requestCert: true }, (_, response) =>
  response.end(JSON.stringify(INSTANCES)),
);
const lenientServer = createServer(agent, (_, response) => response.end(JSON.stringify(INSTANCES)));
beforeAll(() =>
  Promise.all([server, lenientServer].map((one) => once(one.listen(0, "127.0.0.1"), "listening"))),
);
afterEach(() => vi.unstubAllEnvs());
afterAll(() => {
  server.close();
  lenientServer.close();
  rmSync(folder, { recursive: true });
});

function start(env: object, options = {}) {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const baseUrl = `https://127.0.0.1:${server.address().port}`;
  return runStrategy(consul({ service: "shop", baseUrl, disableVerifySsl: true, waitTime: 0, ...options }));
}

it.each([
  ["Consul's variables", { CONSUL_CLIENT_CERT: certFile, CONSUL_CLIENT_KEY: keyFile }, {}],
  ["the options, which come first", { CONSUL_CLIENT_CERT: missing }, { certFile, keyFile }],
  ["an entry of list_using", {}, { listUsing: [{ health: { cert_file: certFile, key_file: keyFile } }] }],
])("presents the certificate from %s", async (_, env, options) => {
  await expect.poll(start(env, options).nodes).toEqual(["me@10.0.0.5"]);
});

it("names a certificate that cannot be read", async () => {
  const run = start({}, { certFile: missing, keyFile });
  await expect.poll(() => run.failure()?.message).toContain(missing);
});

it.each([
  ["certificate", { CONSUL_CLIENT_CERT: missing, CONSUL_CLIENT_KEY: keyFile }],
  ["key", { CONSUL_CLIENT_CERT: certFile, CONSUL_CLIENT_KEY: missing }],
])("needs no %s from Consul's variables if the agent asks for none", async (_, env) => {
  const baseUrl = `https://127.0.0.1:${lenientServer.address().port}`;
  await expect.poll(start(env, { baseUrl }).nodes).toEqual(["me@10.0.0.5"]);
});

it("fails until the file of Consul's variable appears, if the agent asks for a certificate", async () => {
  const late = join(folder, "late.pem");
  const run = start({ CONSUL_CLIENT_CERT: late, CONSUL_CLIENT_KEY: keyFile }, { pollingInterval: 50 });
  await expect.poll(() => run.failure()?.message).toContain("that both files can be read");

  writeFileSync(late, client.cert);
  await expect.poll(run.nodes, { timeout: 10_000 }).toEqual(["me@10.0.0.5"]);
});

it("does not read the certificate for plain HTTP", async () => {
  const { url: baseUrl } = await jsonService(() => INSTANCES);
  await expect.poll(start({}, { baseUrl, certFile: missing }).nodes).toEqual(["me@10.0.0.5"]);
});
