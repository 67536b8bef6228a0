// The guard against pipelined requests uses a private hook of Node.js. CI runs this file on every supported
// version.
import { once } from "node:events";
import { createServer, IncomingMessage } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { onlyRequest } from "../src/strangers.ts";

const REQUESTS = 50;

/** Sends all requests in one write. A server that answers only the first may still have parsed them all. */
async function countParsed(Request: typeof IncomingMessage, request: string): Promise<number> {
  let parsed = 0;
  class Counted extends Request {
    readonly number = ++parsed;
  }
  const server = createServer({ IncomingMessage: Counted }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  server.on("request", (_request, response) => response.end());
  server.on("upgrade", (_request, socket) => socket.resume().end());
  await once(server, "listening");

  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  await once(client.resume().end(request.repeat(REQUESTS)), "close");
  return parsed;
}

it.each([
  ["no body", "GET / HTTP/1.1\r\nHost: a\r\n\r\n"],
  ["a body", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\na"],
  ["a chunked body", "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"],
])("only the first of many pipelined requests with %s is parsed", async (_, request) => {
  expect(await countParsed(IncomingMessage, request)).toBeGreaterThan(1);
  expect(await countParsed(onlyRequest(IncomingMessage), request)).toBe(1);
});
