// The libraries refuse a misspelt option that would protect something, instead of running without it.

import { setTimeout as sleep } from "node:timers/promises";
import { checkOptions, startBridge } from "@isthmus/bridge";
import { connect } from "@isthmus/client";
import { startNode, startPg } from "@isthmus/core";
import { tlsClientOptions } from "@isthmus/dist-handshake";
import { listNames, register, startEpmdServer, staticResolver } from "@isthmus/epmd-client";
import { connectNodes, disconnectNodes, discoverNodes, epmd, startTopology } from "@isthmus/strategies";
import { natsDialer, startWebSocketListener, TrunkAcceptor, webSocket } from "@isthmus/trunk";
import { silentLogger } from "@isthmus/wire";
import { describe, expect, it } from "vitest";
import { STARTER } from "../../../test/support/guides.ts";
import { NODE_SHAPE } from "../../core/src/node/option-shapes.ts";
import { parseConfig } from "../src/config/config.ts";
import { LEASES, POOL, RUN, WEB } from "./config/complete-files.ts";

const node = (more) => startNode({ name: "a@127.0.0.1", cookie: "c", epmd: false, listen: false, ...more });
const acceptor = () => new TrunkAcceptor({ site: "south" });
const link = { peer: "north", secret: "s".repeat(16), onSession: () => undefined };

it.each([
  ["Write tls instead", () => node({ TLS: {} })],
  ["Write allow instead", () => node({ alow: () => false })],
  ["allow must be a function", () => node({ allow: ["shop1@h"] })],
  ["Write host instead", () => node({ listen: { hosts: "127.0.0.1" } })],
  ["Write checkNames instead", () => node({ tls: { dial: {}, accept: {}, check_names: true } })],
  ["checkNames must be one of", () => node({ tls: { dial: {}, accept: {}, checkNames: "true" } })],
  ["Write tls instead", () => connect("a@127.0.0.1", { cookie: "c", tsl: {} })],
  [
    "Write minVersion instead",
    () => connect("a@127.0.0.1", { cookie: "c", tls: { min_version: "TLSv1.3" } }),
  ],
  ["Write addresses instead", () => startEpmdServer({ port: 0, address: "127.0.0.1" })],
  ["addresses must be an array", () => startEpmdServer({ port: 0, addresses: "127.0.0.1" })],
  ["Write tls instead", () => startWebSocketListener({ acceptor: acceptor(), host: "127.0.0.1", tsl: {} })],
  ["Write site instead", async () => webSocket({ url: "wss://127.0.0.1/trunk", tls: { sites: "north" } })],
  ["handshakeMs", async () => new TrunkAcceptor({ site: "south", handshakeMs: 0 })],
  ["Write certificate instead", async () => acceptor().accept({ ...link, certificates: true })],
])("%s (%#)", async (message, start) => {
  await expect(start()).rejects.toMatchObject({
    code: expect.stringMatching(/OPTIONS?_INVALID$/),
    message: expect.stringContaining(message),
  });
});

it.each([RUN.replace("${LEASE}", LEASES[0]), POOL, WEB, STARTER])(
  "the bridge knows every key of what a file loads as (%#)",
  async (text) => {
    const env = { SHOP_HOSTS: "10.0.0.1", BILLING_HOSTS: "10.0.1.1" };
    const config = await parseConfig(text, { file: "isthmus.yaml", env, withoutSecrets: true });
    expect(checkOptions(config).filter(({ message }) => message.startsWith("is not"))).toEqual([]);
  },
);

