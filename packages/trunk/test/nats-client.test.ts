import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { afterEach, describe, expect, it, vi } from "vitest";
import { makeCertificates, type SiteCertificate } from "../../../test/support/trunk-certificates.ts";
import { connectNats } from "../src/nats-client.ts";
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

it("sends no password to a tls:// server that does not encrypt", async () => {
  const server = await startServer(createServer());
  const address = `tls://me:s3cret@127.0.0.1:${server.port}`;
  await expect(connectNats({ servers: address }, signal)).rejects.toMatchObject({
    code: "TRUNK_UNREACHABLE",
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
