// `isthmus run` against a real Consul that requires a token and a client certificate. As in Consul's own
// setup, the agent's certificate has a name that is not its address.
import { createPrivateKey } from "node:crypto";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { type Consul, startConsul } from "../support/consul.ts";
import { freePort } from "../support/epmd.ts";
import { makeCertificates } from "../support/trunk-certificates.ts";

const READ = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';
const NODE = "billing@127.0.0.1";
const patiently = { timeout: 60_000, interval: 100 };

const [server, addressed, client] = makeCertificates("server.dc1.consul", "127.0.0.1", "cli.dc1.consul");
const commands = new BridgeCommands();
const CLIENT = {
  CONSUL_CLIENT_CERT: commands.write("cli.pem", client.cert),
  CONSUL_CLIENT_KEY: commands.write("cli.key", client.key),
};
const caFile = commands.write("ca.pem", server.ca);

let agent: Consul;
let leaseAgent: Consul;
let reader: string;
beforeAll(async () => {
  [agent, leaseAgent] = await Promise.all([startConsul({ tls: server }), startConsul({ tls: addressed })]);
  reader = await agent.tokenWith(READ);
  await agent.register({ Name: "billing", Address: "127.0.0.1" });
});
afterEach(() => commands.kill());
afterAll(() => Promise.all([agent.stop(), leaseAgent.stop(), commands.stop()]));

async function run(more: { billing?: string; lease?: string }, env: Record<string, string>) {
  const own = `listen: { host: 127.0.0.1 }, epmd: { port: ${await freePort()}, register: false }`;
  const text = `admin: { listen: { port: 0 } }
clusters:
  shop: { node: a@127.0.0.1, cookie: the-cookie-of-the-shop, ${own} }
  billing: { node: b@127.0.0.1, cookie: the-cookie-of-billing, ${own}, ${more.billing ?? ""} }
${more.lease === undefined ? "" : `high_availability: { lease: consul, ttl_seconds: 3, ${more.lease} }`}`;
  return await commands.run("isthmus.yaml", text, env);
}

const discovery = (options = ""): string =>
  `discovery: { strategy: consul, config: { service: billing, node_basename: billing, polling_interval: 200, wait_time: 0, ${options} } }`;
const statusOf = async (bridge: RunningBridge): Promise<string> => (await bridge.get("/status")).text;

it("discovers nodes with Consul's own variables, and follows a renewed token file", async () => {
  const bridge = await run(
    { billing: discovery() },
    {
      ...CLIENT,
      CONSUL_HTTP_ADDR: agent.httpsUrl,
      CONSUL_CACERT: caFile,
      CONSUL_TLS_SERVER_NAME: "server.dc1.consul",
      CONSUL_HTTP_TOKEN_FILE: commands.write("token", "0b7e1c2a-0000-4000-8000-000000000000\n"),
    },
  );
  await expect.poll(() => bridge.output, patiently).toContain("status 403");

  commands.write("token", `${reader}\n`);
  await expect.poll(() => statusOf(bridge), patiently).toContain(NODE);
  expect(bridge.output + (await statusOf(bridge))).not.toContain(reader);
});

it("applies a new access_token from its file at a reload", async () => {
  commands.write("access", "0b7e1c2a-0000-4000-8000-000000000000\n");
  const options = `base_url: "${agent.httpsUrl}", ca_file: ca.pem, tls_server_name: server.dc1.consul, access_token: { file: access }`;
  const bridge = await run({ billing: discovery(options) }, { ...CLIENT, CONSUL_TLS_SERVER_NAME: "other" });
  await expect.poll(() => bridge.output, patiently).toContain("status 403");

  commands.write("access", `${reader}\n`);
  bridge.signal("SIGHUP");
  await expect.poll(() => statusOf(bridge), patiently).toContain(NODE);
  expect(bridge.output + (await statusOf(bridge))).not.toContain(reader);
});

it("holds the lease with the certificate of Consul's variables, and ignores the other variables", async () => {
  const bridge = await run(
    { lease: `name: one, url: "${leaseAgent.httpsUrl}", ca: ca.pem, token: "${leaseAgent.token}"` },
    { ...CLIENT, CONSUL_HTTP_ADDR: agent.url, CONSUL_TLS_SERVER_NAME: "other", CONSUL_HTTP_TOKEN: "other" },
  );
  await expect.poll(() => bridge.output, patiently).toContain("lease acquired");
  expect(await leaseAgent.request("GET", "/kv/isthmus/lease/one")).toHaveLength(1);
  await expect(agent.request("GET", "/kv/isthmus/lease/one")).rejects.toThrow("404");
});

it("takes no token for the lease from Consul's variables", async () => {
  const { token } = leaseAgent;
  const bridge = await run(
    { lease: `name: two, url: "${leaseAgent.url}"` },
    { CONSUL_HTTP_TOKEN: token, CONSUL_HTTP_TOKEN_FILE: commands.write("root", token) },
  );
  await expect.poll(() => bridge.output, patiently).toContain("status 403");
});

it("says which variable keeps the lease from logging in", async () => {
  const encrypted = createPrivateKey(client.key).export({
    type: "pkcs8",
    format: "pem",
    cipher: "aes-256-cbc",
    passphrase: "a passphrase",
  });
  const bridge = await run(
    { lease: `name: three, url: "${leaseAgent.httpsUrl}", ca: ca.pem, token: "${leaseAgent.token}"` },
    { ...CLIENT, CONSUL_CLIENT_KEY: commands.write("encrypted.key", String(encrypted)) },
  );
  await expect
    .poll(() => bridge.output, patiently)
    .toContain("Check the environment variables CONSUL_CLIENT_CERT");
  expect(bridge.output).toMatch(/CONSUL_CLIENT_KEY has no private key.*"consul variable ignored"/);
  expect(bridge.output).not.toContain("cert_file");
});