describe("the libraries count null and false as left out", () => {
  const others = ["name", "cookie", "tls", "replaces", "allow"];
  const keysOf = (shape) => Object.keys(shape.keys).filter((key) => !others.includes(key));

  it.each([null, false])("in the options of a node and a client: %s", async (empty) => {
    const all = (shape) => Object.fromEntries(keysOf(shape).map((key) => [key, empty]));
    await using server = await node({
      ...all(NODE_SHAPE),
      epmd: false,
      listen: { host: "127.0.0.1", port: empty },
      limits: all(NODE_SHAPE.keys.limits),
      processes: all(NODE_SHAPE.keys.processes),
    });
    server.serve("echo", { call: (request) => request });

    const options = { timeoutMs: empty, signal: empty };
    await using client = await connect(server.name, {
      ...options,
      ...Object.fromEntries(["name", "profile", "balance", "logger"].map((key) => [key, empty])),
      cookie: "c",
      resolver: staticResolver({ [server.name]: { port: server.port } }),
    });
    expect(await client.server("echo", options).call(7)).toBe(7);
    expect(await client.node.call({ name: "echo", node: server.name }, 7, options)).toBe(7);
  });

  it.each([null, false, "", Number.NaN])("in core's limits of a call or a receive: %o", async (empty) => {
    await using server = await node({ listen: false });
    server.serve("echo", { call: (request) => sleep(20, request) });

    const limits = { timeoutMs: empty, signal: empty };
    const process = server.spawn();
    const received = process.receive(limits);
    expect(await server.call("echo", 7, limits)).toBe(7);
    server.send(process.pid, 7);
    expect(await received).toBe(7);
  });

  it.each(["", Number.NaN])("but the client refuses a timeout of %o", async (timeoutMs) => {
    await using server = await node({ listen: { host: "127.0.0.1" } });
    const resolver = staticResolver({ [server.name]: { port: server.port } });
    await using client = await connect(server.name, { cookie: "c", resolver });

    const call = async () => await client.server("echo", { timeoutMs }).call(7);
    await expect(call()).rejects.toMatchObject({ code: "OPTION_INVALID" });
  });

  it.each([null, false])("in the options of epmd's server and client: %s", async (empty) => {
    const emptied = (keys) => Object.fromEntries(keys.split(" ").map((key) => [key, empty]));
    const options = emptied("addresses maxNames packetTimeoutMs onForeignNode seconds clock");
    await using server = await startEpmdServer({ ...options, port: 0 });
    expect(server.addresses).toContain("127.0.0.1");

    const { port } = server;
    await using _ = await register({ ...emptied("signal clock"), name: "a", port: 5000, epmd: { port } });
    const { nodes } = await listNames({ ...emptied("host signal clock maxReplyBytes"), port });
    expect(nodes).toEqual([{ name: "a", port: 5000 }]);
  });

  it.each([null, false])("in the options for running a strategy: %s", async (empty) => {
    await using server = await node({ listen: { host: "127.0.0.1" } });
    const resolver = staticResolver({ [server.name]: { port: server.port } });
    await using own = await node({ name: "b@127.0.0.1", resolver });
    const options = { clock: empty, signal: empty, maxDials: empty, guard: empty, logger: silentLogger };
    const listed = () => epmd({ hosts: [server.name] });

    const found = await discoverNodes(listed(), { ...options, self: own.name });
    expect(await connectNodes(found, { ...options, node: own })).toEqual([]);
    expect(await disconnectNodes([server.name], { ...options, node: own })).toEqual([]);
    await using _ = startTopology({ ...options, name: "shop", strategy: listed(), node: own });
    await expect.poll(() => own.nodes()).toHaveLength(1);
  });

  it.each([null, 0, "", Number.NaN])("so that verify: %o keeps TLS verifying", (verify) => {
    expect(() => tlsClientOptions({ verify }, "a@h")).toThrow("ca is missing");
  });

  it.each([null, false])("except for the CAs that a trunk's listener demands: %s", async (ca) => {
    await expect(
      startWebSocketListener({ acceptor: acceptor(), host: "127.0.0.1", tls: { cert: "a", key: "b", ca } }),
    ).rejects.toThrow("tls.ca is empty");
  });
});

it.each([null, false, "", 0])("tls: %j does not turn encryption off", async (tls) => {
  await using running = await node();
  const shop = { node: "bridge@127.0.0.1", cookie: "c", epmd: false, listen: false, tls };
  const starts = [
    () => node({ tls }),
    async () => running.configure({ tls }),
    () => startBridge({ clusters: { shop }, routes: [] }),
    () => connect("a@127.0.0.1", { cookie: "c", tls }),
    () => startWebSocketListener({ acceptor: acceptor(), host: "127.0.0.1", tls }),
    async () => natsDialer({ servers: "127.0.0.1", site: "north", peer: "south", tls }),
  ];
  for (const start of starts) await expect(start()).rejects.toThrow("tls is empty");
});

