import type { IsthmusError } from "@isthmus/wire";

/**
 * A single connection between two sites, over a WebSocket or NATS subjects. It delivers messages in order,
 * but may lose messages. The session notices a loss when the next message arrives.
 */
export interface Wire {
  /** The peer's address, for the log. */
  readonly description: string;
  /**
   * The names in the peer's certificate, as verified by the transport. Undefined if there is no verified
   * certificate.
   */
  readonly certificateNames: readonly string[] | undefined;
  /**
   * Whether `send` copies the message. If so, the caller can reuse the buffer once the peer has received the
   * message.
   * @default false
   */
  readonly copies?: boolean;
  /** How many bytes have arrived, including those of an incomplete message, if the transport knows. */
  readonly bytesRead?: number | undefined;
  /**
   * The callbacks for this connection. Set them in the same turn of the event loop in which the connection is
   * created.
   */
  events: WireEvents | undefined;
  /** Sends a message. Do not change the buffer afterwards. Does nothing once the connection is closed. */
  send(message: Buffer): void;
  /** Sends pending messages and then closes, without emitting an event. It is safe to call more than once. */
  close(): void;
}

/** The callbacks through which a {@link Wire} reports incoming messages and the end of the connection. */
export interface WireEvents {
  /** Called with each message that arrives. The wire does not reuse the buffer. */
  message(message: Buffer): void;
  /** The connection ended without a call to `close`. This is the last event. */
  closed(reason: IsthmusError): void;
}
