// The constants and message types of the trunk protocol, which docs/trunk-protocol.md describes.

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
  /** `[kind, code, text]`: the last message on a connection. After READY, it also ends the session. */
  GOODBYE: 5,
} as const;

/**
 * The kinds of frame within a session. A frame consists of its kind (one byte), the sender's position (six
 * bytes), the position that the sender acknowledges (six bytes), and then the data. A first byte of
 * {@link FIRST_ARRAY} or higher starts a MessagePack message instead. Frames of any other unknown kind are
 * ignored.
 */
export const FRAME = {
  DATA: 0,
  /** Asks for an ACK. */
  PING: 1,
  ACK: 2,
} as const;

/** The lowest byte that a MessagePack array can start with. */
export const FIRST_ARRAY = 0x90;
/** The size of a frame header. Headers count toward the position, so the window also limits the number of tiny frames. */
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

/** A session to resume: its id, and the position that this side acknowledges. */
export interface Resumption {
  readonly session: Buffer;
  readonly acknowledged: number;
}

/** The first message that each side sends. */
export interface Hello {
  /**
   * The dialing side lists the versions that it supports, and the accepting side answers with the one it
   * chose.
   */
  readonly versions: readonly TrunkVersion[];
  readonly site: string;
  readonly link: string;
  readonly nonce: Buffer;
  /** Whether proofs of a shared secret are exchanged. Both sides must agree. */
  readonly secret: boolean;
  /** How many unacknowledged bytes may be in flight. The smaller value of the two hellos applies. */
  readonly window: number;
  /** How long a session waits for a new connection, in milliseconds. The shorter value of the two hellos applies. */
  readonly grace: number;
  /** Application data for the remote site. See `LinkOptions.metadata`. */
  readonly metadata: Buffer;
  readonly resume: Resumption | undefined;
}

/** The session parameters negotiated from the two hellos. */
export interface SessionTerms {
  readonly version: TrunkVersion;
  readonly windowBytes: number;
  readonly graceMs: number;
  /** The peer's metadata. */
  readonly metadata: Buffer;
}
