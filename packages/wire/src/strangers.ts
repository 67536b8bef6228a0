import type { IncomingMessage } from "node:http";
import type { Server, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type Clock, systemClock } from "./clock.ts";
import { runInTurns } from "./turns.ts";

/** Every connection gets at least this long to authenticate, however many other connections arrive. */
const GRACE_MS = 250;

/**
 * Limits the number of unauthenticated connections. If there are more than `max`, the oldest connections are
 * closed, so that idle connections cannot lock out new clients. Every connection gets at least 250 ms to
 * authenticate, because otherwise a flood of connections would interrupt every handshake.
 */
export class Strangers<Connection> {
  readonly #max: number;
  readonly #close: (connection: Connection) => void;
  readonly #clock: Clock;
  /** When each connection arrived, oldest first. */
  readonly #since = new Map<Connection, number>();
  #isWaiting = false;

  /** @param close closes a connection that is over the limit */
  constructor(max: number, close: (connection: Connection) => void, clock: Clock = systemClock) {
    this.#max = max;
    this.#close = close;
    this.#clock = clock;
  }

  /**
   * The fraction of `max` that is in use. It can exceed 1 while new connections are in their grace period.
   */
  get usage(): number {
    return this.#since.size / this.#max;
  }

  /** Adds a connection. If it was already added, its grace period starts again. */
  add(connection: Connection): void {
    this.#since.set(connection, this.#clock.now());
    if (!this.#isWaiting) this.#evictOldest();
  }

  /** Removes a connection that has authenticated or closed. */
  delete(connection: Connection): void {
    this.#since.delete(connection);
  }

  /** Iterates over the connections, oldest first. */
  [Symbol.iterator](): Iterator<Connection> {
    return this.#since.keys();
  }

  #evictOldest(): void {
    this.#isWaiting = false;
    for (const [connection, since] of this.#since) {
      if (this.#since.size <= this.#max) return;
      const left = since + GRACE_MS - this.#clock.now();
      if (left > 0) {
        this.#isWaiting = true;
        this.#clock.after(left, () => this.#evictOldest());
        return;
      }
      this.#since.delete(connection);
      this.#close(connection);
    }
  }
}

/**
 * Limits a server to `max` connections by closing the oldest, as {@link Strangers} does.
 * @returns a function that exempts a connection from the limit, given its socket or the TLS socket on top of
 * it
 */
export function closeOldestFirst(server: Server, max: number): (socket: Socket) => void {
  const strangers = new Strangers<Socket>(max, (socket) => socket.destroy());
  server.on("connection", (socket: Socket) => {
    strangers.add(socket);
    socket.once("close", () => strangers.delete(socket));
  });
  return (exempt) => {
    for (const socket of strangers) if (keyOf(socket) === keyOf(exempt)) strangers.delete(socket);
  };
}

/**
 * Returns a key that is the same for a TLS socket and its underlying TCP socket. Node.js has no public API
 * that links the two.
 */
function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

/**
 * Returns a class that makes an HTTP server parse only the first request of each connection. Pass it as the
 * `IncomingMessage` option of a server that unauthenticated clients can reach. Without it, a client could
 * block the event loop, because Node.js parses all pipelined requests in one go.
 *
 * The class marks every request as an upgrade, and stops the parser after its headers. Bun and Deno still
 * emit `request` instead of `upgrade`.
 */
export function onlyRequest(Request: typeof IncomingMessage): typeof IncomingMessage {
  // Deno throws if a request that is marked as an upgrade is not a real one.
  if ("Deno" in globalThis) return class extends Request {};
  class OnlyRequest extends Request {
    constructor(...args: [socket: Socket]) {
      super(...args);
      stopAfterHeaders(args[0]);
    }
  }
  Object.defineProperty(OnlyRequest.prototype, "upgrade", { get: () => true, set: () => undefined });
  return OnlyRequest;
}

/** Tells Node's HTTP parser that the rest of the connection is not HTTP. */
const STOP_PARSING = 2;

type ParsedSocket = Socket & { parser?: { onIncoming?: (...args: unknown[]) => number } };

/**
 * Node.js 26 goes on parsing after an upgrade, and only the private `parser.onIncoming` can stop it. If a
 * later version removes that hook, `upgrade` listeners may get a plain `Duplex` instead of the socket, so
 * they must accept both.
 */
function stopAfterHeaders(socket: ParsedSocket | undefined): void {
  const parser = socket?.parser;
  if (typeof parser?.onIncoming !== "function") return;
  const { onIncoming } = parser;
  parser.onIncoming = (...args) => {
    onIncoming.apply(parser, args);
    return STOP_PARSING;
  };
}

/**
 * Queues work for an unauthenticated connection. All unauthenticated connections together get a single share
 * of the scheduler's time.
 */
const runUnauthenticated = (run: () => void): void =>
  runInTurns(Strangers, {
    step: () => {
      run();
      return true;
    },
  });

/**
 * Delays a TLS handshake until the client has sent something and the scheduler has time for it, then calls
 * `start`. Each handshake needs an expensive signature, so any client could otherwise keep the CPU busy.
 */
export function takeTurn(socket: Duplex, start: () => void): void {
  socket.once("readable", () => runUnauthenticated(start));
}

/** How many bytes are read from an unauthenticated connection in one turn. */
const PIECE_BYTES = 1024;

/**
 * Makes an unauthenticated socket emit its data in small pieces over several turns of the event loop. A
 * single chunk of 64 KiB could hold ten thousand frames, which would take too long to parse at once. Closes
 * the socket if it sends more than a handshake needs. Call this before adding other listeners, and remove all
 * `readable` listeners once the peer has authenticated.
 */
export function readInTurns(socket: Duplex): void {
  const isUnauthenticated = (): boolean => socket.listenerCount("readable") > 0;
  let left = 16 * PIECE_BYTES;
  let isWaiting = false;
  const wait = (): void => {
    if (!isWaiting) runUnauthenticated(read);
    isWaiting = true;
  };
  const read = (): void => {
    isWaiting = false;
    const size = Math.min(socket.readableLength, PIECE_BYTES);
    left -= size;
    if (left < 0) socket.destroy();
    else if (socket.read(size) !== null && isUnauthenticated()) wait();
  };
  // Discard unread data when the socket closes, because the `ws` package would otherwise parse all the
  // remaining data at once.
  socket.on("readable", wait).once("close", () => isUnauthenticated() && socket.read());
}
