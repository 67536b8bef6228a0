// The promise: a command that ends by itself succeeds only when it has finished its work, and otherwise names
// the cause.
import { createSocket } from "node:dgram";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { acceptingRisks } from "../../../../test/support/accepted-risks.ts";
import { type Beam, startBeam } from "../../../../test/support/beam.ts";
import { type Epmd, freePort, startEpmd } from "../../../../test/support/epmd.ts";
import { startRiskyBridge } from "../../../../test/support/risky-bridges.ts";
import { heartbeatKey, sealHeartbeat } from "../../../strategies/src/authenticated-gossip/packet.ts";
import { encodeHeartbeat } from "../../../strategies/src/gossip/packet.ts";
import { answerTo, NameServer } from "../../../strategies/test/dns/name-server.ts";
import { isthmus } from "./support/isthmus.ts";

const NODES = ["shop@localhost", "web@localhost"];
const LONG = { tags: ["long"] };
const folder = mkdtempSync(join(tmpdir(), "isthmus-verdicts-"));
const missing = join(folder, "missing");
let epmd: Epmd;
let beams: Beam[] = [];
let closed: string;
let files = 0;

beforeAll(async () => {
  epmd = await startEpmd();
  closed = String(await freePort());
  beams = await Promise.all(
    NODES.map((name) => startBeam({ name, cookie: "biscuit", epmdPort: epmd.port, shortNames: true })),
  );
});
afterAll(async () => {
  await Promise.all(beams.map((beam) => beam.stop()));
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function run(...args: string[]) {
  const env = { ERL_EPMD_PORT: String(epmd.port), ISTHMUS_COOKIE: "biscuit" };
  const { status, stdout, stderr } = await isthmus(args, env);
  return { status, text: stdout + stderr };
}

async function expectFailure(args: string[], cause: string): Promise<void> {
  const { status, text } = await run(...args);
  expect(text).toContain(cause);
  expect(text).not.toMatch(/^\s+at /m);
  expect(status).not.toBe(0);
}

function write(content: object): string {
  const file = join(folder, `${files++}.yaml`);
  writeFileSync(file, acceptingRisks(JSON.stringify(content)), { mode: 0o600 });
  return file;
}

const bridgeFile = (discovery: object, more: object = {}) =>
  write({
    clusters: {
      shop: { node: "to_billing@localhost", cookie: "biscuit", discovery, ...more },
      billing: { node: "to_shop@localhost", cookie: "another" },
    },
  });
const formFile = (topology: object, node: object = {}) =>
  write({ node: { name: NODES[0], cookie: "biscuit", ...node }, topologies: { shop: topology } });

/** The options of a gossip on loopback, to which each of the nodes sends a heartbeat in turn. */
function gossipOf(...nodes: string[]) {
  return heartbeatsOf("gossip", encodeHeartbeat, nodes);
}

async function heartbeatsOf(strategy: string, encode: (node: string) => Buffer, nodes: string[]) {
  const port = await freePort();
  const socket = createSocket("udp4");
  let turn = 0;
  const beat = () => socket.send(encode(nodes[turn++ % nodes.length]), port, "127.0.0.1");
  const timer = nodes.length > 0 ? setInterval(beat, 50) : undefined;
  onTestFinished(() => {
    clearInterval(timer);
    socket.close();
  });
  const config = { port, if_addr: "127.0.0.1", multicast_addr: "127.0.0.1", broadcast_only: true };
  return { strategy, config: { ...config, heartbeat_interval: nodes.length > 0 ? 1000 : 10 } };
}

describe("check --connect", () => {
  it("takes the key of authenticated gossip from the cookie, as a dry run does", LONG, async () => {
    const seal = (node: string) => sealHeartbeat({ node, time: Date.now() }, heartbeatKey("biscuit"));
    const topology = await heartbeatsOf("authenticated-gossip", seal, NODES);
    expect(await run("check", "--connect", bridgeFile(topology))).toMatchObject({ status: 0 });
    expect((await run("form", "--dry-run", formFile(topology))).text).toContain(`would connect  ${NODES[1]}`);
  });

  it("hears every node of a gossip, and says what it has verified", async () => {
    const old = "isthmus_shop_gateway_4390_0123abcd@localhost";
    const { status, text } = await run("check", "--connect", bridgeFile(await gossipOf(old, ...NODES)));

    expect(text).toContain("The check has connected to 2 nodes of shop, and to no node of billing.");
    expect(status).toBe(0);
  });

  it("fails if it hears nobody", async () => {
    await expectFailure(["check", "--connect", bridgeFile(await gossipOf())], "No node sent a heartbeat");
  });

  it("only warns of a silent gossip if another source has nodes", async () => {
    const listed = { strategy: "epmd", config: { hosts: NODES } };
    const file = bridgeFile({ topologies: { listed, silent: await gossipOf() } });
    const { status, text } = await run("check", "--connect", file);

    expect(text).toMatch(/warning: shop: topology silent has found no node.*heartbeat_interval/);
    expect(status).toBe(0);
  });

  it("warns of a cluster that has scaled to zero, and fails only if a route leads there", async () => {
    const nobody = { strategy: "epmd", config: { hosts: [] } };
    const route = { function: "lists:sum/1", nodes: "*" };
    const file = (from: string, to: string) =>
      write({
        clusters: {
          batch: { node: "to_shop@localhost", cookie: "another", discovery: nobody },
          shop: { node: "to_batch@localhost", cookie: "biscuit", discovery: { hosts: NODES } },
        },
        routes: [{ from, to, ...route }],
      });

    const { status, text } = await run("check", "--connect", file("batch", "shop"));
    expect(text).toContain("warning: batch: topology discovery has found no node");
    expect(text).toContain("The check has connected to no node of batch");
    expect(status).toBe(0);

    await expectFailure(["check", "--connect", file("shop", "batch")], "matches no node of batch");
  });

  it("says that a listed node is another bridge", async () => {
    const cluster = (node: string) => ({
      node,
      cookie: "biscuit",
      listen: { host: "127.0.0.1", port: 0 },
      epmd: { host: "127.0.0.1", port: epmd.port },
    });
    const inner = await startRiskyBridge({
      clusters: { a: cluster("a@localhost"), b: cluster("b@localhost") },
      routes: [],
    });
    onTestFinished(() => inner.close());

    const { text } = await run("check", "--connect", bridgeFile({ hosts: ["a@localhost"] }));
    expect(text).toContain("shop: a@localhost: is another bridge");
  });

  it("accepts a cluster of clients in which it hears nobody", LONG, async () => {
    expect(await run("check", "--connect", bridgeFile(await gossipOf(), { clients: true }))).toMatchObject({
      status: 0,
    });
  });

  it("fails if the only name of the discovery does not exist", LONG, async () => {
    const dns = await NameServer.start((query) => [answerTo(query, { flags: 3 })]);
    onTestFinished(() => dns.stop());
    const config = { query: "shpo.test", node_basename: "shop", servers: [`127.0.0.1:${dns.address.port}`] };

    await expectFailure(["check", "--connect", bridgeFile({ strategy: "dns-poll", config })], "shpo.test");
  });

  it("fails for a file with which form would make the node dial itself", LONG, async () => {
    const listing = (...hosts: string[]) => formFile({ strategy: "epmd", config: { hosts } });

    await expectFailure(["check", "--connect", listing("shop@127.0.0.1")], `leads to ${NODES[0]} itself`);
    expect(await run("check", "--connect", listing(...NODES))).toMatchObject({ status: 0 });
  });

  it("does not take a neighbour for the node itself if the node finds it through epmd", LONG, async () => {
    const port = Number(await beams[0].eval('element(2, erl_epmd:port_please("shop", "localhost"))'));
    const file = formFile({ strategy: "epmd", config: { hosts: NODES } }, { port });

    expect(await run("check", "--connect", file)).toMatchObject({ status: 0 });
  });

  it("fails if a node without epmd would reach its own port under another name", LONG, async () => {
    const port = await freePort();
    const name = "alone@localhost";
    const args = ["-erl_epmd_port", String(port)];
    const beam = await startBeam({
      name,
      cookie: "biscuit",
      epmdPort: Number(closed),
      shortNames: true,
      args,
    });
    onTestFinished(() => beam.stop());
    const file = formFile({ strategy: "epmd", config: { hosts: NODES } }, { name, port });

    await expectFailure(["check", "--connect", file], `${NODES[1]} leads to ${name} itself`);
  });
});

describe("without its file, its discovery or its peer", () => {
  const elsewhere = { strategy: "epmd", config: { hosts: ["gone@localhost"] } };
  const url = () => `http://127.0.0.1:${closed}`;

  it("types names the missing folder", async () => {
    writeFileSync(join(folder, "a.beam"), "");
    await expectFailure(["types", join(folder, "a.beam"), "--lib", missing], `Cannot use ${missing}`);
  });

  it.each<[string, () => string[] | Promise<string[]>, string]>([
    ["check", () => ["check", missing], missing],
    [
      "check --connect",
      () => ["check", "--connect", bridgeFile({ hosts: ["gone@localhost"] })],
      'no node "gone"',
    ],
    ["form --dry-run", () => ["form", "--dry-run", missing], missing],
    [
      "form --dry-run",
      async () => ["form", "--dry-run", formFile(await gossipOf())],
      "No node sent a heartbeat",
    ],
    [
      "form --dry-run",
      () => ["form", "--dry-run", formFile(elsewhere, { epmd: { port: Number(closed) } })],
      "node.port",
    ],
    [
      "form --once",
      () => ["form", "--once", "--timeout", "1", formFile(elsewhere, { name: "no@localhost" })],
      "cannot be reached",
    ],
    ["status", () => ["status", "--url", url()], "STATUS_UNREACHABLE"],
    ["status --live", () => ["status", "--live", "--url", url()], "STATUS_UNREACHABLE"],
    ["names", () => ["names", "--epmd-port", closed], "EPMD_UNREACHABLE"],
    ["ping", () => ["ping", "gone@localhost"], 'no node "gone"'],
    ["call", () => ["call", NODES[0], "orders", "1", "--epmd-port", closed], "--port"],
    ["conform", () => ["conform", "gone@localhost"], 'no node "gone"'],
    ["init", () => ["init", NODES[0], "gone@localhost"], 'no node "gone"'],
    ["init", () => ["init", ...NODES, "--tls-ca", missing], "--tls-ca"],
    ["types", () => ["types", missing], missing],
    ["types --node", () => ["types", "lists", "--node", NODES[0], "--epmd-port", closed], "EPMD_UNREACHABLE"],
    ["convert", () => ["convert", missing], missing],
    ["convert --node", () => ["convert", "--node", NODES[0], "--port", closed], "ECONNREFUSED"],
  ])("%s fails and names the cause (%#)", LONG, async (_, args, cause) => {
    await expectFailure(await args(), cause);
  });
});

it("init says why its file would not start beyond one machine", LONG, async () => {
  const node = await startBeam({ name: "far@10.0.0.9", cookie: "biscuit", epmdPort: epmd.port });
  onTestFinished(() => node.stop());
  const { text } = await run("init", NODES[0], node.node, "--host", "127.0.0.1");
  expect(text).toMatch(
    /^# Not ready to start: clusters\.far\.cookie is also the cookie of shop.*shared_cookie/m,
  );
});

it(
  "init writes the flags by which it has reached the nodes into a file that passes the check",
  LONG,
  async () => {
    const flags = ["--host", "127.0.0.1", "--epmd-port", String(epmd.port)];
    const { stdout } = await isthmus(["init", ...NODES, ...flags], { ISTHMUS_COOKIE: "biscuit" });
    writeFileSync(join(folder, "init.yaml"), stdout);

    const checked = await isthmus(["check", "--connect", join(folder, "init.yaml")], {
      ISTHMUS_COOKIE: "biscuit",
    });
    expect(checked.stdout + checked.stderr).toContain(
      "has connected to 1 node of shop, and to 1 node of web.",
    );
  },
);
