// A pool's bridge uses TLS under a made-up name, whose host is not in its certificate. Both ends still check
// each other.
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { type Certificate, Certificates } from "../support/certificates.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { fromGuide } from "../support/guides.ts";
import { eachOtp } from "../support/peers.ts";

const BILLING = "billing@127.0.0.1";
const COOKIE = "the-cookie-of-billing";
const certificates = new Certificates();
const ca = certificates.authority("ca");
const forBridge = certificates.certificate("bridge", ca, "DNS:10.0.0.15,IP:10.0.0.15");
const forHost = certificates.certificate("host", ca, "DNS:127.0.0.1,IP:127.0.0.1");
const forPods = certificates.certificate("pods", ca, "DNS:billing");
const bridges = new BridgeCommands();
let epmd: Epmd;

beforeAll(async () => {
  epmd = await startEpmd();
});
afterEach(() => bridges.kill());
afterAll(async () => {
  await bridges.stop();
  await epmd?.stop();
  certificates.remove();
});

function startBridge(tls: object = {}, keys: object = {}) {
  const billing = {
    cookie: COOKIE,
    discovery: { hosts: [BILLING] },
    tls: { certificate: forBridge.certFile, key: forBridge.keyFile, ca: ca.certFile, ...tls },
    ...keys,
  };
  const shop = { cookie: "the-cookie-of-the-shop", discovery: { hosts: ["shop@127.0.0.1"] } };
  const file = { pool: {}, admin: { listen: { port: 0 } }, clusters: { shop, billing } };
  return bridges.run("pool.yaml", JSON.stringify(file), { ERL_EPMD_PORT: String(epmd.port) });
}

const bridgesOf = (node: Beam) => expect.poll(() => node.eval("nodes(hidden)"));

eachOtp("TLS without node", ({ otp }) => {
  async function startNode(
    name: string,
    { certFile, keyFile }: Certificate,
    clientOptions = "",
  ): Promise<Beam> {
    const options = fromGuide("tls", "certfile")
      .replaceAll("/etc/billing/node.pem", certFile)
      .replaceAll("/etc/billing/node.key", keyFile)
      .replaceAll("/etc/billing/ca.pem", ca.certFile)
      .replace("{client, [", `$&${clientOptions}`);
    const args = [
      "-proto_dist",
      "inet_tls",
      "-ssl_dist_optfile",
      bridges.write(`${name}.conf`, options),
      "-kernel",
      "net_setuptime",
      "60",
    ];
    const node = await startBeam({ name, cookie: COOKIE, epmdPort: epmd.port, otp, args });
    onTestFinished(() => node.stop());
    return node;
  }

  it("connects to a node that verifies its peers, also with check_names", async () => {
    const billing = await startNode(BILLING, forHost);
    await startBridge({ check_names: true });
    await bridgesOf(billing).toContain("isthmus_billing_");
  });

  it("with check_names, refuses a caller whose certificate is for another host", async () => {
    const tls = { check_names: true, accept: { certificate: forHost.certFile, key: forHost.keyFile } };
    const bridge = await startBridge(tls, { epmd: { register: true } });
    await expect.poll(() => bridge.output).toContain("isthmus started");
    const [name] = /isthmus_billing_[^"]+/.exec(bridge.output)!;

    const other = await startNode("other@127.0.0.1", forPods);
    expect(await other.eval(`net_kernel:connect_node('${name}')`)).toBe("false");
    await expect.poll(() => bridge.output).toContain("TLS_NAME_MISMATCH");
  });

  it("needs a certified name once the node uses net_kernel:allow/1", async () => {
    const billing = await startNode(BILLING, forHost);
    const node = fromGuide("tls", "@10.0.0.15").replace(/\$\{.*\}/, "4391");
    await billing.eval(`ok = net_kernel:allow(['${node}', '${BILLING}'])`);

    const nameless = await startBridge();
    await expect.poll(() => nameless.output).toContain("HANDSHAKE_NOT_ALLOWED");
    await startBridge({}, { node, listen: { host: "127.0.0.1" }, epmd: { register: false } });
    await bridgesOf(billing).toBe(`['${node}']`);
  });

  it("accepts the certificate that pods share only with server_name, and those nodes reach each other", async () => {
    const option = `${fromGuide("tls", "server_name_indication")}, `;
    const billing = await startNode(BILLING, forPods, option);
    await startNode("other@127.0.0.1", forPods, option);
    // As the guide says, OTP 25 ignores that option.
    if (billing.release > 25) expect(await billing.eval("net_adm:ping('other@127.0.0.1')")).toBe("pong");

    const strict = await startBridge();
    await expect.poll(() => strict.output).toContain("TLS_NAME_MISMATCH");
    expect(await billing.eval("nodes(hidden)")).toBe("[]");
    await startBridge({ server_name: "billing" });
    await bridgesOf(billing).toContain("isthmus_billing_");
  });
});
