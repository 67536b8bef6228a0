import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { Certificates } from "../../../test/support/certificates.ts";
import { makeCertificates, type SiteCertificate } from "../../../test/support/trunk-certificates.ts";
import { TrunkAcceptor } from "../src/acceptor.ts";
import { connectNats } from "../src/nats-client.ts";
import { natsDialer } from "../src/nats-dialer.ts";
import { startNatsListener } from "../src/nats-listener.ts";
import { natsTarget } from "../src/nats-target.ts";
import { webSocket } from "../src/ws-client.ts";

const servers: Server[] = [];
afterEach(() => {
  vi.useRealTimers();
  for (const server of servers.splice(0)) server.close();
});

/** A minimal NATS server. It sends INFO, and answers each PING with PONG until `silent` is set. */
async function startServer(server: Server, event = "connection") {
  const seen = { received: "", silent: false, port: 0 };
  server.on(event, (socket: Socket) => {
    socket.on("error", () => {});
    const info = { server_id: "A", version: "2.10.0", proto: 1, headers: true, max_payload: 1 << 20 };
    socket.write(`INFO ${JSON.stringify({ ...info, tls_required: event !== "connection" })}\r\n`);
    socket.on("data", (bytes) => {
      seen.received += bytes;
      if (!seen.silent && /PING\r\n$/.test(String(bytes))) socket.write("PONG\r\n");
    });
  });
  server.on("tlsClientError", () => {});
  servers.push(server.listen(0, "127.0.0.1"));
  await once(server, "listening");
  seen.port = (server.address() as AddressInfo).port;
  return seen;
}

const signal = new AbortController().signal;

it("notices within half a minute that a server is silent", async () => {
  const server = await startServer(createServer());
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const connection = await connectNats({ servers: `nats://127.0.0.1:${server.port}` }, signal);
  server.silent = true;
  await vi.advanceTimersByTimeAsync(30_000);
  await connection.closed();
  expect(connection.isClosed()).toBe(true);
});

it("gives up on a server that hangs soon enough to try the others within the grace time", async () => {
  const hanging = createServer().listen(0, "127.0.0.1");
  servers.push(hanging);
  await once(hanging, "listening");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const outcome = connectNats({ servers: `127.0.0.1:${hanging.address().port}` }, signal).catch(
    ({ code }) => code,
  );
  const [socket] = await once(hanging, "connection");
  await vi.advanceTimersByTimeAsync(4000);
  expect(await outcome).toBe("TRUNK_UNREACHABLE");
  socket.destroy();
});

it("names the option for a private CA, over NATS and over WebSocket", async () => {
  const [{ cert, key }] = makeCertificates("127.0.0.1") as [SiteCertificate];
  const { port } = await startServer(createTlsServer({ cert, key }), "secureConnection");
  const options = { servers: `tls://127.0.0.1:${port}`, tls: { handshakeFirst: true } };
  await expect(connectNats(options, signal)).rejects.toThrow("set nats.tls.ca");
  const open = webSocket({ url: `wss://127.0.0.1:${port}/trunk`, proxy: false });
  await expect(open(signal, "link")).rejects.toThrow("set tls.ca");
});

it("names an expired certificate, over NATS and over WebSocket", async () => {
  const made = new Certificates();
  onTestFinished(() => made.remove());
  const authority = made.authority("authority");
  const expired = made.certificate("server", authority, "IP:127.0.0.1", 0);
  const { port } = await startServer(createTlsServer(expired), "secureConnection");
  const ca = authority.cert;
  const options = { servers: `tls://127.0.0.1:${port}`, tls: { handshakeFirst: true, ca } };
  await expect(connectNats(options, signal)).rejects.toThrow("Renew it");
  const open = webSocket({ url: `wss://127.0.0.1:${port}/trunk`, proxy: false, tls: { ca } });
  await expect(open(signal, "link")).rejects.toThrow("Renew it");
});

