import { atom } from "@isthmus/etf";
import type { Connection } from "../net/connection.ts";
import type { RemoteCalls } from "./erpc.ts";

/** The first version of `erts` with a fix, for each major version that has the fault. */
type Fix = readonly (readonly number[])[];

/** Fragments to an alias that has ended do no harm: OTP 25.3.2.8 and 26.2. */
const ALIASES: Fix = [
  [13, 2, 2, 5],
  [14, 2],
];
/** Fragments of a priority message do no harm: OTP 29.0.6. */
export const PRIORITIES: Fix = [[17, 0, 6]];

/**
 * Asks a BEAM for its version when the first large message was sent to it in one frame, because the handshake does not tell
 * (`SignalWriter.fragmentsAliases`, `SignalWriter.fragmentsPriorities`).
 */
export function learnRelease(connection: Connection, calls: RemoteCalls): void {
  const { signals, peer } = connection;
  if (!connection.isBeam) return;
  signals.onWholeMessage = () => {
    // after the signal that is being written
    queueMicrotask(() => {
      calls
        .call(peer, "erlang", "system_info", [atom("version")])
        .then((version) => {
          const text = String.fromCharCode(...(version as number[]));
          signals.fragmentsAliases ||= isMended(text);
          signals.fragmentsPriorities = isMended(text, PRIORITIES);
        })
        // without a version they stay whole, which every release can receive; the peer may answer anything
        .catch(() => undefined);
    });
  };
}

/** Whether this version of `erts` has a fix. */
export function isMended(version: string, fix = ALIASES): boolean {
  const parts = version.split(".").map(Number);
  const first = fix.find(([major]) => major === parts[0]);
  if (first === undefined) return (parts[0] as number) > (fix.at(-1)?.[0] as number);
  const at = first.findIndex((part, index) => part !== (parts[index] ?? 0));
  return at < 0 || (parts[at] ?? 0) > (first[at] as number);
}
