// Plays Elixir's end of a program's channel, on a real Unix socket.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { decode, encode, type Term } from "@isthmus/etf";
import { expect, onTestFinished } from "vitest";

export function frame(id: number, bytes: Uint8Array): Buffer {
  const head = Buffer.alloc(10);
  head.writeUInt32BE(bytes.length + 6);
  head.writeUIntBE(id, 4, 6);
  return Buffer.concat([head, bytes]);
}

/** @param connect makes the program's end */
export async function otherEnd<Program>(connect: (path: string) => Program) {
  // TMPDIR may be too long for the path of a socket.
  const folder = mkdtempSync("/tmp/channel-");
  const path = join(folder, "socket");
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.on("error", () => undefined)));
  await once(server.listen(path), "listening");
  const close = () => {
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(() => {
    close();
    server.close();
    rmSync(folder, { recursive: true });
  });
  const program = connect(path);
  await expect.poll(() => sockets.length, { interval: 1 }).toBe(2);
  const [output, input] = sockets;
  const received: Term[] = [];
  let unread = Buffer.alloc(0);
  input.on("data", (chunk) => {
    unread = Buffer.concat([unread, chunk]);
    while (unread.length >= 4 && unread.length >= 4 + unread.readUInt32BE()) {
      const end = 4 + unread.readUInt32BE();
      received.push(decode(unread.subarray(4, end)));
      unread = unread.subarray(end);
    }
  });
  return {
    program,
    output,
    close,
    send: (id: number, term: Term) => output.write(frame(id, encode(term))),
    async take(count: number): Promise<Term[]> {
      await expect.poll(() => received.length, { interval: 1 }).toBeGreaterThanOrEqual(count);
      return received.splice(0, count);
    },
  };
}
