import { atom } from "@isthmus/etf";
import { realTime } from "@isthmus/wire/internal";
import type { Connection } from "../net/connection.ts";
import type { RemoteCalls } from "./erpc.ts";

/**
 * The `erts` versions that first contain a bug fix, one for each major version. `[14, 2]` means version 14.2.
 */
type Fix = readonly (readonly number[])[];

/**
 * The first versions that can safely receive a fragmented message for an inactive alias, OTP 25.3.2.8 and
 * 26.2.
 */
const ALIASES: Fix = [
  [13, 2, 2, 5],
  [14, 2],
];
/** The first version that can safely receive a fragmented priority message, OTP 29.0.6. */
export const PRIORITIES: Fix = [[17, 0, 6]];

/**
 * Finds out whether a BEAM can safely receive fragmented messages for aliases (see
 * `SignalWriter.fragmentsAliases` and `SignalWriter.fragmentsPriorities`). The handshake does not reveal the
 * peer's version, so we ask the peer the first time that a large message is sent unfragmented.
 */
export function learnRelease(connection: Connection, calls: RemoteCalls): void {
  const { signals, peer } = connection;
  if (!connection.isBeam) return;
  signals.onWholeMessage = () => {
    // Wait until the current signal has been written.
    realTime.queueMicrotask(() => {
      calls
        .call(peer, "erlang", "system_info", [atom("version")])
        .then((version) => {
          const text = String.fromCharCode(...(version as number[]));
          signals.fragmentsAliases ||= hasFix(text);
          signals.fragmentsPriorities = hasFix(text, PRIORITIES);
        })
        // The peer may answer anything. Without a version, messages stay unfragmented, which is safe with
        // every release.
        .catch(() => undefined);
    });
  };
}

/** Whether this version of `erts` includes `fix`. */
export function hasFix(version: string, fix = ALIASES): boolean {
  const parts = version.split(".").map(Number);
  const first = fix.find(([major]) => major === parts[0]);
  if (first === undefined) return (parts[0] as number) > (fix.at(-1)?.[0] as number);
  const at = first.findIndex((part, index) => part !== (parts[index] ?? 0));
  return at < 0 || (parts[at] ?? 0) > (first[at] as number);
}
