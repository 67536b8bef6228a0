import type { IsthmusError } from "@isthmus/wire";

/**
 * One connection between two sites that carries messages: a WebSocket, or NATS subjects. It keeps their order. When it loses
 * one, the session notices with the next.
 */
export interface Wire {
  /** The peer's address, for the log. */
  readonly description: string;
  /** Names in the peer's certificate, which the carrier has verified; undefined without one. */
  readonly certificateNames: readonly string[] | undefined;
  /** Whether the peer gets a copy of each message: its memory can then be used again once it has arrived. @default false */
  readonly copies?: boolean;
  /** Must be set in the turn in which the wire is made. */
  events: WireEvents | undefined;
  /** Sends a message, whose data must not change afterwards. Does nothing once the wire is closed. */
  send(message: Buffer): void;
  /** Sends what waits, then closes, without an event. Any number of times. */
  close(): void;
}

/** Events of a wire. */
export interface WireEvents {
  /** The bytes may be kept. */
  message(message: Buffer): void;
  /** It ended by itself. Called once at most; nothing comes after it. */
  closed(reason: IsthmusError): void;
}