it("sends no password to a tls:// server that does not encrypt", async () => {
  const server = await startServer(createServer());
  const address = `tls://me:s3cret@127.0.0.1:${server.port}`;
  await expect(connectNats({ servers: address }, signal)).rejects.toMatchObject({
    code: "TRUNK_UNREACHABLE",
    message: expect.stringMatching(/does not offer TLS.*replace tls:\/\/ with nats:\/\//),
  });
  expect(server.received).toBe("");
});

it("logs in to a server that starts TLS before its greeting", async () => {
  const [{ cert, key, ca }] = makeCertificates("127.0.0.1") as [SiteCertificate];
  const server = await startServer(createTlsServer({ cert, key }), "secureConnection");
  const tls = { ca, handshakeFirst: true };
  const connection = await connectNats(
    { servers: `nats://me:s3%2Fcret@127.0.0.1:${server.port}`, tls },
    signal,
  );
  expect(server.received).toMatch(/"user":"me"/);
  expect(server.received).toMatch(/"pass":"s3\/cret"/);
  await connection.close();
});

describe("a renewed token is used for the next attempt", () => {
  let token: string;
  const login = (port: number) => ({
    servers: `nats://127.0.0.1:${port}`,
    get token() {
      return token;
    },
  });

  it("over WebSocket", async () => {
    const seen: unknown[] = [];
    const gateway = createHttpServer().on("upgrade", ({ headers }, socket) => {
      seen.push(headers.authorization);
      socket.end("HTTP/1.1 401 Unauthorized\r\n\r\n");
    });
    servers.push(gateway.listen(0, "127.0.0.1"));
    await once(gateway, "listening");
    const headers = {
      get authorization() {
        return token;
      },
    };
    const open = webSocket({ url: `ws://127.0.0.1:${gateway.address().port}`, proxy: false, headers });
    for (token of ["first", "second"]) await expect(open(signal, "link")).rejects.toThrow("401");
    expect(seen).toEqual(["first", "second"]);
  });

  it("by the dialer of a NATS trunk", async () => {
    const server = await startServer(createServer());
    const open = natsDialer(Object.assign(login(server.port), { site: "north", peer: "south" }));
    for (token of ["first", "second"]) {
      (await open(signal, "link")).close();
      expect(server.received).toContain(`"auth_token":"${token}"`);
    }
  });

  it("by the listener of a NATS trunk", async () => {
    const tcp = createServer();
    const server = await startServer(tcp);
    const connected = once(tcp, "connection");
    const more = { acceptor: new TrunkAcceptor({ site: "south" }), backoff: { firstMs: 5, maxMs: 5 } };
    token = "first";
    await using _listener = await startNatsListener(Object.assign(login(server.port), more));

    token = "second";
    (await connected)[0].destroy();
    await expect.poll(() => server.received, { timeout: 30_000 }).toContain('"auth_token":"second"');
  });
});

describe("an address", () => {
  it.each([
    ["nats://h:1", {}, { servers: ["h:1"] }],
    ["h:1", { token: "t" }, { servers: ["h:1"], token: "t" }],
    ["nats://t%3A@h", { token: "other" }, { servers: ["h"], token: "t:" }],
    ["nats://u:p@[::1]:1", { user: "other", password: "x" }, { servers: ["[::1]:1"], user: "u", pass: "p" }],
    [["nats://a", "nats://u:p@b", "nats://u:p@a"], {}, { servers: ["a", "b", "a"], user: "u", pass: "p" }],
    [
      ["nats://a", "tls://b"],
      {},
      { servers: ["a", "b"], tls: { checkServerIdentity: expect.any(Function) } },
    ],
  ])("%s counts, whole", (address, options, expected) => {
    expect(natsTarget({ servers: address, ...options })).toEqual(expected);
  });

  it.each([
    "http://h",
    "nats://",
    "nats://a:1,nats://b:1",
    "nats://s3cret%@h",
    ["nats://s3cret@a", "nats://other@b"],
  ])("%s is refused", (address) => {
    expect(() => natsTarget({ servers: address })).toThrow(
      expect.objectContaining({ code: "TRUNK_OPTIONS_INVALID" }),
    );
    expect(() => natsTarget({ servers: address })).not.toThrow("s3cret");
  });
});
