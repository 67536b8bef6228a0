import { type Clock, type IsthmusError, isIsthmusError } from "@isthmus/wire";
import { encodeGoodbye, malformed } from "./codec.ts";
import { trunkError } from "./errors.ts";
import type { Established, Handshake } from "./handshake.ts";
import type { Wire } from "./wire.ts";

/** Receives the outcome of a handshake. Exactly one of the two methods is called, once. */
export interface HandshakeResult {
  /** The callee must set `wire.events` before it returns. */
  established(established: Established): void;
  /** Called after the wire has been closed. */
  failed(reason: IsthmusError): void;
}

/**
 * Runs a handshake over a wire. The peer may already consider the handshake complete and have a session. Sending it a refusal
 * ends that session, while merely closing the connection lets it resume.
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
        const reason = isIsthmusError(error) ? error : malformed("see the cause", error);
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
