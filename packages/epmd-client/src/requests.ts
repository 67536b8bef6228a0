// Encodes and decodes requests to epmd ("EPMD Protocol" in OTP's `erl_dist_protocol`).

import { epmdError } from "./errors.ts";
import { checkInteger, type EpmdNodeType, encodeName, encodeNodeType, MAX_NAME_BYTES } from "./names.ts";
import type { ReplyNode } from "./replies.ts";

/** The maximum size of a request body. epmd closes the connection if a request is larger. */
export const MAX_REQUEST_BYTES = 3057;

const ALIVE2 = 120;
const PORT2 = 122;
const NAMES = 110;
const DUMP = 100;
const KILL = 107;
const STOP = 115;

/**
 * The length of an ALIVE2 body without its name and extra fields, and the offset at which the name starts.
 */
const ALIVE2_FIXED = 13;
const ALIVE2_NAME = 11;

/** The data that a node registers. */
export interface Alive2Fields {
  readonly name: string;
  readonly port: number;
  /** The node type to register. Default "hidden". */
  readonly nodeType?: EpmdNodeType;
  /** The transport protocol. Default 0, which means TCP. */
  readonly protocol?: number;
  /**
   * The highest supported distribution version. Default 6. With a lower version, epmd assigns a creation from
   * 1 to 3.
   */
  readonly highVersion?: number;
  /** The lowest supported distribution version. Default 5. */
  readonly lowVersion?: number;
  /** Arbitrary data of up to 1020 bytes that epmd stores with the name. Default: none. */
  readonly extra?: Uint8Array;
}

/**
 * A decoded request. Its buffers are views into the received bytes, so copy a buffer if you need to keep it.
 */
export type EpmdRequest =
  /**
   * Registers a node. The decoder has checked only that the name contains no NUL. The registry validates the
   * rest.
   */
  | ({ readonly type: "alive2" } & ReplyNode)
  | { readonly type: "port2"; readonly name: Buffer }
  | { readonly type: "names" }
  /** Lists all names, including those that are no longer registered. */
  | { readonly type: "dump" }
  /** Sent by `epmd -kill` to stop epmd. */
  | { readonly type: "kill" }
  /** Sent by `epmd -stop` to remove a name. */
  | { readonly type: "stop"; readonly name: Buffer };

/**
 * Encodes an ALIVE2 request, which registers a node for as long as the connection stays open.
 * @throws IsthmusError `EPMD_NAME_INVALID`, `EPMD_OPTIONS_INVALID`
 */
export function encodeAlive2Request(fields: Alive2Fields): Buffer {
  const name = encodeName(fields.name);
  const extra = fields.extra ?? new Uint8Array(0);
  checkInteger("The length of extra", extra.length, 0, MAX_NAME_BYTES);
  const body = Buffer.alloc(ALIVE2_FIXED + name.length + extra.length);
  body[0] = ALIVE2;
  body.writeUInt16BE(checkInteger("port", fields.port, 1, 65535), 1);
  body[3] = encodeNodeType(fields.nodeType ?? "hidden");
  body[4] = checkInteger("protocol", fields.protocol ?? 0, 0, 255);
  body.writeUInt16BE(checkInteger("highVersion", fields.highVersion ?? 6, 0, 65535), 5);
  body.writeUInt16BE(checkInteger("lowVersion", fields.lowVersion ?? 5, 0, 65535), 7);
  body.writeUInt16BE(name.length, 9);
  body.set(name, ALIVE2_NAME);
  body.writeUInt16BE(extra.length, ALIVE2_NAME + name.length);
  body.set(extra, ALIVE2_FIXED + name.length);
  return frame(body);
}

/** Encodes a PORT2 request, which asks for a node's port. */
export function encodePort2Request(name: string): Buffer {
  return frame(Buffer.concat([Buffer.of(PORT2), encodeName(name)]));
}

/** Encodes a NAMES request, which asks for all names and their ports. */
export function encodeNamesRequest(): Buffer {
  return frame(Buffer.of(NAMES));
}

/**
 * Decodes the body of a request, without its length prefix. Checks the layout only, as epmd's `do_request`
 * does, and ignores bytes after the last field of ALIVE2.
 * @throws IsthmusError `EPMD_REQUEST_MALFORMED`
 */
export function decodeRequest(body: Buffer): EpmdRequest {
  switch (body[0]) {
    case ALIVE2:
      return decodeAlive2(body);
    case PORT2:
      return { type: "port2", name: onlyName(body, "PORT2") };
    case NAMES:
      return { type: "names" };
    case DUMP:
      return { type: "dump" };
    case KILL:
      return { type: "kill" };
    case STOP:
      return { type: "stop", name: onlyName(body, "STOP") };
    default:
      throw malformed(body.length === 0 ? "an empty request" : `the unknown request ${body[0]}`);
  }
}

/** Reads the name that fills the rest of a request. The name may end with a NUL. */
function onlyName(body: Buffer, request: string): Buffer {
  const end = body[body.length - 1] === 0 ? body.length - 1 : body.length;
  const name = body.subarray(1, end);
  if (end <= 1) throw malformed(`a ${request} request without a name`);
  if (name.includes(0)) throw malformed(`a ${request} request with a NUL inside its name`);
  return name;
}

function decodeAlive2(body: Buffer): EpmdRequest {
  if (body.length <= ALIVE2_FIXED) throw malformed("an ALIVE2 request that is too short");
  const nameLength = body.readUInt16BE(9);
  if (ALIVE2_FIXED + nameLength > body.length) throw malformed("an ALIVE2 request whose name is cut off");
  const extraLength = body.readUInt16BE(ALIVE2_NAME + nameLength);
  const extraStart = ALIVE2_FIXED + nameLength;
  if (extraStart + extraLength > body.length)
    throw malformed("an ALIVE2 request whose extra field is cut off");
  const name = body.subarray(ALIVE2_NAME, ALIVE2_NAME + nameLength);
  if (name.includes(0)) throw malformed("an ALIVE2 request with a NUL in its name");
  return {
    type: "alive2",
    name,
    port: body.readUInt16BE(1),
    nodeType: body[3]!,
    protocol: body[4]!,
    highVersion: body.readUInt16BE(5),
    lowVersion: body.readUInt16BE(7),
    extra: body.subarray(extraStart, extraStart + extraLength),
  };
}

function frame(body: Buffer): Buffer {
  const framed = Buffer.allocUnsafe(2 + body.length);
  framed.writeUInt16BE(body.length, 0);
  framed.set(body, 2);
  return framed;
}

function malformed(what: string): Error {
  return epmdError(
    "EPMD_REQUEST_MALFORMED",
    `The peer sent ${what}. The connection is closed without an answer.`,
  );
}
