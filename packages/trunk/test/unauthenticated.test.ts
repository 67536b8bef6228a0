import { once } from "node:events";
import { get } from "node:http";
import { get as getOverTls } from "node:https";
import { connect, type Socket } from "node:net";
import { expect, it } from "vitest";
import { ending, startNorth, startSouth, WebSocket } from "../../../test/support/sites.ts";
import { makeCertificates } from "../../../test/support/trunk-certificates.ts";

it.each(["ws", "wss"])(
  "idle connections block neither sites nor health checks (%s)",
  { tags: ["long"] },
  async (scheme) => {
    const [own] = scheme === "wss" ? makeCertificates("127.0.0.1") : [];
    const south = await startSouth({}, own === undefined ? {} : { tls: { cert: own.cert, key: own.key } });
    const { port } = south.listener;
    const url = `${scheme}://127.0.0.1:${port}/trunk`;
    const way = { url, ...(own === undefined ? {} : { tls: { ca: own.ca } }) };
    const first = startNorth(way);
    await first.ledger.up();

    const webSockets = Array.from({ length: 100 }, () =>
      ending(new WebSocket(url, ["isthmus-trunk"], { rejectUnauthorized: false }), (one) => one.terminate()),
    );
    for (const webSocket of webSockets) webSocket.on("error", () => undefined);
    const closed = (): number =>
      webSockets.filter(({ readyState }) => readyState === WebSocket.CLOSED).length;
    await expect.poll(closed).toBeGreaterThanOrEqual(36);
    const idle = Array.from(
      { length: 1000 },
      (): Socket => ending(connect(port, "127.0.0.1"), (one) => one.destroy()),
    );
    for (const socket of idle) socket.on("error", () => undefined).resume();
    await expect.poll(() => idle.filter((socket) => socket.closed).length).toBeGreaterThanOrEqual(744);

    const health = await new Promise((resolve, reject) => {
      const request = scheme === "ws" ? get : getOverTls;
      request(`${url.replace(/^ws/, "http")}/health`, { rejectUnauthorized: false }, (response) => {
        response.resume();
        resolve(response.statusCode);
      }).once("error", reject);
    });
    expect(health).toBe(200);
    // The existing link is unaffected, and a restarted bridge can reconnect.
    expect(first.ledger.events).toEqual(["up"]);
    first.link.close();
    const again = startNorth(way);
    await again.ledger.up();
  },
);

it("answers only one request per connection, however many have arrived", async () => {
  const { listener } = await startSouth();
  const socket = ending(connect(listener.port, "127.0.0.1"), (one) => one.destroy());
  const request = (path: string) => `GET ${path} HTTP/1.1\r\nHost: south\r\n\r\n`;
  socket.write(request("/trunk/health") + request("/").repeat(1000));
  let answers = "";
  for await (const some of socket) answers += some;
  expect(answers.match(/HTTP\/1\.1 \d+/g)).toEqual(["HTTP/1.1 200"]);
});

const UPGRADE = [
  "GET /trunk HTTP/1.1",
  "Connection: Upgrade",
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  `Sec-WebSocket-Key: ${Buffer.alloc(16).toString("base64")}`,
  "Sec-WebSocket-Protocol: isthmus-trunk",
].join("\r\n");

it.each([
  ["another path", "POST / HTTP/1.1", "404"],
  ["the health check", "GET /trunk/health HTTP/1.1", "200"],
  // The body of an upgrade counts as the start of the new protocol.
  ["a WebSocket", UPGRADE, "101"],
])("answers a request for %s whose body has not arrived", async (_what, start, status) => {
  const { listener } = await startSouth();
  for (const body of ["Content-Length: 100\r\n\r\nx", "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n"]) {
    const socket = ending(connect(listener.port, "127.0.0.1"), (one) => one.destroy());
    socket.write(`${start}\r\nHost: south\r\n${body}`);
    socket.on("error", () => undefined);
    const [answer] = await once(socket, "data");
    expect(String(answer)).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
  }
});

it.each(["ws", "wss"])(
  "closes a WebSocket that sends a lot of data without authenticating (%s)",
  async (scheme) => {
    const [own] = scheme === "wss" ? makeCertificates("127.0.0.1") : [];
    const tls = own === undefined ? {} : { tls: { cert: own.cert, key: own.key } };
    const { listener } = await startSouth({}, tls, { handshakeMs: 1e6 });
    const url = `${scheme}://127.0.0.1:${listener.port}/trunk`;
    const stranger = ending(new WebSocket(url, ["isthmus-trunk"], { rejectUnauthorized: false }), (one) =>
      one.terminate(),
    );
    stranger.on("error", () => undefined);
    await once(stranger, "open");
    for (let i = 0; i < 5000; i++) stranger.pong();
    await once(stranger, "close");
  },
);
