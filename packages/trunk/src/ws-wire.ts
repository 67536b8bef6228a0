import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { realTime } from "@isthmus/wire/internal";
import type { WebSocket } from "ws";
import { trunkError } from "./errors.ts";
import { MAX_MESSAGE_BYTES } from "./protocol.ts";
import type { Wire, WireEvents } from "./wire.ts";

/** The options that the client and the server both pass to the npm package `ws`. */
export const WEB_SOCKET_OPTIONS = {
  perMessageDeflate: false,
  maxPayload: MAX_MESSAGE_BYTES,
  // How long a peer may take to answer a close frame before we destroy the socket, in milliseconds.
  closeTimeout: 2_000,
} as const;

/** A WebSocket as a {@link Wire}. */
export class WebSocketWire implements Wire {
  readonly description: string;
  readonly certificateNames: readonly string[] | undefined;
  readonly copies = true;
  events: WireEvents | undefined;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket | undefined;

  /**
   * Takes over an open WebSocket. `socket` is its underlying socket, or undefined if the runtime does not
   * expose it.
   */
  constructor(webSocket: WebSocket, socket: Socket | undefined) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.description = `websocket ${socket?.remoteAddress ?? "?"}:${socket?.remotePort ?? "?"}`;
    this.certificateNames = certificateNames(socket);
    let cause: Error | undefined;
    webSocket.on("message", (data, isBinary) => {
      if (isBinary) this.events?.message(data as Buffer);
      else webSocket.close(1003);
    });
    webSocket.on("error", (error) => {
      cause = error;
    });
    webSocket.on("close", (code) => {
      const why = cause?.message ?? `the WebSocket was closed with code ${code}`;
      this.events?.closed(
        trunkError("TRUNK_BROKEN", `The connection ended: ${why}.`, cause === undefined ? {} : { cause }),
      );
    });
  }

  get bytesRead(): number | undefined {
    return this.#socket?.bytesRead;
  }

  send(message: Buffer): void {
    if (this.#webSocket.readyState !== this.#webSocket.OPEN) return;
    const socket = this.#socket;
    // A frame of the maximum size is usually followed by more frames. Writing them together wakes the peer
    // only once.
    if (message.length === MAX_MESSAGE_BYTES && socket?.writableCorked === 0) {
      socket.cork();
      realTime.nextTick(() => socket.uncork());
    }
    this.#webSocket.send(message);
  }

  close(): void {
    this.events = undefined;
    this.#webSocket.close(1000);
  }
}

/**
 * Returns the common name and the alternative names in the peer's certificate, or undefined if there is no
 * verified certificate.
 */
function certificateNames(socket: Socket | undefined): readonly string[] | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined;
  const { subject, subjectaltname } = socket.getPeerCertificate();
  const common = subject?.CN;
  return [...[common ?? []].flat(), ...alternativeNames(subjectaltname)];
}

/** Parses `DNS:a, DNS:b`. Quoted names are skipped, because they contain a comma and cannot be site names. */
export function alternativeNames(text: string | undefined): string[] {
  return (text ?? "")
    .split(", ")
    .filter((entry) => entry.startsWith("DNS:"))
    .map((entry) => entry.slice("DNS:".length));
}
