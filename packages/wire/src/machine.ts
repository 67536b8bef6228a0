// Questions about the machine for which Node.js throws in a sandbox or a bare container.

import { homedir, type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/**
 * The user's home folder. A user without `HOME` and without an entry in `/etc/passwd` gets `/nonexistent`, as
 * Debian's system accounts do, so a file there is simply missing.
 */
export function homeFolder(env: Readonly<Record<string, string | undefined>> = {}): string {
  try {
    return env["HOME"] || homedir();
  } catch {
    return "/nonexistent";
  }
}

/** The addresses of all network interfaces. There are none if a sandbox denies netlink sockets. */
export function interfaceAddresses(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((one) => one ?? []);
  } catch {
    return [];
  }
}
