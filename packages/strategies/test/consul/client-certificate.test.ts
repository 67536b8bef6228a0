import { createPrivateKey } from "node:crypto";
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

function written(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}
const encryption = { type: "pkcs8", format: "pem", cipher: "aes-256-cbc", passphrase: "s3cret" } as const;
const encryptedKey = written("encrypted.key", createPrivateKey(client.key).export(encryption));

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
  ["CONSUL_CLIENT_CERT", "is missing", missing],
  ["CONSUL_CLIENT_CERT", "is empty", written("empty", "")],
  ["CONSUL_CLIENT_CERT", "is a key", keyFile],
  ["CONSUL_CLIENT_KEY", "is missing", missing],
  ["CONSUL_CLIENT_KEY", "is a folder", folder],
  ["CONSUL_CLIENT_KEY", "is encrypted", encryptedKey],
  ["CONSUL_CLIENT_KEY", "belongs to another certificate", written("other.key", agent.key)],
  ["CONSUL_CLIENT_KEY", "is the key itself", client.key],
  ["CONSUL_HTTP_TOKEN_FILE", "is the token itself", "s3cret"],
  ["CONSUL_HTTP_TOKEN_FILE", "is empty", written("blank", "\n")],
  ["CONSUL_HTTP_TOKEN_FILE", "has two lines", written("lines", "s3cret\ns3cret\n")],
  ["CONSUL_HTTP_TOKEN_FILE", "is binary", written("binary", Buffer.from([0xff, 0x00, 0x80]))],
])("skips %s with one warning if it %s", async (variable, _, value) => {
  const baseUrl = `https://127.0.0.1:${lenientServer.address().port}`;
  const env = { CONSUL_CLIENT_CERT: certFile, CONSUL_CLIENT_KEY: keyFile, [variable]: value };
  const run = start(env, { baseUrl, pollingInterval: 10 });
  await expect.poll(() => run.reports.length, { timeout: 30_000 }).toBeGreaterThan(2);

  expect(run.nodes()).toEqual(["me@10.0.0.5"]);
  const warnings = run.logger.lines.filter(({ level }) => level === "warn");
  expect(warnings).toMatchObject([{ message: "consul variable ignored", fields: { variable } }]);
  expect(JSON.stringify(warnings)).not.toMatch(/s3cret|PRIVATE KEY/);
});

it("does not skip an unusable key_file", async () => {
  const baseUrl = `https://127.0.0.1:${lenientServer.address().port}`;
  const run = start({ CONSUL_CLIENT_CERT: certFile }, { baseUrl, keyFile: encryptedKey });
  await expect.poll(() => run.failure()?.code).toBe("HTTP_FAILED");
});

it.each([
  ["the file", {}, {}, "from-file"],
  ["the file, beside CONSUL_HTTP_TOKEN", { CONSUL_HTTP_TOKEN: "from-variable" }, {}, "from-file"],
  [
    "CONSUL_HTTP_TOKEN",
    { CONSUL_HTTP_TOKEN: "from-variable", CONSUL_HTTP_TOKEN_FILE: "" },
    {},
    "from-variable",
  ],
  ["access_token", { CONSUL_HTTP_TOKEN: "from-variable" }, { accessToken: "from-option" }, "from-option"],
])("sends the token of %s, if nothing comes before it", async (_, env, options, token) => {
  const baseUrl = `https://127.0.0.1:${lenientServer.address().port}`;
  const asked = once(lenientServer, "request");
  start({ CONSUL_HTTP_TOKEN_FILE: written("token", "\ufefffrom-file\r\n"), ...env }, { baseUrl, ...options });
  expect((await asked)[0].headers["x-consul-token"]).toBe(token);
});

it.each([
  ["server.dc1.consul", undefined],
  ["server.dc1.consul:8501", undefined],
  ["other.dc1.consul", "tls_server_name"],
  ["10.0.0.9", "tls_server_name"],
])("checks the agent's certificate against CONSUL_TLS_SERVER_NAME=%s", async (name, advice) => {
  const baseUrl = `https://127.0.0.1:${lenientServer.address().port}`;
  const env = { CONSUL_TLS_SERVER_NAME: name, CONSUL_CACERT: written("ca.pem", agent.ca) };
  const run = start(env, { baseUrl, disableVerifySsl: false });
  await expect.poll(() => run.reports.length).toBeGreaterThan(0);
  expect(run.failure()?.message).toEqual(advice && expect.stringContaining(advice));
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
