// Encodes and decodes the MessagePack messages of the handshake. They come from unauthenticated peers, so
// every size is limited and every field is checked.

import type { IsthmusError } from "@isthmus/wire";
import { Decoder, encode } from "@msgpack/msgpack";
import { type TrunkErrorCode, trunkError } from "./errors.ts";
import {
  type Hello,
  KIND,
  MAX_HANDSHAKE_BYTES,
  MAX_METADATA_BYTES,
  MAX_NAME_BYTES,
  NONCE_BYTES,
  SESSION_BYTES,
  type TrunkVersion,
} from "./protocol.ts";

/** The maximum number of elements in an array or a map. HELLO, the largest message, has far fewer keys. */
const MAX_ELEMENTS = 32;

const decoder = new Decoder({
  maxArrayLength: MAX_ELEMENTS,
  maxMapLength: MAX_ELEMENTS,
  maxStrLength: 1024,
  maxBinLength: MAX_METADATA_BYTES,
  maxExtLength: 0,
  // Turn off the decoder's key cache, which would keep any keys that an unauthenticated peer sends.
  keyDecoder: null,
});

/** A decoded message. The first element is its kind, and the remaining fields have not been validated yet. */
export type Message = readonly [kind: number, ...fields: unknown[]];

export function encodeMessage(...message: Message): Buffer {
  const { buffer, byteOffset, length } = encode(message);
  return Buffer.from(buffer, byteOffset, length);
}

/**
 * Decodes a handshake message. Its binary fields are views into `bytes`, not copies.
 * @throws IsthmusError `TRUNK_PROTOCOL`
 */
export function decodeMessage(bytes: Buffer): Message {
  if (bytes.length > MAX_HANDSHAKE_BYTES) throw malformed("a handshake message is too large");
  let message: unknown;
  try {
    message = decoder.decode(bytes);
  } catch (cause) {
    throw malformed("a message is not valid MessagePack, or exceeds a size limit", cause);
  }
  if (Array.isArray(message) && isCount(message[0])) return message as unknown as Message;
  throw malformed("a message is not an array that starts with a message type");
}

/** Reads a field that must be an integer from 0 to 2^53 - 1. @throws IsthmusError `TRUNK_PROTOCOL` */
export function countField(message: Message, index: number): number {
  const value = message[index];
  if (!isCount(value)) throw badField(message, index);
  return value;
}

/** @throws IsthmusError `TRUNK_PROTOCOL` */
export function bytesField(message: Message, index: number, length?: number): Buffer {
  const value = message[index];
  if (!(value instanceof Uint8Array) || (length !== undefined && value.length !== length)) {
    throw badField(message, index);
  }
  return Buffer.from(value);
}

/** @throws IsthmusError `TRUNK_PROTOCOL` */
function textField(message: Message, index: number): string {
  const value = message[index];
  if (typeof value !== "string") throw badField(message, index);
  return value;
}

/** @throws IsthmusError `TRUNK_PROTOCOL` */
export function booleanField(message: Message, index: number): boolean {
  const value = message[index];
  if (typeof value !== "boolean") throw badField(message, index);
  return value;
}

/** Encodes a HELLO message. The authentication proofs of both sites are later computed over these bytes. */
export function encodeHello({ resume, ...hello }: Hello): Buffer {
  return encodeMessage(KIND.HELLO, { ...hello, ...resume });
}

/**
 * Reads only the list of protocol versions from a HELLO message. This list has the same format in every
 * version. {@link decodeHello} reads the other fields.
 * @throws IsthmusError `TRUNK_PROTOCOL`
 */
export function helloVersions(message: Message): readonly TrunkVersion[] {
  if (message[0] !== KIND.HELLO) throw malformed("the first message is not a HELLO");
  const { versions } = helloMap(message);
  const valid =
    Array.isArray(versions) &&
    versions.length > 0 &&
    versions.every((one) => Array.isArray(one) && isCount(one[0]) && isCount(one[1]));
  if (!valid) throw malformed("its HELLO message has no valid list of protocol versions");
  return versions as readonly TrunkVersion[];
}

