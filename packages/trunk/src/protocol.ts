// The constants and message types of the trunk protocol, which docs/contributing/trunk-protocol.md describes.

/**
 * A protocol version. Different major versions are incompatible, and a higher minor version only adds
 * features.
 */
export type TrunkVersion = readonly [major: number, minor: number];

/** The versions that this implementation speaks, best first. */
export const TRUNK_VERSIONS: readonly TrunkVersion[] = [[2, 0]];

/** The WebSocket subprotocol that both sides must name. */
export const SUBPROTOCOL = "isthmus-trunk";

/**
 * The kinds of message that start and end a connection. Each message is a MessagePack array whose first
 * element is its kind. A later minor version may append fields, and unknown fields are ignored.
 */
export const KIND = {
  /** `[kind, map]`: introduces the site and says what it supports. */
  HELLO: 1,
  /** `[kind, proof]`: proves that the dialing side knows the secret. */
  PROOF: 2,
  /**
   * `[kind, session, resumed, acknowledged, proof]`: names the session, and proves that the accepting side
   * knows the secret.
   */
  WELCOME: 3,
  /** `[kind]`: the dialing side has accepted the session. */
  READY: 4,
  /**
   * `[kind, code, text]`: the last message on a connection. If it is sent after READY, it also ends the
   * session.
   */
  GOODBYE: 5,
} as const;

/**
 * The kinds of frame within a session. A frame starts with its kind (one byte), its position in the sender's
 * stream (six bytes), and the position up to which the sender has read the opposite stream (six bytes). The
 * data follows. If the first byte is {@link FIRST_ARRAY} or higher, the message is MessagePack and not a
 * frame. Frames of an unknown kind are ignored.
 */
export const FRAME = {
  DATA: 0,
  /** Asks for an ACK. */
  PING: 1,
  ACK: 2,
} as const;

/** The lowest byte that a MessagePack array can start with. */
export const FIRST_ARRAY = 0x90;
/**
 * The size of a frame header. Headers count toward the flow control window, which limits how many tiny frames
 * can be in flight.
 */
export const HEADER_BYTES = 13;
/** The maximum payload of one frame. */
export const CHUNK_BYTES: number = 64 * 1024;
/** The maximum size of any message. */
export const MAX_MESSAGE_BYTES: number = HEADER_BYTES + CHUNK_BYTES;
/** The length of the connection ID with which each message over NATS starts. */
export const CONNECTION_ID_BYTES = 12;
/** The maximum size of a message from a peer that has not authenticated yet. */
export const MAX_HANDSHAKE_BYTES = 4 * 1024;
/** The smallest window that a site may announce. */
export const MIN_WINDOW_BYTES: number = 2 * CHUNK_BYTES;
/** The length of a nonce or a proof. */
export const NONCE_BYTES = 32;
/** The length of a session ID. */
export const SESSION_BYTES = 16;
/** The maximum length of a site or link name, in UTF-8 bytes. */
export const MAX_NAME_BYTES = 255;
/** The maximum size of a link's metadata. */
export const MAX_METADATA_BYTES = 1024;

/** Identifies a session to resume, and says how much of the peer's data this side has read. */
export interface Resumption {
  readonly session: Buffer;
  readonly acknowledged: number;
}

/** The first message that each side sends. */
export interface Hello {
  /**
   * The dialing side lists the versions that it supports, and the accepting side answers with the version
   * that it chose.
   */
  readonly versions: readonly TrunkVersion[];
  readonly site: string;
  readonly link: string;
  readonly nonce: Buffer;
  /** Whether proofs of a shared secret are exchanged. Both sides must agree. */
  readonly secret: boolean;
  /**
   * How many unacknowledged bytes may be in flight. If the two sites announce different values, the smaller
   * applies.
   */
  readonly window: number;
  /**
   * How long a session waits for a new connection, in milliseconds. If the two sites announce different
   * values, the shorter applies.
   */
  readonly grace: number;
  /** Application data for the remote site. See `LinkOptions.metadata`. */
  readonly metadata: Buffer;
  readonly resume: Resumption | undefined;
  /** Present only if the dialing side asks to end a session that is in use. See `SessionRequest.replace`. */
  readonly replace?: true;
}

/** The session parameters that were negotiated from the two HELLO messages. */
export interface SessionTerms {
  readonly version: TrunkVersion;
  readonly windowBytes: number;
  readonly graceMs: number;
  /** The peer's metadata. */
  readonly metadata: Buffer;
}
