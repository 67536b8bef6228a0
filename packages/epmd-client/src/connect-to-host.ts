// Node.js gives up one address of a host before it tries the next. No timeout suits that, because a short one
// abandons a working address after one lost packet, and a long one spends the caller's time on dead
// addresses. So we keep the earlier attempts running, as RFC 8305 describes.

import type { LookupAddress } from "node:dns";
import { connect, type Socket } from "node:net";
import { nameCauses } from "@isthmus/wire/internal";
import { addressesOf } from "./host-lookup.ts";

/** The head start that RFC 8305 recommends for each attempt. */
const ATTEMPT_DELAY_MS = 250;

/** Where to connect, and for how long. */
export interface HostTarget {
  readonly host: string;
  readonly port: number;
  readonly family?: 4 | 6 | undefined;
  readonly keepAlive?: boolean;
  /** Ends the lookup and the attempts. It has no effect on the connected socket. */
  readonly signal: AbortSignal;
  /** When the caller will abort. Every address is tried before then. */
  readonly timeoutMs: number;
}

/**
 * Connects to the address that answers first. The other attempts are closed before this resolves.
 * @throws the error of the lookup or of the system, or the signal's reason
 */
export async function connectToHost(target: HostTarget): Promise<Socket> {
  const addresses = await addressesOf(target.host, target.signal, target.family);
  target.signal.throwIfAborted();
  return await race(alternateFamilies(addresses), target);
}

/** A whole family is often unreachable, and the other one should not wait for all of its addresses. */
function alternateFamilies(addresses: readonly LookupAddress[]): string[] {
  const preferred = addresses.filter(({ family }) => family === addresses[0]?.family);
  const others = addresses.filter((one) => !preferred.includes(one));
  return addresses.flatMap((_, i) => [preferred[i], others[i]]).flatMap((one) => one?.address ?? []);
}

function race(addresses: readonly string[], target: HostTarget): Promise<Socket> {
  const { port, keepAlive = false, signal, timeoutMs } = target;
  const delayMs = Math.min(ATTEMPT_DELAY_MS, timeoutMs / addresses.length);
  const attempts: Socket[] = [];
  const errors: NodeJS.ErrnoException[] = [];
  let timer: NodeJS.Timeout | undefined;

  return new Promise((resolve, reject) => {
    const endAttempts = (winner?: Socket): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", onAbort);
      for (const socket of attempts) {
        socket.off("error", onError);
        if (socket !== winner) socket.on("error", () => undefined).destroy();
      }
    };
    const fail = (error: unknown): void => {
      endAttempts();
      reject(error);
    };
    const onAbort = (): void => fail(signal.reason);
    const onError = (error: Error): void => {
      errors.push(error);
      if (errors.length === addresses.length) fail(combine(errors));
      else tryNext();
    };

    const tryNext = (): void => {
      clearTimeout(timer);
      const host = addresses[attempts.length];
      if (host === undefined) return;

      const socket = connect({ host, port, noDelay: true, keepAlive }).once("error", onError);
      socket.once("connect", () => {
        endAttempts(socket);
        resolve(socket);
      });
      attempts.push(socket);
      timer = setTimeout(tryNext, delayMs);
    };

    tryNext();
    signal.addEventListener("abort", onAbort);
  });
}

/** The code is that of a refusal if there was one, because that address has at least reached the host. */
function combine(errors: readonly NodeJS.ErrnoException[]): unknown {
  if (errors.length === 1) return errors[0];

  const telling = errors.find(({ code }) => code === "ECONNREFUSED") ?? errors[0];
  return Object.assign(nameCauses(new AggregateError(errors)), { code: telling?.code });
}
