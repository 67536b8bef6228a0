// The benchmarks use this too, so it must not import vitest.
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

/** The kernel gives none of these ports to a socket that asks for any port, and neither does Nomad. */
const UNASSIGNED_PORTS = { first: 11_000, end: 20_000 };
const triedPorts = new Set<number>();

/** A TCP port of 127.0.0.1 that was free a moment ago, and that no node or connection gets by chance. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(UNASSIGNED_PORTS.first, UNASSIGNED_PORTS.end);
    if (triedPorts.has(port)) continue;
    triedPorts.add(port);

    const server = createServer().listen(port, "127.0.0.1");
    try {
      await once(server, "listening");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") continue;
      throw error;
    }
    server.close();
    await once(server, "close");
    return port;
  }
}
