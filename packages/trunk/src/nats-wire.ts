import type { IsthmusError } from "@isthmus/wire";
import { trunkError } from "./errors.ts";
import { type NatsConnection, natsDenied } from "./nats-client.ts";
import type { LinkSubjects } from "./nats-subjects.ts";
import { CONNECTION_ID_BYTES } from "./protocol.ts";
import type { Wire, WireEvents } from "./wire.ts";

export interface NatsWireOptions {
  readonly connection: NatsConnection;
  /** Distinguishes this connection from earlier connections of the same link. */
  readonly id: Buffer;
  readonly subjects: LinkSubjects;
  /** Whether we are the dialing side, which sends its first message to `subjects.hello`. */
  readonly dials: boolean;
  /** Called once when the connection closes. The last messages that we sent may still be in flight. */
  readonly onClosed: () => void;
}

/**
 * A {@link Wire} over NATS subjects. NATS keeps messages in order, but may lose some. Every message starts
 * with the connection ID, and a message with nothing after the ID closes the connection.
 */
export class NatsWire implements Wire {
  readonly description: string;
  readonly certificateNames = undefined;
  events: WireEvents | undefined;
  /**
   * The error with which the connection failed. It is stored because a failure can happen during opening,
   * before `events` is set.
   */
  failure: IsthmusError | undefined;
  readonly #options: NatsWireOptions;
  #subject: string;
  #closed = false;

  constructor(options: NatsWireOptions) {
    const { connection, subjects, dials } = options;
    this.#options = options;
    this.#subject = dials ? subjects.hello : subjects.outgoing;
    this.description = `nats ${connection.info?.host ?? "?"}:${connection.info?.port ?? "?"}`;
  }

  send(message: Buffer): void {
    if (this.#closed) return;
    this.#publish(message);
    this.#subject = this.#options.subjects.outgoing;
  }

  /** Handles a message on the link's subject. Messages of the link's other connections are ignored. */
  receive(bytes: Uint8Array): void {
    const { id } = this.#options;
    if (this.#closed || !id.equals(bytes.subarray(0, CONNECTION_ID_BYTES))) return;
    // Copy the data, because the client may reuse its buffer.
    const message = Buffer.from(bytes.subarray(CONNECTION_ID_BYTES));
    if (message.length > 0) this.events?.message(message);
    else this.fail(trunkError("TRUNK_BROKEN", "The remote site closed the connection over NATS."));
  }

  /**
   * Called when the server denies publishing to `subject`. If this connection uses that subject, the
   * connection fails.
   */
  denied(subject: string): void {
    const { hello, outgoing } = this.#options.subjects;
    if (subject === hello || subject === outgoing) this.fail(natsDenied("publish", subject));
  }

  /** Closes the wire and reports the reason. */
  fail(reason: IsthmusError): void {
    const { events } = this;
    this.failure ??= reason;
    this.close();
    events?.closed(reason);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.events = undefined;
    this.#publish(Buffer.alloc(0));
    this.#options.onClosed();
  }

  #publish(message: Buffer): void {
    const { connection, id } = this.#options;
    // If the NATS connection has ended, the dialer or listener that owns it will close this wire.
    if (connection.isClosed() || connection.isDraining()) return;
    connection.publish(this.#subject, Buffer.concat([id, message]));
  }
}

/** Creates the error for a trunk connection whose underlying NATS connection has ended. */
export function natsClosed(cause: unknown): IsthmusError {
  const why = Error.isError(cause) ? `: ${cause.message}` : "";
  return trunkError(
    "TRUNK_BROKEN",
    `The connection to NATS ended${why}.`,
    Error.isError(cause) ? { cause } : {},
  );
}