/** @throws IsthmusError `TRUNK_PROTOCOL` */
export function decodeHello(message: Message): Hello {
  const versions = helloVersions(message);
  const { site, link, nonce, secret, window, grace, metadata, session, acknowledged, replace } =
    helloMap(message);
  if (
    !isName(site) ||
    !isName(link) ||
    !isBytes(nonce, NONCE_BYTES) ||
    typeof secret !== "boolean" ||
    !isCount(window) ||
    !isCount(grace) ||
    !(metadata instanceof Uint8Array)
  ) {
    throw malformed("its HELLO message has a missing or invalid field");
  }
  const hello = {
    versions,
    site,
    link,
    secret,
    window,
    grace,
    nonce: Buffer.from(nonce),
    metadata: Buffer.from(metadata),
    ...(replace === true && ({ replace } as const)),
  };
  if (session === undefined) return { ...hello, resume: undefined };
  if (!isBytes(session, SESSION_BYTES) || !isCount(acknowledged))
    throw malformed("its HELLO message asks to resume a session, but the session ID or position is invalid");
  return { ...hello, resume: { session: Buffer.from(session), acknowledged } };
}

/**
 * Whether this is a valid site or link name: not empty, at most {@link MAX_NAME_BYTES} long, and without
 * control characters.
 */
export function isName(value: unknown): value is string {
  return (
    typeof value === "string" &&
    value !== "" &&
    Buffer.byteLength(value) <= MAX_NAME_BYTES &&
    !/[\p{Cc}\p{Cs}]/u.test(value)
  );
}

/** The error for data that violates the protocol. */
export function malformed(what: string, cause?: unknown): IsthmusError {
  return trunkError(
    "TRUNK_PROTOCOL",
    `The peer violated the trunk protocol: ${what}.`,
    cause === undefined ? {} : { cause },
  );
}

function helloMap(message: Message): Readonly<Record<string, unknown>> {
  const map = message[1];
  if (typeof map !== "object" || map === null || Array.isArray(map)) throw badField(message, 1);
  return map as Readonly<Record<string, unknown>>;
}

function badField(message: Message, index: number): Error {
  return malformed(`field ${index} is missing or invalid in a message of type ${message[0]}`);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isBytes(value: unknown, length: number): value is Uint8Array {
  return value instanceof Uint8Array && value.length === length;
}

/** The maximum length of the text in a GOODBYE, sent or received. */
const MAX_CHARS = 300;

/** The error codes from a peer's GOODBYE that we pass on. Any other code is reported as `TRUNK_CLOSED`. */
const REMOTE_CODES: readonly TrunkErrorCode[] = [
  "TRUNK_VERSION",
  "TRUNK_AUTHENTICATION",
  "TRUNK_SITE",
  "TRUNK_LINK_UNKNOWN",
  "TRUNK_PROTOCOL",
  "TRUNK_SESSION_UNKNOWN",
  "TRUNK_REPLACED",
  "TRUNK_REFUSED",
];

/** Encodes the GOODBYE that tells the peer why we are ending the connection. */
export function encodeGoodbye(reason: IsthmusError): Buffer {
  return encodeMessage(KIND.GOODBYE, reason.code, reason.message.slice(0, MAX_CHARS));
}

/** Converts the peer's GOODBYE to an error. @throws IsthmusError `TRUNK_PROTOCOL` */
export function decodeGoodbye(message: Message): IsthmusError {
  const remoteCode = textField(message, 1);
  const text = textField(message, 2).slice(0, MAX_CHARS);
  const words = /[\p{Cc}\p{Cs}]/u.test(text) ? "(its reason contains unprintable characters)" : text;
  const code = REMOTE_CODES.find((one) => one === remoteCode) ?? "TRUNK_CLOSED";
  return trunkError(code, `The remote site ended the trunk: ${words}`);
}
