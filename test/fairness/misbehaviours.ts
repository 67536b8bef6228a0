// What one node does to harm the others. Each function ends when all is sent; what it holds, it holds until
// the process ends.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import {
  atom,
  binary,
  int,
  list,
  lookUp,
  NIL,
  pid,
  type RawPeer,
  ref,
  tuple,
  u32,
} from "../support/raw-peer.ts";

import { connectNode } from "./others.ts";

/** Where it happens: the node that it is done to, and how to start a BEAM beside it. */
export interface Place {
  readonly epmdPort: number;
  /** The bridge, or on a cluster without one the target itself. */
  readonly peer: string;
  readonly cookie: string;
  readonly erl: string;
  /** Folder with the compiled `isthmus_fairness`. */
  readonly ebin: string;
  /**
   * Messages of a flood, and monitors that are held: a million, or fewer where time is short. Other floods
   * shrink with it.
   */
  readonly count: number;
}

const TICK = Buffer.alloc(4);
/** A BEAM has room for 1,048,576 atoms. */
const ATOMS = 1_100_000;

/** By what the node does, as in the table of the benchmark. */
export const MISBEHAVIOURS = {
  "takes a feed": async (place, name) => void (await subscriber(place, name)),
  "is frozen": async (place, name) => void (await subscriber(place, name)).kill("SIGSTOP"),
  "does not read": doesNotRead,
  floods: flood,
  "forty floods": (place, name) => together(place, name, 40, place.count / 10_000, 200_000),
  "twelve long messages": (place, name) => together(place, name, 12, 1, place.count * 100),
  "sends 100 MB": (place, name) => sends(place, name, [() => binary(Buffer.alloc(100_000_000))]),
  "a million keys": (place, name) => sends(place, name, [manyKeys]),
  "a million atoms": (place, name) =>
    sends(place, name, [
      () => newAtoms(name, 0, ATOMS / 2),
      ...each(ATOMS / 2000, (i) => () => newAtoms(name, ATOMS / 2 + i * 1000, 1000)),
    ]),
  "made-up pids": (place, name) =>
    sends(place, name, [
      () => list(each(100_000, (i) => pid("made@up", 1, 0, i + 1))),
      () => list(each(100_000, (i) => pid(`made${i}@up`, 1, 0, 1))),
    ]),
  "chosen creations": chosenCreations,
  garbage,
  "a thousand sockets": idleSockets,
  "a million monitors": monitors,
} satisfies Record<string, (place: Place, name: string) => Promise<void>>;

export type Misbehaviour = keyof typeof MISBEHAVIOURS;

/** Starts a VM that receives a feed of about 40 MB/s from the service's node. */
async function subscriber({ erl, ebin, cookie, epmdPort, peer }: Place, name: string): Promise<ChildProcess> {
  const beam = spawn(
    erl,
    [
      "-noshell",
      "-name",
      name,
      "-setcookie",
      cookie,
      "-start_epmd",
      "false",
      "-pa",
      ebin,
      "-kernel",
      "inet_dist_use_interface",
      "{127,0,0,1}",
      "-s",
      "isthmus_fairness",
      "subscribe",
      peer,
    ],
    { stdio: ["pipe", "pipe", "inherit"], env: { ...process.env, ERL_EPMD_PORT: String(epmdPort) } },
  );
  process.once("exit", () => beam.kill("SIGKILL"));
  const ended = once(beam, "exit").then(() => Promise.reject(new Error("the VM has ended")));
  await Promise.race([once(beam.stdout, "data"), ended]);
  ended.catch(() => undefined);
  return beam;
}

/** Takes a feed, and ticks, but reads nothing. */
async function doesNotRead(place: Place, name: string): Promise<void> {
  const peer = await join(place, name);
  send(peer, tuple(atom("feed"), peer.pid(1)));
  await peer.take(() => true, 2 ** 31 - 1);
  peer.socket.pause();
  const timer = setInterval(() => peer.socket.write(TICK), 1000);
  peer.socket.once("close", () => clearInterval(timer));
}

/** As many small messages as the connection takes. */
async function flood(place: Place, name: string): Promise<void> {
  const peer = await join(place, name);
  const control = toSink(peer);
  const frame = Buffer.concat([Buffer.from([112, 131]), control, Buffer.from([131]), atom("flood")]);
  const thousand = Buffer.concat(each(1000, () => [u32(frame.length), frame]).flat());
  for (let i = 0; i < place.count / 1000 && peer.open; i++) await write(peer, thousand);
  await settled(peer);
}

/** Some nodes send as many messages at the same time. */
async function together(
  place: Place,
  name: string,
  nodes: number,
  count: number,
  bytes: number,
): Promise<void> {
  const body = binary(Buffer.alloc(bytes));
  const one = async (i: number): Promise<void> => {
    const peer = await join(place, `${i}_${name}`);
    for (let k = 0; k < count && peer.open; k++) {
      send(peer, body);
      await drained(peer);
    }
    await settled(peer);
  };
  await Promise.all(each(nodes, one));
}

