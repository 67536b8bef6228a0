import type { Socket } from "node:net";
import { type Clock, isIsthmusError, systemClock } from "@isthmus/wire";
import { limitAdvice } from "@isthmus/wire/internal";
import { epmdEnvironment } from "./environment.ts";
import { epmdError } from "./errors.ts";
import { connectToHost } from "./host-lookup.ts";
import { checkInteger, type EpmdNodeInfo } from "./names.ts";
import type { EpmdNames } from "./replies.ts";
import { namesFormat, port2Format, type ReplyFormat, ReplyReader } from "./reply-reader.ts";
import { encodeNamesRequest, encodePort2Request } from "./requests.ts";

/** Where an epmd listens. */
export interface EpmdAddress {
  /** Default "127.0.0.1". */
  readonly host?: string;
  /** Default `ERL_EPMD_PORT`, else 4369. */
  readonly port?: number;
  /** 4 or 6 to resolve a host name to that kind of address only. */
  readonly family?: 4 | 6;
}

/** Where to send a request, and its limits. */
export interface EpmdRequestOptions extends EpmdAddress {
  /** Time limit in milliseconds for the whole request, connecting included. Default 5000. */
  readonly timeoutMs?: number;
  /** Aborts the request with `EPMD_ABORTED`. */
  readonly signal?: AbortSignal;
  /** The maximum size of a reply, in bytes. Default 1 MiB. */
  readonly maxReplyBytes?: number;
  readonly clock?: Clock;
}

export const DEFAULT_TIMEOUT_MS = 5000;

/** A reply, and its connection, which is still open and has no listeners. */
export interface Exchanged<T> {
  readonly reply: T;
  readonly socket: Socket;
}

/**
 * Connects, sends one request and waits for its reply. The caller owns the socket; after an error it is closed.
 * @throws IsthmusError `EPMD_UNREACHABLE`, `EPMD_TIMEOUT`, `EPMD_ABORTED`, `EPMD_NO_REPLY`, `EPMD_REPLY_MALFORMED`,
 * `EPMD_REPLY_TOO_LARGE`, `EPMD_OPTIONS_INVALID`
 */
export async function exchange<T>(
  request: Buffer,
  format: ReplyFormat<T>,
  options: EpmdRequestOptions,
): Promise<Exchanged<T>> {
  const host = options.host ?? "127.0.0.1";
  const port = checkInteger("port", options.port ?? epmdEnvironment().port, 1, 65535);
  const timeoutMs = options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
  const { signal, clock = systemClock } = options;
  const where = epmdAt(host, port);
  const context = { host, port };
  const aborted = () =>
    epmdError("EPMD_ABORTED", `The request to ${where} was aborted.`, { cause: signal?.reason, context });
  if (signal?.aborted) throw aborted();

  const reader = new ReplyReader(format, options.maxReplyBytes);
  return await new Promise<Exchanged<T>>((resolve, reject) => {
    const socket = connectToHost({
      host,
      port,
      noDelay: true,
      ...(options.family === undefined ? {} : { family: options.family }),
    });
    let connected = false;
    const settle = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", onAbort);
      socket.off("connect", onConnect).off("data", onData).off("end", onEnd).off("error", onError);
    };
    const fail = (error: unknown): void => {
      settle();
      discard(socket);
      reject(error);
    };
    /** Completes the exchange when `read` returns the reply or throws. */
    const advance = (read: () => { readonly reply: T } | undefined): void => {
      try {
        const complete = read();
        if (complete === undefined) return;
        if (reader.trailing > 0) throw tooMuch(where, reader.trailing, context);
        settle();
        resolve({ reply: complete.reply, socket });
      } catch (error) {
        fail(error);
      }
    };
    const onAbort = (): void => fail(aborted());
    const onConnect = (): void => {
      connected = true;
      socket.write(request);
    };
    const onData = (chunk: Buffer): void => advance(() => reader.push(chunk));
    const onEnd = (): void => advance(() => reader.end());
    const onError = (error: Error): void => fail(networkError(error, where, connected, context));
    const timer = clock.after(timeoutMs, () => fail(tooLate(where, timeoutMs, context)));
    signal?.addEventListener("abort", onAbort, { once: true });
    socket.on("connect", onConnect).on("data", onData).on("end", onEnd).on("error", onError);
  });
}

/** `epmd at 10.0.0.5:4369`, for error messages. */
export function epmdAt(host: string, port: number): string {
  return `epmd at ${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Closes a connection and ignores its errors. */
export function discard(socket: Socket): void {
  socket.on("error", () => undefined).destroy();
}

const START =
  "Start the node there with a name, as `elixir --name shop1@127.0.0.1`, which also starts epmd. Or run `epmd -daemon`, or check host and port.";

type Context = Readonly<Record<string, unknown>>;

/**
 * A network error means that epmd is unreachable if it happens while connecting, and that there was no reply
 * if it happens later.
 */
function networkError(cause: Error, where: string, connected: boolean, context: Context): Error {
  if (isIsthmusError(cause)) return cause;
  const reason = (cause as NodeJS.ErrnoException).code ?? cause.message;
  if (reason === "ENOTFOUND" || reason === "EAI_AGAIN")
    return epmdError(
      "EPMD_UNREACHABLE",
      `The host name of ${where} was not found (${reason}). Check its spelling, and the name resolution of this machine.`,
      { cause, context },
    );
  return connected
    ? epmdError(
        "EPMD_NO_REPLY",
        `The connection to ${where} was lost before an answer came (${reason}). Check that this port is epmd's.`,
        { cause, context },
      )
    : epmdError("EPMD_UNREACHABLE", `No connection to ${where} (${reason}). ${limitAdvice(cause) ?? START}`, {
        cause,
        context,
      });
}

function tooLate(where: string, timeoutMs: number, context: Context): Error {
  return epmdError(
    "EPMD_TIMEOUT",
    `${where} did not answer within ${timeoutMs} ms. Check that host and the network.`,
    { context: { ...context, timeoutMs } },
  );
}

function tooMuch(where: string, bytes: number, context: Context): Error {
  return epmdError(
    "EPMD_REPLY_MALFORMED",
    `${where} sent ${bytes} bytes after its answer. Check that this port is epmd's.`,
    { context: { ...context, bytes } },
  );
}

/**
 * PORT2: asks epmd for the node `name`, the part before `@`. `undefined` when no such node is registered.
 * @throws IsthmusError `EPMD_NAME_INVALID`, `EPMD_UNREACHABLE`, `EPMD_TIMEOUT`, `EPMD_ABORTED`, `EPMD_NO_REPLY`,
 * `EPMD_REPLY_MALFORMED`
 */
export async function lookupPort(
  name: string,
  options: EpmdRequestOptions = {},
): Promise<EpmdNodeInfo | undefined> {
  return await ask(encodePort2Request(name), port2Format, options);
}

/**
 * NAMES: all registered nodes, the newest first.
 * @throws IsthmusError as {@link lookupPort}, and `EPMD_REPLY_TOO_LARGE`
 */
export async function listNames(options: EpmdRequestOptions = {}): Promise<EpmdNames> {
  return await ask(encodeNamesRequest(), namesFormat, options);
}

async function ask<T>(request: Buffer, format: ReplyFormat<T>, options: EpmdRequestOptions): Promise<T> {
  const { reply, socket } = await exchange(request, format, options);
  discard(socket);
  return reply;
}
