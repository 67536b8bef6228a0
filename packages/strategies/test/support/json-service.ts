import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import { text } from "node:stream/consumers";
import { onTestFinished } from "vitest";

/** A request as it went over the wire. */
export interface Asked {
  readonly method: string;
  readonly url: string;
  readonly query: Readonly<Record<string, string>>;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A response with a custom status or headers. */
export class Reply {
  readonly parts: readonly [body: unknown, status: number, headers?: Record<string, string>];
  constructor(...parts: Reply["parts"]) {
    this.parts = parts;
  }
}

/**
 * An HTTP service on loopback or a Unix socket, which runs until the test ends. Strings are sent unchanged,
 * and other values as JSON.
 */
export async function jsonService(answer: (asked: Asked) => unknown, socket?: string) {
  const requests: Asked[] = [];
  const server = createServer(async (request, response) => {
    const { method = "", url = "", headers } = request;
    const query = Object.fromEntries(new URL(url, "http://host").searchParams);
    const asked = { method, url, query, headers, body: await text(request) };
    requests.push(asked);
    const given = answer(asked);
    const [body, status, fields] = given instanceof Reply ? given.parts : [given, 200];
    response.writeHead(status, fields).end(typeof body === "string" ? body : JSON.stringify(body));
  }).listen(socket === undefined ? { port: 0, host: "127.0.0.1" } : { path: socket });
  await once(server, "listening");
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { requests, url: `http://127.0.0.1:${(server.address() as { port: number }).port}` };
}
