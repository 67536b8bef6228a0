// Encodes and decodes epmd's replies ("EPMD Protocol" in OTP's `erl_dist_protocol`).

import { epmdError } from "./errors.ts";
import { decodeNodeType, type EpmdNodeInfo } from "./names.ts";

const ALIVE2_RESP = 121;
const ALIVE2_X_RESP = 118;
const PORT2_RESP = 119;

/** epmd sends this instead of a creation when it refuses a registration. */
const REFUSED_CREATION = 99;

/** Nodes with this distribution version or later get a 32-bit creation. */
const BIG_CREATION_VERSION = 6;

/** The fields of a node that replies contain. */
export interface ReplyNode {
  readonly name: Buffer;
  readonly port: number;
  readonly nodeType: number;
  readonly protocol: number;
  readonly highVersion: number;
  readonly lowVersion: number;
  readonly extra: Buffer;
}

/** epmd's reply to a registration (ALIVE2). */
export type Alive2Reply =
  | { readonly ok: true; readonly creation: number }
  /** `result` is epmd's error number, which is always 1. */
  | { readonly ok: false; readonly result: number };

/** epmd's reply to a request for all names (NAMES). */
export interface EpmdNames {
  readonly epmdPort: number;
  /** The registered nodes, newest first. */
  readonly nodes: { readonly name: string; readonly port: number }[];
}

/**
 * Encodes the reply to ALIVE2. The format depends on the highest distribution version that the client
 * supports.
 * @param creation the 32-bit creation, or undefined to refuse the registration
 */
export function encodeAlive2Reply(highVersion: number, creation: number | undefined): Buffer {
  const result = creation === undefined ? 1 : 0;
  if (highVersion >= BIG_CREATION_VERSION) {
    const reply = Buffer.of(ALIVE2_X_RESP, result, 0, 0, 0, 0);
    reply.writeUInt32BE(creation ?? REFUSED_CREATION, 2);
    return reply;
  }
  return Buffer.of(
    ALIVE2_RESP,
    result,
    0,
    creation === undefined ? REFUSED_CREATION : foldCreation(creation),
  );
}

/** Reduces a creation to the range 1 to 3, for nodes older than distribution version 6. */
export function foldCreation(creation: number): number {
  return (creation % 3) + 1;
}

/** Encodes the reply to PORT2. Pass undefined if no such node is registered. */
export function encodePort2Reply(node: ReplyNode | undefined): Buffer {
  if (node === undefined) return Buffer.of(PORT2_RESP, 1);
  const reply = Buffer.alloc(14 + node.name.length + node.extra.length);
  reply[0] = PORT2_RESP;
  reply.writeUInt16BE(node.port, 2);
  reply[4] = node.nodeType;
  reply[5] = node.protocol;
  reply.writeUInt16BE(node.highVersion, 6);
  reply.writeUInt16BE(node.lowVersion, 8);
  reply.writeUInt16BE(node.name.length, 10);
  reply.set(node.name, 12);
  reply.writeUInt16BE(node.extra.length, 12 + node.name.length);
  reply.set(node.extra, 14 + node.name.length);
  return reply;
}

/** Encodes the reply to NAMES. `nodes` should be sorted newest first. */
export function encodeNamesReply(
  epmdPort: number,
  nodes: Iterable<Pick<ReplyNode, "name" | "port">>,
): Buffer {
  const start = Buffer.alloc(4);
  start.writeUInt32BE(epmdPort);
  const parts: Buffer[] = [start];
  for (const { name, port } of nodes)
    parts.push(Buffer.from("name "), name, Buffer.from(` at port ${port}\n`));
  return Buffer.concat(parts);
}

type DumpedNode = Pick<ReplyNode, "name" | "port"> & { readonly owner: number };

/**
 * Encodes the reply to DUMP. The real epmd prints each node's file descriptor, and we print the connection ID
 * (`owner`) instead.
 */
export function encodeDumpReply(
  epmdPort: number,
  active: readonly DumpedNode[],
  unused: readonly DumpedNode[],
): Buffer {
  const line = (start: string, { name, port, owner }: DumpedNode, middle: string, end: string): Buffer =>
    Buffer.concat([Buffer.from(start), name, Buffer.from(`${middle}${port}, fd = ${owner}${end}\n\0`)]);
  return Buffer.concat([
    encodeNamesReply(epmdPort, []),
    ...active.map((node) => line("active name     <", node, "> at port ", "")),
    ...unused.map((node) => line("old/unused name <", node, ">, port = ", " ")),
  ]);
}

/** @throws IsthmusError `EPMD_REPLY_MALFORMED` */
export function decodeAlive2Reply(reply: Buffer): Alive2Reply {
  const big = reply[0] === ALIVE2_X_RESP;
  if ((!big && reply[0] !== ALIVE2_RESP) || reply.length !== (big ? 6 : 4)) throw malformed("ALIVE2", reply);
  const result = reply[1]!;
  if (result !== 0) return { ok: false, result };
  return { ok: true, creation: big ? reply.readUInt32BE(2) : reply.readUInt16BE(2) };
}

/**
 * Decodes the reply to PORT2, copying its data. Like a BEAM, it accepts a reply without the extra field.
 * @throws IsthmusError `EPMD_REPLY_MALFORMED`
 */
export function decodePort2Reply(reply: Buffer): EpmdNodeInfo | undefined {
  if (reply[0] !== PORT2_RESP || reply.length < 2) throw malformed("PORT2", reply);
  if (reply[1] !== 0) return undefined;
  const nameLength = reply.length < 12 ? Infinity : reply.readUInt16BE(10);
  const extraAt = 12 + nameLength;
  const extraLength = reply.length < extraAt + 2 ? 0 : reply.readUInt16BE(extraAt);
  const end = reply.length === extraAt ? extraAt : extraAt + 2 + extraLength;
  if (reply.length !== end) throw malformed("PORT2", reply);
  return {
    name: reply.toString("utf8", 12, extraAt),
    port: reply.readUInt16BE(2),
    nodeType: decodeNodeType(reply[4]!),
    protocol: reply[5]!,
    highVersion: reply.readUInt16BE(6),
    lowVersion: reply.readUInt16BE(8),
    extra: Buffer.from(reply.subarray(extraAt + 2)),
  };
}

const NAMES_LINE = /^name (.*) at port (\d{1,5})$/su;

/**
 * Decodes the reply to NAMES. Lines in an unexpected format are skipped, because a node name may contain a
 * newline. A truncated reply causes an error instead of a shorter list.
 * @throws IsthmusError `EPMD_REPLY_MALFORMED`, including when the reply does not start with a valid port
 *   number
 */
export function decodeNamesReply(reply: Buffer): EpmdNames {
  const lines = reply.toString("utf8", 4).split("\n");
  if (reply.length < 4 || reply.readUInt32BE(0) > 65535 || lines.pop() !== "")
    throw malformed("NAMES", reply);
  const nodes = lines.flatMap((line) => {
    const [, name, port] = NAMES_LINE.exec(line) ?? [];
    return name === undefined ? [] : [{ name, port: Number(port) }];
  });
  return { epmdPort: reply.readUInt32BE(0), nodes };
}

function malformed(request: string, reply: Buffer): Error {
  const start = reply.subarray(0, 32).toString("hex");
  return epmdError(
    "EPMD_REPLY_MALFORMED",
    `The answer to the ${request} request is not a valid epmd reply (${reply.length} bytes, starting with ${start || "nothing"}). Check that the program on this port is epmd.`,
    { context: { request, length: reply.length, start } },
  );
}
