import type { IsthmusError } from "@isthmus/wire";

/**
 * One connection between two sites, over a WebSocket or NATS subjects. It delivers messages in order. It may lose some, which
 * the session notices when the next one arrives.
 */
export interface Wire {
  /** The peer's address, for the log. */
  readonly description: string;
  /**
   * The names in the peer's certificate, as verified by the transport. Undefined if there is no verified
   * certificate.
   */
  readonly certificateNames: readonly string[] | undefined;
  /** Whether sending copies the message, so that its buffer can be reused once the peer has it. @default false */
  readonly copies?: boolean;
  /** Must be set in the same event loop turn in which the wire is created. */
  events: WireEvents | undefined;
  /** Sends a message, whose data must not change afterwards. Does nothing once the wire is closed. */
  send(message: Buffer): void;
  /** Sends pending messages and then closes, without emitting an event. It is safe to call more than once. */
  close(): void;
}

/** The callbacks through which a wire reports to its user. */
export interface WireEvents {
  /** Called with each message that arrives. The wire does not reuse the buffer. */
  message(message: Buffer): void;
  /** The connection ended without a call to `close`. This is the last event. */
  closed(reason: IsthmusError): void;
}