it.each([null, false, "", 0])("%j does not remove a check", async (empty) => {
  await using running = await node();
  await expect(node({ replaces: empty })).rejects.toThrow("replaces is empty");
  expect(() => startPg(running, { hides: empty })).toThrow("hides is empty");
});

it.each([null, false, "", 0])("allow: %j does not admit every peer", async (allow) => {
  await using running = await node({ allow: () => false });
  await expect(node({ allow })).rejects.toThrow("allow is empty");
  expect(() => running.configure({ allow })).toThrow("allow is empty");
});

it.each([null, "", 0])("listen: %j does not listen on all addresses", async (listen) => {
  const shop = { node: "bridge@127.0.0.1", cookie: "c", epmd: false, listen };
  await expect(node({ listen })).rejects.toThrow("listen is empty");
  await expect(startBridge({ clusters: { shop }, routes: [] })).rejects.toThrow("listen is empty");
});

it("a restriction counts although a proxy does not list it", async () => {
  const own = { name: "a@127.0.0.1", cookie: "c", epmd: false, listen: { host: "127.0.0.1" } };
  const defaults = { allow: () => false, logger: silentLogger };
  await using server = await startNode(new Proxy(own, { get: (_, key) => own[key] ?? defaults[key] }));

  const resolver = staticResolver({ [server.name]: { port: server.port } });
  await using peer = await node({ name: "b@127.0.0.1", resolver, logger: silentLogger });
  await expect(peer.connect(server.name)).rejects.toMatchObject({ code: "HANDSHAKE_NOT_ALLOWED" });
});

it("a proxy may throw for the options that it lacks, but not for one that it has", async () => {
  const own = { name: "a@127.0.0.1", cookie: "c", epmd: false, listen: false };
  const get = (_, key) => {
    if (key in own) return own[key];
    throw new Error(`${key} is not set`);
  };
  await using running = await startNode(new Proxy(own, { get }));
  expect(String(running.name)).toBe(own.name);

  const has = (_, key) => key in own || key === "allow";
  await expect(startNode(new Proxy(own, { get, has }))).rejects.toThrow("allow is not set");
});

it.each([null, false])("%s does not remove the check of a server's site", (site) => {
  expect(() => webSocket({ url: "wss://127.0.0.1/trunk", tls: { site } })).toThrow("tls.site is empty");
});

it.each([false, "", 0])("admit: %j does not admit everybody", (empty) => {
  expect(() => acceptor().accept({ ...link, admit: empty })).toThrow("admit must be a function");
  expect(() => new TrunkAcceptor({ site: "south", decoy: empty })).toThrow("decoy must be a function");
});

it("admit: null still leaves the option out", async () => {
  const accepting = new TrunkAcceptor({ site: "south", decoy: null });
  accepting.accept({ ...link, admit: null });
  expect(accepting.links).toHaveLength(1);
  await accepting.close();
});

it.each([null, false])("%s does not remove a link's secret", (empty) => {
  expect(() => acceptor().accept({ ...link, secret: empty, certificate: true })).toThrow("secret is empty");
});

it("a replaced cookie does not return when a node is configured again", async () => {
  await using server = await node({ cookie: "old", listen: { host: "127.0.0.1" }, logger: silentLogger });
  server.configure({ cookie: "new" });
  server.configure({ limits: {} });

  const resolver = staticResolver({ [server.name]: { port: server.port } });
  await using peer = await node({ name: "b@127.0.0.1", cookie: "new", resolver });
  await peer.connect(server.name);
});

it("a node calls allow as a method, and ignores later changes of its options", async () => {
  class Options {
    name = "a@127.0.0.1";
    cookie = "c";
    epmd = false;
    listen = { host: "127.0.0.1" };
    logger = silentLogger;
    #allowed = ["b@127.0.0.1"];
    allow(peer) {
      return this.#allowed.includes(peer);
    }
  }
  const options = new Options();
  await using server = await startNode(options);
  options.allow = () => true;

  const resolver = staticResolver({ [server.name]: { port: server.port } });
  await using allowed = await node({ name: "b@127.0.0.1", resolver });
  await using stranger = await node({ name: "c@127.0.0.1", resolver, logger: silentLogger });
  await allowed.connect(server.name);
  await expect(stranger.connect(server.name)).rejects.toMatchObject({ code: "HANDSHAKE_NOT_ALLOWED" });
});
