// Nodes whose TLS settings are narrower than OTP's defaults.
import nodeTls from "node:tls";
import { connectTls, runInitiator } from "@isthmus/dist-handshake";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { type Certificate, Certificates } from "../../../test/support/certificates.ts";
import { needsOtp, type Otp, requireOtp } from "../../../test/support/peers.ts";
import { Beam, Epmd, installedOtps, tcp } from "./support/beam.ts";
import { hidden, OurNode } from "./support/our-node.ts";

const COOKIE = "monster";
const PATIENT = { timeoutMs: 60_000 };
const NODE = "m@localhost";

const made = new Certificates();
afterAll(() => made.remove());
const ca = made.authority("authority");
const good = made.certificate("good", ca, "DNS:localhost");
const tls = { cert: good.cert, key: good.key, ca: ca.cert };

async function startNode(otp: Otp, { certFile, keyFile }: Certificate, settings: string) {
  const side = `[{certfile, "${certFile}"}, {keyfile, "${keyFile}"}, {cacertfile, "${ca.certFile}"}, {verify, verify_peer}, ${settings}]`;
  const optfile = made.file("ssl_dist.conf", `[{server, ${side}}, {client, ${side}}].\n`);
  const epmd = await Epmd.start();
  onTestFinished(() => epmd.stop());
  const args = ["-proto_dist", "inet_tls", "-ssl_dist_optfile", optfile, "-kernel", "net_setuptime", "60"];
  const beam = await Beam.start({ otp, epmd, name: NODE, cookie: COOKIE, args });
  onTestFinished(() => beam.stop());
  return { epmd, beam };
}

async function dial(epmd: Epmd) {
  const socket = await tcp(await epmd.lookup("m"));
  onTestFinished(() => void socket.destroy());
  const secure = await connectTls(socket, tls, NODE, PATIENT);
  onTestFinished(() => void secure.destroy());
  const local = hidden("dialer@localhost", [COOKIE]);
  return runInitiator(secure, { local, peer: NODE, lengthBytes: 4, ...PATIENT });
}

async function expectBothDirections(otp: Otp, settings: string): Promise<void> {
  const { epmd, beam } = await startNode(otp, good, settings);
  expect((await dial(epmd)).outcome).toMatchObject({ peer: NODE });

  const ours = await OurNode.start(epmd, hidden("us@localhost", [COOKIE]), { tls, ...PATIENT });
  onTestFinished(() => ours.stop());
  expect(await beam.eval("net_kernel:connect_node('us@localhost').")).toBe("true");
}

it.for(["mlkem1024", "secp256r1mlkem768", "brainpoolP384r1tls13", "ffdhe4096"])(
  "a node of OTP 29 that allows only the group %s connects in both directions",
  async (group, context) => {
    needsOtp(context, 29);
    await expectBothDirections(requireOtp(29), `{versions, ['tlsv1.3']}, {supported_groups, [${group}]}`);
  },
);

it("dials a node that allows only a costly group, but does not accept that group", async (context) => {
  needsOtp(context, 29);
  const settings = "{versions, ['tlsv1.3']}, {supported_groups, [ffdhe8192]}";
  const { epmd, beam } = await startNode(requireOtp(29), good, settings);
  expect((await dial(epmd)).outcome).toMatchObject({ peer: NODE });

  const ours = await OurNode.start(epmd, hidden("us@localhost", [COOKIE]), { tls, ...PATIENT });
  onTestFinished(() => ours.stop());
  expect(await beam.eval("net_kernel:connect_node('us@localhost').")).toBe("false");
});

it("keeps to the groups that the program has chosen after it imported the package", async () => {
  const { epmd } = await startNode(
    requireOtp(27),
    good,
    "{versions, ['tlsv1.3']}, {supported_groups, [x25519]}",
  );
  expect((await dial(epmd)).outcome).toMatchObject({ peer: NODE });

  nodeTls.DEFAULT_ECDH_CURVE = "P-384";
  onTestFinished(() => {
    nodeTls.DEFAULT_ECDH_CURVE = "auto";
  });
  await expect(dial(epmd)).rejects.toMatchObject({ code: "TLS_NEGOTIATION_FAILED" });
});

it.each(installedOtps().flatMap((otp) => ["tlsv1.2", "tlsv1.3"].map((version) => ({ otp, version }))))(
  "OTP $otp.release ignores the groups that it does not know, with $version",
  ({ otp, version }) => expectBothDirections(otp, `{versions, ['${version}']}`),
);

it("the error for a certificate that is signed with SHA-1 names the signature", async () => {
  const old = made.certificate("old", ca, "DNS:localhost", 2, { digest: "sha1" });
  const { epmd } = await startNode(installedOtps().at(-1)!, old, "{versions, ['tlsv1.3', 'tlsv1.2']}");
  await expect(dial(epmd)).rejects.toThrow(/signed with SHA-1|sign with SHA-256/);
});
