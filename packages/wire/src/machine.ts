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

/**
 * The folders in which to look for Erlang's own files, such as the cookie. erl.exe ignores `HOME`, and
 * prefers `HOMEDRIVE` and `HOMEPATH` to the user's profile. In a company, they often name a network drive.
 */
export function erlangHomes(
  env: Readonly<Record<string, string | undefined>>,
  home: string = homeFolder(env),
): string[] {
  if (process.platform !== "win32") return [home];
  const { HOMEDRIVE: drive, HOMEPATH: path, USERPROFILE: profile } = env;
  const own = drive && path ? drive + path : profile;
  return !own || own === home ? [home] : [own, home];
}

/** The addresses of all network interfaces. There are none if a sandbox denies netlink sockets. */
export function interfaceAddresses(): NetworkInterfaceInfo[] {
  try {
    return Object.values(networkInterfaces()).flatMap((one) => one ?? []);
  } catch {
    return [];
  }
}