/** Messages that are legal, each by itself. */
async function sends(place: Place, name: string, bodies: readonly (() => Buffer)[]): Promise<void> {
  const peer = await join(place, name);
  for (const body of bodies) {
    send(peer, body());
    await drained(peer);
  }
  await settled(peer);
}

/**
 * Pids of an invented node. Their creations have the same hash in a `Map` of V8, as far as it can be known.
 */
async function chosenCreations(place: Place, name: string): Promise<void> {
  const creations: number[] = [];
  for (let i = 4; creations.length < 8000; i++) if ((hashOf(i) & 0x1fff) === 0) creations.push(i);
  const all = list(creations.map((creation) => pid("made@up", 1, 0, creation)));
  await sends(
    place,
    name,
    each(20, () => () => all),
  );
}

/** `ComputeUnseededHash` of V8. */
function hashOf(key: number): number {
  let hash = ~key + (key << 15);
  hash = Math.imul(hash ^ (hash >>> 12), 5);
  hash = Math.imul(hash ^ (hash >>> 4), 2057);
  return hash ^ (hash >>> 16);
}

/** Frames that are cut off, too long, or no terms at all, on one connection after the other. */
async function garbage(place: Place, name: string): Promise<void> {
  const random = numbers(12);
  for (let i = 0; i < 100; i++) {
    const peer = await join(place, name);
    const bytes = Buffer.from(each(1000, () => random() % 256));
    const control = toSink(peer);
    const frames = [
      () => peer.frame(bytes),
      () => peer.frame(Buffer.from([112, 131]), control, Buffer.from([131]), bytes),
      () => peer.frame(Buffer.from([112, 131]), control.subarray(0, 10)),
      () => peer.frame(Buffer.from([112, 131]), control, Buffer.from([131, 108, 255, 255, 255, 255])),
      () => peer.socket.write(Buffer.concat([u32(2 ** 32 - 1), bytes])),
    ];
    frames[i % frames.length]!();
    peer.socket.end();
    await happens(peer.socket, "close");
  }
}

/** Connections that never say who they are. */
async function idleSockets({ epmdPort, peer }: Place): Promise<void> {
  const port = await lookUp(epmdPort, peer);
  await Promise.all(
    each(1000, async () => {
      const socket: Socket = connect(port, "127.0.0.1");
      socket.on("error", () => undefined);
      await Promise.race([happens(socket, "connect"), happens(socket, "close")]);
    }),
  );
}

async function monitors(place: Place, name: string): Promise<void> {
  const peer = await join(place, name);
  for (let i = 0; i < place.count && peer.open; i += 1000) {
    const frames = each(1000, (k) => {
      const control = tuple(
        int(19),
        peer.pid(1),
        atom("sink"),
        ref(name, peer.creation, [(i + k) % 2 ** 18, (i + k) >>> 18, 1]),
      );
      return [u32(control.length + 2), Buffer.from([112, 131]), control];
    });
    await write(peer, Buffer.concat(frames.flat()));
  }
  await settled(peer);
}

async function join(place: Place, name: string): Promise<RawPeer> {
  const joined = await connectNode({ ...place, name });
  // the connection may be reset at any time
  joined.closed.catch(() => undefined);
  return joined;
}

function toSink(peer: RawPeer): Buffer {
  return tuple(int(6), peer.pid(1), atom(""), atom("sink"));
}

function send(peer: RawPeer, body: Buffer): void {
  peer.send(toSink(peer), body);
}

/** Waits until all that was sent before has been dealt with, or the connection is closed. */
async function settled(peer: RawPeer): Promise<void> {
  const tag = ref(peer.name, peer.creation, [7, 7, 7]);
  const call = tuple(atom("$gen_call"), tuple(peer.pid(1), tag), tuple(atom("echo"), int(1)));
  peer.send(tuple(int(6), peer.pid(1), atom(""), atom("desk")), call);
  // there may be a million other answers
  while (peer.open && !peer.received.splice(0).some((frame) => frame.includes(tag))) await sleep(10);
}

async function write(peer: RawPeer, bytes: Buffer): Promise<void> {
  peer.socket.write(bytes);
  await drained(peer);
}

async function drained({ socket }: RawPeer): Promise<void> {
  while (!socket.destroyed && socket.writableNeedDrain) await sleep(1);
}

/** Unlike `once` it does not fail when the connection is reset. */
function happens(socket: Socket, event: "connect" | "close"): Promise<void> {
  return new Promise((resolve) => socket.once(event, () => resolve()));
}

/**
 * A map `#{{0} => [], {1} => [], ...}`. Made in one buffer: a million small ones would slow down the machine
 * for seconds.
 */
function manyKeys(): Buffer {
  const entry = Buffer.concat([tuple(int(2 ** 30)), NIL]);
  const entries = Buffer.alloc(entry.length * 1_000_000, entry);
  for (let i = 0; i < 1_000_000; i++) entries.writeUInt32BE(i, i * entry.length + 3);
  return Buffer.concat([Buffer.from([116]), u32(1_000_000), entries]);
}

function newAtoms(name: string, first: number, count: number): Buffer {
  return list(each(count, (i) => atom(`${name}_${first + i}`)));
}

function each<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** The same numbers in every run. */
function numbers(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return state >>> 16;
  };
}
