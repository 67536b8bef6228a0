// The benchmarks use this too, so it must not import vitest.
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";
import { availableParallelism } from "node:os";

/** Tests spend much of their time waiting for sockets, timers and peers, so two cores carry three workers. */
export const TEST_WORKERS = Math.max(3, availableParallelism() - 1);

/** The kernel gives none of these ports to a socket that asks for any port, and neither does Nomad. */
const UNASSIGNED_PORTS = { first: 11_000, end: 20_000 };
let untriedPorts: number[] = [];

/** A TCP port of 127.0.0.1 that was free a moment ago, and that no node or connection gets by chance. */
export async function freePort(): Promise<number> {
  for (;;) {
    if (untriedPorts.length === 0) untriedPorts = portsOfThisWorker();
    const port = untriedPorts.splice(randomInt(untriedPorts.length), 1)[0]!;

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

/** Each worker has ports of its own, because a test may listen on its port long after it has chosen it. */
function portsOfThisWorker(): number[] {
  const worker = Number(process.env["VITEST_POOL_ID"] ?? 0) % TEST_WORKERS;
  const count = Math.floor((UNASSIGNED_PORTS.end - UNASSIGNED_PORTS.first) / TEST_WORKERS);
  return Array.from({ length: count }, (_, i) => UNASSIGNED_PORTS.first + worker * count + i);
}
