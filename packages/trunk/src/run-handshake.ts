import { type Clock, type IsthmusError, isIsthmusError } from "@isthmus/wire";
import { encodeGoodbye, malformed } from "./codec.ts";
import { trunkError } from "./errors.ts";
import type { Established, Handshake } from "./handshake.ts";
import type { Wire } from "./wire.ts";

/** Receives the outcome of a handshake. Exactly one of the two methods is called, once. */
export interface HandshakeResult {
  /** Called when the handshake has succeeded. This method must set `wire.events` before it returns. */
  established(established: Established): void;
  /** Called when the handshake has failed. The wire is already closed. */
  failed(reason: IsthmusError): void;
}

/**
 * Runs a handshake over a connection. After a timeout or a lost message, it closes the connection without
 * sending GOODBYE. The peer may already have completed the handshake, and a GOODBYE would end the peer's
 * session, which can otherwise be resumed.
 * @returns a function that aborts the handshake, after which `result` is not called
 */
export function runHandshake(
  wire: Wire,
  handshake: Handshake,
  clock: Clock,
  timeoutMs: number,
  result: HandshakeResult,
): (reason?: IsthmusError) => void {
  let over = false;
  const stop = (): void => {
    over = true;
    timer.cancel();
    wire.events = undefined;
  };
  const fail = (reason: IsthmusError, notify: boolean): void => {
    if (over) return;
    stop();
    if (notify) wire.send(encodeGoodbye(reason));
    wire.close();
    result.failed(reason);
  };
  const timer = clock.after(timeoutMs, () =>
    fail(
      trunkError("TRUNK_UNREACHABLE", `The handshake did not finish within ${timeoutMs} ms.`, {
        context: { timeoutMs },
      }),
      false,
    ),
  );
  wire.events = {
    message(message) {
      try {
        const answer = handshake.receive(message);
        if (answer !== undefined) wire.send(answer);
      } catch (error) {
        const reason = isIsthmusError(error)
          ? error
          : malformed("its data caused an unexpected error (see `cause`)", error);
        fail(reason, reason.code !== "TRUNK_GAP");
        return;
      }
      if (handshake.established === undefined || over) return;
      stop();
      result.established(handshake.established);
    },
    closed: (reason) => fail(reason, false),
  };
  if (handshake.first !== undefined) wire.send(handshake.first);
  return (reason) => {
    if (over) return;
    stop();
    if (reason !== undefined) wire.send(encodeGoodbye(reason));
    wire.close();
  };
}
