import { createServer, Socket, type SocketConstructorOpts } from "node:net";
import type { Duplex } from "node:stream";
import { connectToHost } from "@isthmus/epmd-client/internal";
import { isIsthmusError, type Logger } from "@isthmus/wire";
import { detached, isNodeJs, limitAdvice, warnOfLimits } from "@isthmus/wire/internal";
import { coreError } from "../errors.ts";

/** Address for an outgoing connection. */
export interface DialTarget {
  readonly host: string;
  readonly port: number;
  /** The node's name, which is used only in error messages. */
  readonly node: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Opens a TCP connection. @throws IsthmusError `NO_CONNECTION` with the system's error as cause */
export async function openSocket(target: DialTarget): Promise<Socket> {
  const { host, port, node, timeoutMs, signal } = target;
  const dialing = new AbortController();
  const onAbort = (): void => dialing.abort(signal.reason);
  const timer = setTimeout(() => dialing.abort(new Error(`no connection within ${timeoutMs} ms`)), timeoutMs);
  signal.addEventListener("abort", onAbort);
  if (signal.aborted) onAbort();

  try {
    return await connectToHost({ host, port, keepAlive: true, timeoutMs, signal: dialing.signal });
  } catch (error) {
    const cause: unknown = dialing.signal.aborted ? dialing.signal.reason : error;
    if (isIsthmusError(cause)) throw cause;

    throw coreError(
      "NO_CONNECTION",
      `${node} cannot be reached at ${host}:${port}. ${limitAdvice(cause) ?? "Check that the node is running, and that the port is open."}`,
      { cause, context: { node, host, port } },
    );
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", onAbort);
  }
}

/** Where to listen. */
export interface ListenTarget {
  /** The IP address to listen on, or undefined for all addresses. */
  readonly host?: string | undefined;
  /** The port, or 0 for any free port. */
  readonly port: number;
}

/** A server that is accepting distribution connections. */
export interface Listener {
  readonly port: number;
  /** Stops listening. Existing connections stay open. */
  close(): void;
}

/**
 * Listens for distribution connections. Logs a warning if a system limit prevents new connections from being
 * accepted.
 * @throws IsthmusError `LISTEN_FAILED` with the system's error as cause
 */
export function listen(
  target: ListenTarget,
  onSocket: (socket: Socket) => void,
  logger: Logger,
): Promise<Listener> {
  const accept = (socket: Socket): void => {
    socket.on("error", () => undefined); // Ignore errors until the handshake adds its own listener.
    onSocket(socket);
  };
  const server = createServer({ noDelay: true, keepAlive: true, pauseOnConnect: true }, accept);
  return new Promise((resolve, reject) => {
    const onError = (error: Error): void =>
      reject(
        coreError(
          "LISTEN_FAILED",
          `Cannot listen on ${target.host ?? "*"}:${target.port}. ${limitAdvice(error) ?? "Choose another address or port."}`,
          { cause: error, context: { host: target.host, port: target.port } },
        ),
      );
    server.once("error", onError);
    const onListening = (): void => {
      server.removeListener("error", onError);
      warnOfLimits(server, logger);
      const address = server.address();
      resolve({
        port: typeof address === "object" && address !== null ? address.port : target.port,
        close: () => server.close(),
      });
    };
    // Without `exclusive`, the workers of node:cluster and pm2 share one port, and each worker would get
    // connections that are meant for the others.
    detached(() => server.listen({ port: target.port, host: target.host, exclusive: true }, onListening));
  });
}

/**
 * The read buffer that all sockets share. A larger buffer would be no faster, because it would not fit in the
 * CPU cache.
 */
const received = Buffer.allocUnsafeSlow(256 * 1024);

/**
 * Makes a connected socket read into one buffer that all sockets share. By default Node.js allocates 64 KiB
 * for every read, and for large messages those allocations cost more than copying the data. `onread` can only
 * be set when a socket is created, so we move the handle to a new `Socket`.
 * @param receive gets bytes that are valid only during the call
 * @returns the stream to use from now on. `stream` is returned unchanged if it is not plain TCP, if it has
 *   buffered data, or if the runtime is not Node.js.
 */
export function readShared(stream: Duplex, receive: (bytes: Buffer) => boolean): Duplex {
  const old = stream as Duplex & { _handle?: object | null; connecting?: boolean };
  const isPlain = old.constructor === (Socket as unknown) && !old.connecting && isNodeJs();
  if (!isPlain || !old._handle || stream.readableLength + stream.writableLength > 0) return stream;
  const options = {
    handle: old._handle,
    pauseOnCreate: true,
    readable: true,
    writable: true,
    onread: { buffer: received, callback: (bytes: number) => receive(received.subarray(0, bytes)) },
  };
  old._handle = null;
  const socket = new Socket(options as SocketConstructorOpts);
  socket.once("close", () => stream.destroy());
  stream.once("close", () => socket.destroy());
  return socket;
}
