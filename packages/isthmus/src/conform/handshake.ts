// The distribution handshake, split into single steps so that a case can change or omit any of them.
import { randomInt } from "node:crypto";
import { raw, u16, u32, u64 } from "./terms.ts";
import { Deviation, type Wire } from "./wire.ts";

/** What a node says about itself in the handshake. */
export interface Identity {
  readonly name: string;
  readonly flags: bigint;
  readonly creation: number;
}

/** Our side of a handshake. */
export interface Local extends Identity {
  digest(challenge: number): Buffer;
}

export function nameMessage({ name, flags, creation }: Identity): Buffer {
  return raw("N", u64(flags), u32(creation), u16(name.length), name);
}

export function challengeMessage({ name, flags, creation }: Identity, challenge: number): Buffer {
  return raw("N", u64(flags), u32(challenge), u32(creation), u16(name.length), name);
}

export async function readStatus(wire: Wire): Promise<string> {
  return (await read(wire, "s", "a status", 2)).toString("latin1", 1);
}

export async function expectStatus(wire: Wire, expected: string): Promise<void> {
  const status = await readStatus(wire);
  if (status !== expected) throw new Deviation(`The status is "${status}", not "${expected}".`);
}

export async function readName(wire: Wire): Promise<Identity> {
  return identityIn(await read(wire, "N", "its name", 15), 9);
}

export async function readChallenge(wire: Wire): Promise<Identity & { readonly challenge: number }> {
  const message = await read(wire, "N", "a challenge", 19);
  return { ...identityIn(message, 13), challenge: message.readUInt32BE(9) };
}

/**
 * Finishes a handshake that we started, from the point where the node sends its challenge.
 * @param ours our challenge for the node
 */
export async function prove(wire: Wire, local: Local, ours = randomInt(2 ** 32)): Promise<Identity> {
  const { challenge, ...node } = await readChallenge(wire);
  wire.frame(raw("r", u32(ours), local.digest(challenge)));
  await readAcknowledgement(wire, local, ours);
  return node;
}

export async function readAcknowledgement(wire: Wire, local: Local, ours: number): Promise<void> {
  const message = await read(wire, "a", "the challenge acknowledgement", 17);
  if (!message.subarray(1).equals(local.digest(ours)))
    throw new Deviation(`The node sent a wrong digest for the challenge ${ours}.`);
  wire.isHandshake = false;
}

/**
 * Runs a whole handshake as the connecting side. If the node already has a connection from our name, we ask
 * it to replace that connection.
 */
export async function initiate(wire: Wire, local: Local): Promise<Identity> {
  wire.frame(nameMessage(local));
  return proceed(wire, local, await readStatus(wire));
}

/** Continues a handshake that we started, after the node has answered with `status`. */
export function proceed(wire: Wire, local: Local, status: string, ours?: number): Promise<Identity> {
  if (status === "alive") wire.frame(raw("strue"));
  else if (status !== "ok" && status !== "ok_simultaneous")
    throw new Deviation(`The node refused the connection with the status "${status}".`);
  return prove(wire, local, ours);
}

/** Finishes a handshake that the node started, from the point where we send our challenge. */
export async function admit(wire: Wire, local: Local, challenge = randomInt(2 ** 32)): Promise<void> {
  wire.frame(challengeMessage(local, challenge));
  wire.frame(raw("a", local.digest(await readReply(wire, local, challenge))));
  wire.isHandshake = false;
}

/** Checks the node's reply to our challenge. @returns the node's own challenge */
export async function readReply(wire: Wire, local: Local, ours: number): Promise<number> {
  const message = await read(wire, "r", "the reply to the challenge", 21);
  if (!message.subarray(5).equals(local.digest(ours)))
    throw new Deviation(`The node sent a wrong digest for the challenge ${ours}.`);
  return message.readUInt32BE(1);
}

async function read(wire: Wire, tag: string, what: string, leastBytes: number): Promise<Buffer> {
  const message = await wire.next(what);
  if (message.toString("latin1", 0, 1) !== tag || message.length < leastBytes)
    throw new Deviation(
      `The node did not send ${what}. Expected a message of at least ${leastBytes} bytes with the tag "${tag}".`,
    );
  return message;
}

/**
 * Reads the node's identity from a name or challenge message.
 * @param at the offset of the creation field
 */
function identityIn(message: Buffer, at: number): Identity {
  const end = at + 6 + message.readUInt16BE(at + 4);
  if (end > message.length)
    throw new Deviation("The node's handshake message is too short for the name length that it declares.");
  return {
    name: message.toString("latin1", at + 6, end),
    flags: message.readBigUInt64BE(1),
    creation: message.readUInt32BE(at),
  };
}
