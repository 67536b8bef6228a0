import { once } from "node:events";
import { expect, it, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { useJestTimers } from "../../../test/support/jest-timers.ts";
import { ending } from "../../../test/support/sites.ts";
import { MAX_MESSAGE_BYTES } from "../src/protocol.ts";
import { WebSocketWire } from "../src/ws-wire.ts";

async function connected() {
  const server = ending(new WebSocketServer({ host: "127.0.0.1", port: 0 }), (one) => one.close());
  await once(server, "listening");
  const peer = ending(new WebSocket(`ws://127.0.0.1:${server.address().port}`), (one) => one.terminate());
  const [webSocket, { socket }] = await once(server, "connection");
  return { peer, socket, wire: new WebSocketWire(webSocket, socket) };
}

it("writes a small message at once, and batches full frames with the messages that follow", async () => {
  const { peer, socket, wire } = await connected();
  const received = [];
  peer.on("message", (message) => received.push(message.length));
  const writes = vi.spyOn(socket, "_writev");

  wire.send(Buffer.alloc(1));
  expect(writes).toHaveBeenCalledTimes(1);
  const lengths = [MAX_MESSAGE_BYTES, MAX_MESSAGE_BYTES, 2];
  for (const length of lengths) wire.send(Buffer.alloc(length));
  await expect.poll(() => received).toEqual([1, ...lengths]);
  expect(writes).toHaveBeenCalledTimes(2);

  wire.send(Buffer.alloc(MAX_MESSAGE_BYTES));
  wire.close();
  await once(peer, "close");
  expect(received).toEqual([1, ...lengths, MAX_MESSAGE_BYTES]);
});

it("writes a full frame under Jest's fake timers", async () => {
  const { peer, wire } = await connected();
  useJestTimers();

  wire.send(Buffer.alloc(MAX_MESSAGE_BYTES));
  const [message] = await once(peer, "message");
  expect(message).toHaveLength(MAX_MESSAGE_BYTES);
});
