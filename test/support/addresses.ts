// Linux answers on all of 127.0.0.0/8, but macOS only on 127.0.0.1, and many containers have no IPv6. A test
// that needs more asks here.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { peersRequired } from "./peers.ts";

/**
 * Whether a server can listen on each of these addresses. The full check skips nothing, so there the answer
 * is always yes.
 */
export async function canListenOn(...hosts: readonly string[]): Promise<boolean> {
  if (peersRequired) return true;
  try {
    for (const host of hosts) {
      const server = createServer().listen(0, host);
      await once(server, "listening");
      await once(server.close(), "close");
    }
    return true;
  } catch {
    return false;
  }
}

/**
 * Whether a broadcast to this address comes back to this machine. In the full check, the answer is always
 * yes.
 */
export async function canBroadcastTo(address: string): Promise<boolean> {
  if (peersRequired) return true;
  const socket = createSocket("udp4").bind(0);
  try {
    await once(socket, "listening");
    socket.setBroadcast(true);
    socket.send("probe", socket.address().port, address);
    await once(socket, "message", { signal: AbortSignal.timeout(2000) });
    return true;
  } catch {
    return false;
  } finally {
    socket.close();
  }
}
