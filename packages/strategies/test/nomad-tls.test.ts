import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nomad } from "@isthmus/strategies/nomad";
import { afterAll, afterEach, beforeAll, expect, it, vi } from "vitest";
import { makeCertificates } from "../../../test/support/trunk-certificates.ts";
import { runStrategy } from "./support/run-strategy.ts";

// An agent as Nomad's guide to TLS sets it up: a private CA, a certificate for its role, and client
// certificates.
const [agent, client] = makeCertificates("server.global.nomad", "cli.global.nomad");
const folder = mkdtempSync(join(tmpdir(), "isthmus-nomad-tls-"));
mkdirSync(join(folder, "cas"));
const file = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};
const CA = { NOMAD_CACERT: file("cas/ca.pem", agent.ca) };
const NAME = { NOMAD_TLS_SERVER_NAME: "server.global.nomad" };
const CLIENT = {
  NOMAD_CLIENT_CERT: file("cli.pem", client.cert),
  NOMAD_CLIENT_KEY: file("cli.key", client.key),
};

let last: object;
const server = createServer({ ...agent, requestCert: true }, (request, response) => {
  last = { url: request.url, headers: request.headers };
  response.end('[{"Address":"10.0.0.5"}]');
});
beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
afterEach(() => vi.unstubAllEnvs());
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

function start(env: object, options = {}) {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  return runStrategy(
    nomad({ service: "shop", baseUrl: `https://127.0.0.1:${server.address().port}`, ...options }),
  );
}

it.each([
  ["NOMAD_CACERT", { ...CA, ...NAME }, {}],
  ["NOMAD_CAPATH", { NOMAD_CAPATH: join(folder, "cas"), ...NAME }, {}],
  ["NOMAD_SKIP_VERIFY", { NOMAD_SKIP_VERIFY: "true" }, {}],
  ["tls_server_name", { ...CA, NOMAD_TLS_SERVER_NAME: "other" }, { tlsServerName: "server.global.nomad" }],
])("connects with %s", async (_name, env, options) => {
  await expect.poll(start({ ...CLIENT, ...env }, options).nodes).toEqual(["me@10.0.0.5"]);
});

it.each([
  ["ca_file", { ...CLIENT, ...NAME }, {}],
  ["tls_server_name", { ...CLIENT, ...CA }, {}],
  ["tls_server_name", { ...CLIENT, NOMAD_SKIP_VERIFY: "true" }, { caFile: CA.NOMAD_CACERT }],
])("fails with advice to set %s", async (option, env, options) => {
  const run = start(env, options);
  await expect.poll(() => run.failure()?.message).toContain(option);
});

it("sends the region, and the token beside the login of a proxy", async () => {
  const env = { ...CA, ...NAME, ...CLIENT, NOMAD_REGION: "eu", NOMAD_HTTP_AUTH: "me:pw", NOMAD_TOKEN: "t" };
  await expect.poll(start(env).nodes).toBeDefined();
  const headers = { authorization: `Basic ${btoa("me:pw")}`, "x-nomad-token": "t" };
  expect(last).toMatchObject({ url: "/v1/service/shop?region=eu", headers });
});
