// Identifies the machine that the bridge runs on, for the node names that it makes up.
import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { interfaceAddresses } from "@isthmus/wire/internal";

export interface Machine {
  readonly hostname: string;
  /** Differs between machines with equal host names. It is confidential, so show only a hash of it. */
  readonly id: string;
}

/** A container often has no machine ID. The kernel's boot ID then tells its host from other hosts. */
const ID_FILES = ["/etc/machine-id", "/proc/sys/kernel/random/boot_id"];
const NO_MAC_ADDRESS = "00:00:00:00:00:00";

let machine: Machine | undefined;

/** The machine is read only once, so that a reload does not rename the bridge after a network change. */
export function thisMachine(): Machine {
  machine ??= { hostname: hostname(), id: JSON.stringify([ID_FILES.map(read).find(Boolean), macAddress()]) };
  return machine;
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8").trim();
  } catch {
    return "";
  }
}

/**
 * Clones of one image can share a machine ID, but not a MAC address. Only the first interface counts, because
 * those of containers and VPNs come and go.
 */
function macAddress(): string | undefined {
  return interfaceAddresses().find(({ mac }) => mac !== NO_MAC_ADDRESS)?.mac;
}
