// A node of OTP 29 may allow only key exchange groups that OpenSSL does not offer by default.

// A default import would be undefined under Jest, which compiles this file to CommonJS.
import * as tls from "node:tls";
import { isNodeJs } from "@isthmus/wire/internal";

const FURTHER_GROUPS = [
  "SecP256r1MLKEM768",
  "SecP384r1MLKEM1024",
  "MLKEM768",
  // OTP 29 fails to ask for a missing key share of plain ML-KEM, even from another BEAM. The star sends one
  // at once. That takes 1.5 KB, so we do it only for the size that CNSA 2.0 demands.
  "*MLKEM1024",
  "MLKEM512",
  "brainpoolP256r1tls13",
  "brainpoolP384r1tls13",
  "brainpoolP512r1tls13",
  "ffdhe4096",
];
/** A listener does not accept these, because any stranger could make it compute for many milliseconds. */
const COSTLY_GROUPS = ["ffdhe6144", "ffdhe8192"];

/** A group after the slash is chosen only if the peer has none before it. `?` skips an unknown name. */
const listOf = (groups: readonly string[]): string =>
  `DEFAULT/${groups.map((group) => `?${group}`).join(":")}`;
const GROUPS = { accept: listOf(FURTHER_GROUPS), dial: listOf([...FURTHER_GROUPS, ...COSTLY_GROUPS]) };

let isAccepted: boolean | undefined;

/** Returns the value for `ecdhCurve`, or undefined if the runtime's default should stay. */
export function keyExchangeGroups(role: keyof typeof GROUPS): string | undefined {
  // A program may have set its own groups. An ES import of `node:tls` would not show that later change.
  if (!isNodeJs() || process.getBuiltinModule("node:tls").DEFAULT_ECDH_CURVE !== "auto") return undefined;
  isAccepted ??= acceptsGroups();
  return isAccepted ? GROUPS[role] : undefined;
}

/** A distribution's Node.js may use an OpenSSL before 3.5, which does not understand the list. */
function acceptsGroups(): boolean {
  try {
    tls.createSecureContext({ ecdhCurve: GROUPS.dial });
    return true;
  } catch {
    return false;
  }
}
