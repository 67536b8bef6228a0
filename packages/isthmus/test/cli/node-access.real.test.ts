// `ping`, `call` and `init` against nodes that run without epmd, or with TLS.
import { expect, it, onTestFinished } from "vitest";
import { startBeam } from "../../../../test/support/beam.ts";
import { Certificates } from "../../../../test/support/certificates.ts";
import { freePort, startEpmd } from "../../../../test/support/epmd.ts";
import { isthmus } from "./support/isthmus.ts";

const NODE = "shop1@127.0.0.1";

/** Starts a node on a known port. The commands are pointed at an epmd that does not exist. */
async function startShop(args: string[] = []) {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const port = String(await freePort());
  const ports = ["-kernel", "inet_dist_listen_min", port, "inet_dist_listen_max", port];
  const beam = await startBeam({
    name: NODE,
    cookie: "biscuit",
    epmdPort: epmd.port,
    args: [...ports, ...args],
  });
  onTestFinished(() => beam.stop());
  const env = { ISTHMUS_COOKIE: "biscuit", ERL_EPMD_PORT: String(await freePort()) };
  return { port, run: (...words: string[]) => isthmus(words, env) };
}

it("reaches a node at --port, without epmd", async () => {
  const { port, run } = await startShop();
  expect((await run("ping", NODE)).stderr).toContain("EPMD_UNREACHABLE");
  expect((await run("ping", NODE, "--port", port)).stdout).toContain("answered after");
  const { stdout } = await run("init", `shop=${NODE}`, `other=${NODE}`, "--port", port);
  expect(stdout).toContain(`discovery:\n      port: ${port}\n`);
});

it("pings and calls a node over TLS", async () => {
  const made = new Certificates();
  onTestFinished(() => made.remove());
  const ca = made.authority("authority");
  const { certFile, keyFile } = made.certificate("shop", ca, "DNS:shop.example");
  const side = `[{certfile, "${certFile}"}, {keyfile, "${keyFile}"}, {cacertfile, "${ca.certFile}"}, {verify, verify_peer}, {fail_if_no_peer_cert, true}]`;
  const options = made.file("ssl_dist.conf", `[{server, ${side}}].\n`);
  const { port, run } = await startShop(["-proto_dist", "inet_tls", "-ssl_dist_optfile", options]);
  const tls = ["--port", port, "--tls-ca", ca.certFile, "--tls-cert", certFile, "--tls-key", keyFile];
  const named = [...tls, "--tls-server-name", "shop.example"];
  // A BEAM loads a lot of code for its first TLS connection, which can exceed the handshake timeout on a busy
  // machine.
  await expect.poll(async () => (await run("ping", NODE, ...named)).stdout).toContain("answered after");
  expect((await run("call", NODE, "lists:max([1, 2])", ...named)).stdout).toBe("2\n");
  expect((await run("init", NODE, "billing@127.0.0.1", "--port", port)).stderr).toMatch(
    /Cannot inspect shop1@127.0.0.1. The peer uses TLS.* apply to all nodes/,
  );
  expect(await run("ping", NODE, ...tls)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("TLS_"),
  });
});
